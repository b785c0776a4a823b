"""`elastickv undo` refuses a command line that is unclear, before it connects to anything."""

import shlex
import signal

import pytest

from elastickv.config import UsageError
from elastickv.tools.undo import undo


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("--replace", "select data with --database, --match or --table"),
        ("--match '*' --database '' --replace", "--database is empty"),
        ("--database 0 --match ''", "--match is empty"),
        ("--database 0 --prefix '' --replace", "--prefix is empty"),
        ("--database 0 --until ''", "--until is empty"),
        ("--database 0 --table orders", "--database cannot be used with --table"),
        ("--database 0 --intoTable orders", "--intoTable needs --table"),
        ("--match '*' --intoDatabase 0", "--intoDatabase needs --database"),
        ("--database 0 --scratch /missing", '"/missing" is not a directory'),
        ("--table orders --tlsCaFile /missing", "--tlsCaFile, .* cannot be used"),
        ("--table orders --dynamoCredentialsFile /missing", "for --dynamoCredentialsFile: the file cannot be read"),
    ],
)
def test_it_is_refused(words, error, monkeypatch):
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    with pytest.raises(UsageError, match=error):
        undo(["archive", *shlex.split(words)], {}, print)
