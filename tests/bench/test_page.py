"""`make bench-page`, and which benchmarks the pages name."""

import re
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest

from tests.bench.page import __main__ as command
from tests.bench.page import builds, other_benchmarks, parts, writing
from tests.bench.page.__main__ import PARTS
from tests.docs.pages import PROJECT, pages, spans, text


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setattr(parts, "watch_other_programs", lambda: lambda: 0)
    monkeypatch.setattr(parts, "_QUIET_SECONDS", 0)
    return parts.Run(builds.Build.in_directory(PROJECT), tmp_path, short=False)


def places(read=text):
    return {place["name"]: place["text"] for page in writing.PAGES for place in writing.PLACE.finditer(read(page))}


def test_a_run_continues_with_the_parts_that_have_not_succeeded(run):
    calls = []

    def fails(run):
        calls.append(fails)
        raise RuntimeError(run.new_directory())

    def works(_run):
        calls.append(works)
        return {"table": [["", "calls"], ["all", str(len(calls))]]}

    for _ in range(2):
        assert not parts.measure_parts(run, {"fails": fails, "works": works})
    assert calls == [fails, works, fails]
    assert list(run.results.iterdir()) == [run.file_of("works")]
    assert parts.measure_parts(run, {"works": works}, again=True)
    assert parts.saved_tables(run, ["works"]) == {"table": "| | calls |\n|---|---|\n| all | 4 |"}


def test_a_disturbed_table_says_so_and_no_part_starts_on_a_busy_machine(run, monkeypatch, capsys):
    percent = [0]
    monkeypatch.setattr(parts, "watch_other_programs", lambda: lambda: percent[-1])

    def disturbed(_run):
        percent.append(40)
        return {"table": [["heading"]]}

    assert not parts.measure_parts(run, {"first": disturbed, "second": disturbed})
    assert "keep the machine busy" in capsys.readouterr().out
    assert "Other programs used 40 %" in parts.saved_tables(run, ["first"])["table"]
    assert not run.file_of("second").exists()


def test_a_run_replaces_all_tables_and_nothing_else(tmp_path):
    writing.write_pages(dict.fromkeys(places(), "new"), tmp_path)
    for page in writing.PAGES:
        written = (tmp_path / page).read_text(encoding="utf-8")
        assert {place["text"] for place in writing.PLACE.finditer(written)} == {"\nnew\n\n"}
        assert writing.PLACE.sub("", written) == writing.PLACE.sub("", text(page))
    with pytest.raises(ValueError, match=r"pages: summary, unknown$"):
        writing.write_pages(dict.fromkeys(places().keys() ^ {"summary", "unknown"}, "new"), tmp_path)


def test_a_run_of_some_parts_keeps_the_other_tables_and_says_where_it_was_measured(run, monkeypatch):
    monkeypatch.setattr(command, "OUTPUT", run.results)
    monkeypatch.setitem(PARTS, "grpc", lambda _run: {"grpc": [["new"]]})
    monkeypatch.setattr(sys, "argv", ["page", "--short", "--build", str(PROJECT), "grpc"])
    assert command.main() == 0
    (directory,) = run.results.iterdir()
    written = places(lambda page: (directory / page).read_text(encoding="utf-8"))
    assert written["grpc"].startswith("\n| new |\n|---|\n\nMeasured with elastickv ")
    assert written == places() | {"grpc": written["grpc"]}


def test_the_pages_have_all_their_figures():
    assert [name for name, figures in places().items() if not figures.strip()] == [], "run `make bench-page`"


def test_a_wheel_differs_by_changed_new_and_deleted_sources(tmp_path):
    (tmp_path / "elastickv").mkdir()
    for name in ("setup.py", "elastickv/same.py", "elastickv/changed.lua", "elastickv/new.py"):
        (tmp_path / name).write_text("now")
    with ZipFile(tmp_path / "wheel", "w") as wheel:
        for name in ("same.py", "same.so", "changed.lua", "deleted.py"):
            wheel.writestr(f"elastickv/{name}", "now" if name == "same.py" else "before")
    differing = builds.differing_sources(tmp_path / "wheel", tmp_path)
    assert differing == ["elastickv/changed.lua", "elastickv/deleted.py", "elastickv/new.py"]


def test_the_page_for_developers_names_what_can_be_chosen():
    assert set(PARTS) <= set(spans(other_benchmarks.PAGE))
    assert other_benchmarks.commands_with("log_damage") == ["tests.e2e.log_damage --rounds 100"]


def test_a_page_or_the_makefile_names_each_benchmark():
    named = set(re.findall(r"\bbench_\w+", "".join(map(text, [*pages(), "Makefile"]))))
    assert {file.stem for file in Path(__file__).parent.glob("bench_*.py")} - named == set()
