"""Uses a semantic cache of LiteLLM: program.py URL redis-semantic|valkey-semantic

LiteLLM treats an error of the cache as a miss, so the program counts the calls of its model.
"""

import os
import sys

os.environ["LITELLM_LOCAL_MODEL_COST_MAP"] = "True"  # otherwise the import downloads a list of prices
os.environ["LITELLM_MODE"] = "PRODUCTION"  # and reads .env files

import litellm

from tests.kit.clients.embeddings import embed_all

url, kind = sys.argv[1:]


class Model(litellm.CustomLLM):
    calls = 0

    def completion(self, *_, **__):
        self.calls += 1
        return litellm.ModelResponse(choices=[{"message": {"role": "assistant", "content": f"answer {self.calls}"}}])

    def embedding(self, *_, input, **__):
        vectors = embed_all([input] if isinstance(input, str) else input)
        return litellm.EmbeddingResponse(data=[{"embedding": one, "index": at} for at, one in enumerate(vectors)])


def connect():
    embedding_model = {f"{kind.replace('-', '_')}_cache_embedding_model": "local/words"}
    litellm.cache = litellm.Cache(type=kind, redis_url=url, similarity_threshold=0.8, **embedding_model)


def ask(question, name="local/small"):
    return litellm.completion(name, [{"role": "user", "content": question}]).choices[0].message.content


model = Model()
litellm.telemetry = False
litellm.custom_provider_map = [{"provider": "local", "custom_handler": model}]
connect()
for step in map(int, sys.stdin):
    assert ask(f"what is w{step} x{step}") == f"answer {step + 1}"
    assert ask(f"What is w{step} x{step}, please?") == f"answer {step + 1}"
    assert model.calls == step + 1
    print(step, flush=True)
connect()  # finds the index that exists
assert ask("so what is w0 x0") == "answer 1"
assert ask("what is w0 x0", "local/large") == f"answer {step + 2}", "each model has its own answers"
