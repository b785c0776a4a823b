"""Creates repositories of restic that open at once. With those of `restic init`, each command computes half a second.

The format is in restic's "References" under "Keys, Encryption and MAC".
"""

import hashlib
import json
import os
from base64 import b64encode
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305


def _sealed(key: bytes, record: object) -> bytes:
    nonce = os.urandom(16)
    text = Cipher(algorithms.AES(key[:32]), modes.CTR(nonce)).encryptor().update(json.dumps(record).encode())
    pad = Cipher(algorithms.AES(key[32:48]), modes.ECB()).encryptor().update(nonce)
    return nonce + text + Poly1305.generate_tag(key[48:] + pad, text)


def _text(data: bytes) -> str:
    return b64encode(data).decode()


def create_repository(path: Path, password: str) -> None:
    for name in ("data", "index", "keys", "locks", "snapshots"):
        (path / name).mkdir(parents=True)
    master, salt = os.urandom(64), os.urandom(64)
    keys = {"encrypt": _text(master[:32]), "mac": {"k": _text(master[32:48]), "r": _text(master[48:])}}
    sealed = _sealed(hashlib.scrypt(password.encode(), salt=salt, n=2, r=1, p=1), keys)
    key = json.dumps({"kdf": "scrypt", "N": 2, "r": 1, "p": 1, "salt": _text(salt), "data": _text(sealed)}).encode()
    (path / "keys" / hashlib.sha256(key).hexdigest()).write_bytes(key)
    config = {"version": 2, "id": os.urandom(32).hex(), "chunker_polynomial": "3da3358b4dc173"}
    (path / "config").write_bytes(_sealed(master, config))
