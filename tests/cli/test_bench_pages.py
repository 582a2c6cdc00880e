# SPDX-License-Identifier: AGPL-3.0-or-later
"""bench/update_pages.py and bench/report.py: how blocks of the benchmark pages are rewritten, and the Markdown in them."""

import subprocess
import sys

import pytest
from project_paths import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import report
import update_pages


def block(command, body="old\n"):
    return f"<!-- output of: {command} -->\n{body}<!-- end of output -->\n"


def update(page, *options):
    return subprocess.run([sys.executable, ROOT / "bench/update_pages.py", page, *options], capture_output=True, text=True, timeout=900)


def test_blocks_are_replaced_and_prose_is_kept(tmp_path):
    page = tmp_path / "page.md"
    first, second = r"printf '%s\n' 'a \1 b'; echo progress >&2", 'ls -A "$SPIRALTORCH_HOME"; ls LICENSE'
    page.write_text(f"# Title\n{block(first)}Prose.\n{block(second, '')}End.\n")
    assert update(page).returncode == 0
    lines = [line.partition("` on ")[0] for line in page.read_text().splitlines() if line and not line.startswith("<!--")]
    assert lines == ["# Title", r"a \1 b", f"Measured with `{first}", "Prose.", "LICENSE", f"Measured with `{second}", "End."]
    assert update_pages.find_commands(page) == [first, second]
    assert list(tmp_path.iterdir()) == [page]


@pytest.mark.parametrize("command, reason", [("echo half; exit 3", "exit status 3"), ("echo", "no output")])
def test_a_failed_block_is_kept_and_the_others_run(tmp_path, command, reason):
    page = tmp_path / "page.md"
    page.write_text(block(command) + block("echo new"))
    done = update(page)
    assert done.returncode == 1 and f"{command}: {reason}" in done.stderr
    assert page.read_text().startswith(block(command) + "<!-- output of: echo new -->\n\nnew\n")


def test_the_output_of_a_stored_run_keeps_its_own_caption():
    stored = "Table.\n\nMeasured with `run.py` on another machine."
    assert update_pages.with_caption("summary.py", stored) == stored
    assert update_pages.with_caption("run.py", "Table.").startswith("Table.\n\nMeasured with `run.py` on ")


def test_a_command_that_hangs_is_stopped():
    with pytest.raises(RuntimeError, match="raise --timeout"):
        update_pages.run("echo half; sleep 600", timeout=0.05)


def test_an_interrupt_keeps_the_finished_blocks(tmp_path):
    page = tmp_path / "page.md"
    rest = block("kill $PPID; sleep 600") + block("echo never")
    page.write_text(block("echo new") + rest)
    assert update(page).returncode == 1
    assert "\nnew\n" in page.read_text() and page.read_text().endswith(rest)


def test_match_selects_blocks(tmp_path):
    page = tmp_path / "page.md"
    page.write_text(block("false") + block("echo new"))
    assert update(page, "--match", "echo").returncode == 0
    assert update(page, "--match", "absent").returncode == 2


def test_an_unclosed_block_stops_the_run_before_it_starts(tmp_path):
    page = tmp_path / "page.md"
    text = "<!-- output of: echo one -->\nProse.\n" + block("echo two")
    page.write_text(text)
    assert "needs one '<!-- end of output -->'" in update(page).stderr
    assert page.read_text() == text


def test_the_summary_is_the_first_paragraph_of_a_block(tmp_path):
    (tmp_path / "page.md").write_text(block("true", "\nFirst\nparagraph.\n\n| table |\n"))
    readme = tmp_path / "README.md"
    readme.write_text("<!-- summary of: page.md -->\nold\n<!-- end of summary -->\nRest.\n")
    update_pages.update_summary(readme)
    assert readme.read_text() == "<!-- summary of: page.md -->\n\nFirst\nparagraph.\n\n<!-- end of summary -->\nRest.\n"


def test_a_summary_can_select_rows(tmp_path):
    (tmp_path / "page.md").write_text(block("true", "\n| case |\n|---|\n| one a |\n| two |\n| three |\n"))
    readme = tmp_path / "README.md"
    readme.write_text("<!-- summary of: page.md | three | one a -->\n<!-- end of summary -->\n")
    update_pages.update_summary(readme)
    assert readme.read_text().split("\n\n")[1] == "| case |\n|---|\n| one a |\n| three |"
    readme.write_text("<!-- summary of: page.md | four -->\n<!-- end of summary -->\n")
    with pytest.raises(SystemExit, match="contains 'four'"):
        update_pages.update_summary(readme)


def test_every_page_with_a_summary_is_updated():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")]
    with_summaries = {page for page in pages if update_pages.SUMMARY.search(page.read_text(encoding="utf-8"))}
    assert with_summaries == set(update_pages.PAGES_WITH_SUMMARIES)


def test_every_summary_names_a_page_with_a_block():
    for page in update_pages.PAGES_WITH_SUMMARIES:
        for summary in update_pages.SUMMARY.finditer(page.read_text(encoding="utf-8")):
            assert update_pages.find_commands(page.parent / summary["page"])


def test_the_commands_of_the_pages_name_existing_scripts():
    words = [word for page in update_pages.PAGES.values() for command in update_pages.find_commands(page) for word in command.split()]
    words += (ROOT / "bench/README.md").read_text(encoding="utf-8").replace("`", " ").split()
    scripts = [word for word in words if word.startswith(("bench/", "tools/")) and word.endswith((".py", ".sh", ".mjs"))]
    assert [script for script in scripts if not (ROOT / script).is_file()] == []


def test_numbers_have_two_or_three_significant_digits():
    values = [0, 0.01234, 0.984, 0.997, 1.234, 9.996, 12.34, 123.4, 1234.6, -2.5, float("nan"), None]
    assert list(map(report.number, values)) == ["0", "0.012", "0.98", "0.997", "1.23", "10.0", "12.3", "123", "1,235", "-2.50", "-", "-"]


def test_tables_align_numbers_and_escape_text(capsys):
    report.print_table(["Case", "Rows", "ms"], [["a|b", 1000, 2.0], ["c", 7, None]])
    assert capsys.readouterr().out == "| Case | Rows | ms |\n|---|--:|--:|\n| a\\|b | 1,000 | 2.00 |\n| c | 7 | - |\n\n"


@pytest.mark.parametrize("cases, text", [
    ({"a": 1.0, "b": 2.0}, "No peer is faster in these cases."),
    ({"a": 0.999, "b": 2.0, "c": 0.5}, "A peer is faster in: c (0.50x); a (0.99x)."),
    ([("a", 0.7), ("b", 0.6), ("c", 0.5)], "A peer is faster in: c (0.50x); b (0.60x); and 1 more."),
])
def test_slower_cases_are_named(capsys, cases, text):
    report.print_slower(cases, limit=2)
    assert capsys.readouterr().out == f"{text}\n\n"
