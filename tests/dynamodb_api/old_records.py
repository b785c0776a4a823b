"""Tables, streams and items in the layouts of earlier formats, which live on in the files of today's clusters."""

from ast import literal_eval
from pathlib import Path

from elastickv.kv.views.view import View


def _read() -> dict[str, list[tuple[bytes, bytes]]]:
    sections: dict[str, list[tuple[bytes, bytes]]] = {}
    for line in Path(__file__).with_suffix(".txt").read_text().splitlines():
        if line.startswith("["):
            pairs = sections[line[1:-1]] = []
        elif line and not line.startswith("#"):
            pairs.append(literal_eval(line))
    return sections


_SECTIONS = _read()


def restore(view: View, name: str) -> None:
    """Write a section of old_records.txt into an empty store, whose clock is that of the recording."""
    for key, value in _SECTIONS[name]:
        view.put(key, value)
    for _ in _SECTIONS[name]:
        view.timestamp()  # later changes must be newer than the recorded ones, although the clock stands still
