"""`make bench-page`, and which benchmarks the pages name."""

import re
from pathlib import Path

from tests.bench import page
from tests.docs.pages import pages, text


def test_a_run_continues_with_the_commands_that_have_not_succeeded(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(page, "becomes_quiet", lambda: True)
    (tmp_path / "works.py").write_text("import sys; print(sys.argv[1:]); open('runs', 'a').write('x')")
    commands = ["python -m missing", 'python -m works --only "GET -P 16"']
    for _ in range(2):
        assert page.measure_all(commands, tmp_path, tmp_path / "output") == 1
        assert "1 of 2 commands have succeeded" in capsys.readouterr().out
    assert (tmp_path / "runs").read_text() == "x"
    (written,) = (tmp_path / "output").glob("*.txt")
    assert written.read_text() == f"$ {commands[1]}\n['--only', 'GET -P 16']\n"


def test_nothing_is_measured_on_a_busy_machine(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(page, "becomes_quiet", lambda: False)
    assert page.measure_all(["python -m this"], tmp_path, tmp_path) == 1
    assert "keep the machine busy" in capsys.readouterr().out
    assert list(tmp_path.iterdir()) == []


def test_each_section_with_figures_has_its_whole_command():
    sections = text(page.PAGE).split("\n## ")[1:]
    assert [section.partition("\n")[0] for section in sections if "`python -m tests." not in section] == []


def test_a_page_or_the_makefile_names_each_benchmark():
    named = set(re.findall(r"\bbench_\w+", "".join(map(text, [*pages(), "Makefile"]))))
    assert {file.stem for file in Path(__file__).parent.glob("bench_*.py")} - named == set()
