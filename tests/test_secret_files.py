"""The files with passwords, tokens and access keys, as editors and shells save them."""

from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.config import load
from elastickv.config.secret_files import access_keys, passwords, passwords_to_try, tokens

Save = Callable[..., Path]
ROLES = ("read", "write", "admin")


@pytest.fixture(scope="module")
def save(tmp_path_factory: pytest.TempPathFactory) -> Save:
    file = tmp_path_factory.mktemp("secrets") / "file"

    def write(text: str, encoding: str = "utf-8", mark: str = "", newline: str = "\n") -> Path:
        file.write_text(mark + text, encoding, newline=newline)
        return file

    return write


WAYS = st.tuples(
    st.sampled_from([("utf-8", ""), *((name, "\ufeff") for name in ("utf-8", "utf-16-le", "utf-16-be"))]),
    st.sampled_from(["\n", "\r\n", "\r"]),
).map(lambda way: (*way[0], way[1]))
LINE = st.text(st.sampled_from("#=:\"' \t$\\;aä") | st.characters(categories=["L", "P", "S"]), min_size=1, max_size=8)
PASSWORDS = st.lists(LINE.filter(str.strip), min_size=1, max_size=3)
WORD = st.text("abAB09+/=#:\"'", min_size=2, max_size=8).filter(lambda word: word.strip("#"))


@given(PASSWORDS, WAYS)
def test_every_password_can_be_written_for_this_release_and_those_before(
    save: Save, secrets: list[str], way: tuple[str, ...]
) -> None:
    text = "".join(f"\t{each}\t\n" if each.strip().startswith("#") else f"{each}\n" for each in secrets)
    as_before = [line.strip() for line in text.splitlines()]
    assert passwords(save(f"# Redis\n\n{text}  ## the end", *way))[0] == as_before == [*map(str.strip, secrets)]


@given(PASSWORDS)
def test_no_password_stops_working_silently(save: Save, lines: list[str]) -> None:
    file = save("\n".join(lines))
    assert {*lines, *map(str.strip, lines)} == set(passwords_to_try(file))
    try:
        found, notes = passwords(file)
    except ValueError as error:
        found, notes = [], [str(error)]
        lines = [line if f"line {number} " in notes[0] else "" for number, line in enumerate(lines, 1)]
        assert any(line.strip().startswith("#") for line in lines)
    for number, line in enumerate(lines, 1):
        assert not line or line.strip() in found or any(f"line {number} " in note and "tab" in note for note in notes)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("# Redis password\nnew\n#hidden", "line 3 may be a comment or a secret"),
        ("\nhidden", "its first line is empty"),
        ("new\n  #hidden", "line 2 may be a comment or a secret"),
        ("# hidden", "no secret; line 1 is a comment; if it is a secret, put a tab before and after it"),
    ],
)
def test_password_files_that_are_refused(save: Save, text: str, cause: str) -> None:
    with pytest.raises(ValueError, match=cause) as error:
        passwords(save(text))
    assert "hidden" not in str(error.value)


def test_the_only_line_is_the_password(save: Save) -> None:
    assert passwords(save("#secret\n")) == (["#secret"], [])


def test_the_node_notes_what_may_be_meant_differently(save: Save) -> None:
    settings = load({"metricsTokenFile": str(save("# ours\ntoken = a\n#old"))}, {})
    assert settings.metrics.token == "token = a"
    assert [note.split(": ")[1][:24] for note in settings.notes] == [
        "line 1 is a comment; if ",
        "all of line 2 is the sec",
    ]
    assert settings.warnings == ()


def test_encodings_without_a_mark(save: Save) -> None:
    assert passwords(save("ä\n", "utf-16-le"))[0] == passwords(save("ä\n", "utf-16-be"))[0] == ["ä"]
    with pytest.raises(ValueError, match="line 2 is not UTF-8"):
        passwords(save("a\nä\n", "cp1252"))


@given(WORD, st.sampled_from([" ", "\t", " = ", "="]), st.sampled_from(["", " # shop", " #"]), WAYS)
def test_tokens_and_access_keys(save: Save, word: str, separator: str, end: str, way: tuple[str, ...]) -> None:
    assert tokens(save(f"# admin\nt{word}{separator}read{end}\n", *way), ROLES) == {f"t{word}": "read"}
    if separator != "=" or not end:
        assert access_keys(save(f"#old key\nAK{separator}{word}{end}\n", *way)) == {"AK": (word, "")}


@pytest.mark.parametrize(
    "text",
    [
        "[default]\naws_access_key_id = AK\naws_secret_access_key = a/b=\nregion = x\n; the same\n[profile b]\n"
        "aws_secret_access_key=a/b=\naws_access_key_id=AK # shop\n[sso]\nsso_session = x",
        "export AWS_ACCESS_KEY_ID=\"AK\"\nexport AWS_SECRET_ACCESS_KEY='a/b='",
        "\ufeffAccess key ID,Secret access key\r\nAK,a/b=\r\n",
        '\ufeff"Access key ID";"Secret access key"\r\n"AK";"a/b="\r\n;\r\n',
        "sep=;\nSecret Access Key ; Access Key Id\na/b= ; AK\n",
        'User name,Password,Access key ID,Secret access key,Note\n"Doe, Jo",,AK,a/b=,"two\nlines"\n',
        "Note\tAccess key ID\tSecret access key\tSession token\n\tAK\ta/b=\t\n",
        "# shop\nAccess key ID,Secret access key\nAK,a/b= # the shop\n",
        "Access key ID,Secret access key\nAK a/b=\n",
    ],
)
def test_the_files_of_aws(save: Save, text: str) -> None:
    assert access_keys(save(text)) == {"AK": ("a/b=", "")}


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("AK hidden #shop", "line 1 may end with a comment or a session token"),
        ("AK # hidden", "line 1 is not"),
        ("AK =", "line 1 is not"),
        ("AK: hidden", "line 1 is not"),
        ("AK hidden\nAccess key ID,Secret access key\nB,hidden", "line 1 is above the names of the columns"),
        ("Access key ID;Secret access key;Note\nAK;;hidden", "line 2 does not have one word each"),
        ('Access key ID,Secret access key,Note\nAK,hidden,"open\nB,hidden,', "line 3 is not CSV"),
        ("[a]\naws_access_key_id = AK\n[b]\naws_secret_access_key = hidden", "line 2 has no aws_secret_access_key"),
        ("aws_access_key_id = A\naws_access_key_id = B", "line 2 sets aws_access_key_id again"),
        ("aws_access_key_id = A\nB hidden", "line 2 is not `name = value`"),
    ],
)
def test_access_keys_that_are_refused(save: Save, text: str, cause: str) -> None:
    with pytest.raises(ValueError, match=cause) as error:
        access_keys(save(text))
    assert "hidden" not in str(error.value)


def test_a_client_tries_comments_last(save: Save) -> None:
    assert passwords_to_try(save("# Redis\nnew \nold\n")) == ["new ", "new", "old", "# Redis"]
