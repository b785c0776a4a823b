"""Real texts and embeddings: the definitions of Princeton's WordNet 3.0, from Debian's package wordnet-base.

They are made once, and kept in build/search-corpus. The embeddings take about ten minutes of CPU time.
"""

import random
import subprocess
from functools import cache
from pathlib import Path

import numpy as np

DIRECTORY = Path(__file__).parents[3] / "build" / "search-corpus"
DOCUMENTS = 100_000
QUERIES = 200
DIMENSIONS = 384
_FOR_MODELS = ("onnxruntime", "tokenizers<1", "huggingface_hub", "numpy")


@cache
def glosses():
    """All 117,659 definitions with their examples, shuffled."""
    if not (DIRECTORY / "usr").exists():
        DIRECTORY.mkdir(parents=True, exist_ok=True)
        subprocess.run(
            "apt-get download wordnet-base && dpkg -x wordnet-base*.deb .", shell=True, check=True, cwd=DIRECTORY
        )
    files = sorted((DIRECTORY / "usr/share/wordnet").glob("data.*"))
    found = [
        line.partition(" | ")[2].strip() for file in files for line in file.read_text().splitlines() if " | " in line
    ]
    random.Random(1).shuffle(found)
    return found


def embeddings():
    """The vectors of DOCUMENTS definitions, and those of QUERIES others."""
    path = DIRECTORY / "embeddings.f32"
    if not path.exists():
        lines = DIRECTORY / "definitions.txt"
        definitions = [gloss.partition('; "')[0] for gloss in glosses()[: DOCUMENTS + QUERIES]]
        lines.write_text("\n".join(definitions))
        environment = ["uv", "run", "--quiet", "--no-project", "--isolated", *[f"--with={one}" for one in _FOR_MODELS]]
        subprocess.run([*environment, Path(__file__).with_name("embed.py"), lines, path], check=True)
    vectors = np.fromfile(path, np.float32).reshape(-1, DIMENSIONS)
    return vectors[:DOCUMENTS], vectors[DOCUMENTS:]
