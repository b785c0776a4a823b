"""docs/problems.md has every problem and warning, and the messages that pages quote are in the source.

In a quoted message, `…` stands for any text, and `n1` and `n2` for the IDs of nodes.
"""

import ast
import re
from functools import cache

import pytest

from elastickv.admin.advice import PROBLEM, notice
from elastickv.admin.catalog import SECTIONS
from elastickv.problems import Code, Problem
from elastickv.transport import base
from tests.docs.pages import files, pages, rows, section, text

PAGE = "docs/problems.md"
WRITERS = {
    "admin/cluster.py": ("problems", "_of_node", "_of_membership", "compare_data", "wait_until_healthy", "upgrade_of"),
    "admin/examination.py": ("about_members", "about_zones", "about_machines"),
    "admin/notices.py": ("_lags", "_comparison", "_repairs", "_space", "_certificates", "_archive", "_backup"),
    "app/readiness.py": ("judge", "_obstacles"),
    "config/merging.py": ("_probable_mistakes",),
    "runtime/identity/addresses.py": ("_moved",),
    "runtime/members/bootstrap.py": ("_obstacle", "_lacking_promises"),
    "runtime/cluster_clock.py": ("check",),
    "runtime/disk/faults.py": ("_overdue",),
    "runtime/disk/reserve.py": ("check",),
    "runtime/repair/snapshots.py": ("obstacle",),
    "runtime/repair/stragglers.py": ("check",),
}
"""The functions that write the texts of `status` and `doctor`. Add those that report a new kind of problem."""
QUOTING = ("elastickv/admin/catalog.py",)
"""These only quote messages, so they do not show that a message exists."""
HOLE = re.compile(r"…|\bn[12]\b")


def sources():
    names = [name for name in files() if name.startswith("elastickv/") and name.endswith(".py") and "/pb/" not in name]
    return [name for name in names if name not in QUOTING]


def templates(node):
    """Yield the texts below a node of the syntax tree, with `…` for their values. Docstrings and logs do not count."""
    match node:
        case ast.Expr(ast.Constant() | ast.Call(ast.Attribute(ast.Name("_log")))):
            pass
        case ast.Constant(str(value)):
            yield value
        case ast.JoinedStr(parts):
            yield "".join(part.value if isinstance(part, ast.Constant) else "…" for part in parts)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from templates(child)


def quoted(markdown):
    return [message for row in rows(markdown, "message") for message in row[0]]


def beginning(template):
    """Return the first words of a message that tell it from others: up to five, without a value between them."""
    pieces = [piece.split() for piece in re.split(r"[…:;,`]", template)]
    return " ".join(next((piece for piece in pieces if len(piece) > 1), max(pieces, key=len))[:5])


def undocumented(found):
    documented = "\n".join(quoted(text(PAGE)))
    messages = [each for each in found if len(re.findall(r"\w+", each)) > 1]
    assert messages
    return [each for each in messages if beginning(each) not in documented]


@pytest.mark.parametrize(("file", "name"), [(file, name) for file, names in WRITERS.items() for name in names])
def test_every_problem_and_warning_is_explained(file, name):
    functions = [node for node in ast.walk(ast.parse(text(f"elastickv/{file}"))) if isinstance(node, ast.FunctionDef)]
    (function,) = [each for each in functions if each.name == name]
    assert undocumented(templates(function)) == []


def test_every_reason_for_which_a_node_ends_is_explained():
    trees = [ast.parse(text(name)) for name in sources() if ".fatal(" in text(name)]
    calls = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Call)]
    fatal = [call for call in calls if getattr(call.func, "attr", "") == "fatal"]
    assert undocumented(template for call in fatal for template in templates(call)) == []


def test_every_code_with_which_nodes_refuse_each_other_is_explained():
    codes = {value for name, value in vars(base).items() if name.isupper() and value == name.lower()}
    reported = {message.removesuffix(": …") for message in quoted(text(PAGE))}
    assert codes - reported == {row[0][0] for row in rows(section(PAGE, "Refused connections between nodes"), "code")}


def test_status_has_a_remedy_for_each_problem_of_a_node():
    codes = [*SECTIONS["node"], *SECTIONS["founding"], *SECTIONS["cannot_catch_up"]]
    assert [code for code in codes if not notice(PROBLEM, Problem(code, "", "n2")).remedy] == [Code.STOPPING]


@cache
def source_text():
    """Return all source, with the strings joined that continue on the next line."""
    return re.sub(r'"\s*\n\s*f?b?"', "", "\n".join(map(text, sources())))


NOT_IN_ONE_PIECE = ("it has acknowledged no entry for", "it has not answered the leader for")
OF_OPENSSL = ("peer did not return a certificate", "unable to get local issuer certificate", "certificate has expired")


@pytest.mark.parametrize("page", [page for page in pages() if quoted(text(page))])
def test_quoted_messages_are_in_the_source(page):
    """The program puts messages together, so each part between two values or colons is looked up alone."""
    pieces = {
        piece.strip(" ,")
        for message in quoted(text(page))
        for part in HOLE.split(message)
        for piece in part.split(": ")
    }
    pieces = {piece.removeprefix("ERR ").rstrip(":") for piece in pieces} - {*NOT_IN_ONE_PIECE, *OF_OPENSSL}
    assert sorted(piece for piece in pieces if piece not in source_text()) == []
