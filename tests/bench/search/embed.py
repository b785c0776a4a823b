"""Embeds each line of a file with all-MiniLM-L6-v2, and writes the vectors as 32-bit floats.

`corpus` runs this in an environment of its own, because only this step needs a runtime for models.
"""

import sys
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"
BATCH = 64


def main(source, target):
    lines = Path(source).read_text().splitlines()
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.enable_padding()
    tokenizer.enable_truncation(32)
    session = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
    order = np.argsort([sum(one.attention_mask) for one in map(tokenizer.encode, lines)])  # so that little is padded
    vectors = np.empty((len(lines), 384), np.float32)
    for start in range(0, len(lines), BATCH):
        batch = order[start : start + BATCH]
        encoded = tokenizer.encode_batch([lines[one] for one in batch])
        ids, mask = np.array([one.ids for one in encoded]), np.array([one.attention_mask for one in encoded])
        tokens = session.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": np.zeros_like(ids)})[0]
        means = (tokens * mask[:, :, None]).sum(axis=1)
        vectors[batch] = means / np.linalg.norm(means, axis=1, keepdims=True)
    vectors.tofile(target)


if __name__ == "__main__":
    main(*sys.argv[1:])
