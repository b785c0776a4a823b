"""Creates the virtual environments `oldest` and `newest` with the releases of ansible-core that the collection allows.

python molecule/first-day/ansible_versions.py DIRECTORY
"""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "images"))

import conda_forge  # noqa: E402  images/conda_forge.py


def main(directory: Path) -> None:
    (oldest,) = re.findall(r">=(\d+\.\d+)", (ROOT / "meta" / "runtime.yml").read_text())
    uv = Path(sys.executable).with_name("uv")
    for name, python, package in (
        ("oldest", Path(sys.executable), f"ansible-core=={oldest}.*"),
        ("newest", conda_forge.install("python=3.14") / "bin" / "python", "ansible-core"),
    ):
        place = directory / name
        subprocess.run([uv, "venv", "--quiet", "--allow-existing", "--python", python, place], check=True)
        install = ["pip", "install", "--quiet", "--upgrade", "--compile-bytecode", package]
        subprocess.run([uv, *install, "--python", place / "bin" / "python"], check=True)
        subprocess.run([place / "bin" / "ansible", "--version"], check=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
