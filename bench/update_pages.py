#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the commands in docs/benchmarks, and replaces each block by its command's output. A block looks like this:

    <!-- output of: python3 bench/order_statistics/groups.py -->
    ...
    <!-- end of output -->

A command that fails or prints nothing leaves its block unchanged. The other blocks still run, and the exit status is 1.
The summaries in the README and the manual are then copied from the first paragraphs of blocks. If that is a table, the marker
`<!-- summary of: PAGE | TEXT | TEXT -->` keeps only the rows that contain one of the texts.

`sh bench/update_pages.sh` installs the peers, builds, and runs this script with its own arguments.
"""
import argparse
import contextlib
import datetime
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from report import ROOT, describe_processor, progress, project_version

PAGES = {page.stem: page for page in sorted(ROOT.glob("docs/benchmarks/*.md"))}
PAGES_WITH_SUMMARIES = [ROOT / "README.md", ROOT / "docs/guide/accelerate.md"]
START, END = "<!-- output of:", "<!-- end of output -->"
BLOCK = re.compile(rf"^{START} (?P<command>[^\n]+) -->\n(?P<body>(?:(?!{START})[^\n]*\n)*?){END}$", re.M)
SUMMARY = re.compile(r"^(?P<start><!-- summary of: (?P<page>\S+)(?P<rows>[^\n]*) -->\n).*?^(?P<end><!-- end of summary -->)$",
                     re.M | re.S)
interrupts: list[int] = []  # signals are only recorded, so that none can orphan a command or interrupt a write


def find_page(name: str) -> Path:
    for path in (PAGES.get(name.removesuffix(".md")), Path(name), ROOT / name):
        if path and path.is_file():
            return path
    measured = sorted(stem for stem, page in PAGES.items() if find_commands(page))
    raise argparse.ArgumentTypeError(f"{name} is not a page; choose from {', '.join(measured)}")


def find_commands(page: Path) -> list[str]:
    """Return the commands of a page. Exit if its markers do not pair up."""
    text = page.read_text(encoding="utf-8")
    commands = [block["command"] for block in BLOCK.finditer(text)]
    if not len(commands) == text.count(START) == text.count(END):
        sys.exit(f"{page}: every '{START} COMMAND -->' needs one '{END}', each on a line of its own")
    return commands


def run(command: str, timeout: float) -> str:
    """Return a command's standard output, or raise RuntimeError. Tuning results of other commands are not visible to it."""
    with tempfile.TemporaryDirectory() as home, tempfile.TemporaryFile() as output:
        process = subprocess.Popen(["sh", "-c", command], cwd=ROOT, env=os.environ | {"SPIRALTORCH_HOME": home},
                                   stdin=subprocess.DEVNULL, stdout=output, process_group=0)
        deadline = time.monotonic() + timeout
        while (status := process.poll()) is None and not interrupts and time.monotonic() < deadline:
            time.sleep(0.02)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)  # a leftover worker would disturb the next measurement
        process.wait()
        output.seek(0)
        text = output.read().decode(errors="replace").strip("\n")
    if interrupts:
        raise KeyboardInterrupt
    if status is None:
        raise RuntimeError(f"stopped after {timeout:g} s; raise --timeout")
    if status != 0:
        raise RuntimeError(f"exit status {status}")
    if not text.strip():
        raise RuntimeError("no output")
    return text


def with_caption(command: str, output: str) -> str:
    """Add the command and this machine, unless the output describes a stored run and so has its own caption."""
    if "\nMeasured with `" in output:
        return output
    return f"{output}\n\nMeasured with `{command}` on {describe_processor()}, SpiralTorch {project_version()}, {datetime.date.today()}."


def replace_file(path: Path, text: str) -> None:
    temporary = path.with_name(f".{path.name}.new")
    temporary.write_text(text, encoding="utf-8")
    temporary.replace(path)


def write_blocks(page: Path, outputs: dict[str, str]) -> None:
    """Replace the blocks whose commands are in `outputs`. The page is read again, so edits during a long run are kept."""
    def rewrite(block: re.Match[str]) -> str:
        command = block["command"]
        return f"{START} {command} -->\n\n{with_caption(command, outputs[command])}\n\n{END}" if command in outputs else block[0]

    if outputs:
        replace_file(page, BLOCK.sub(rewrite, page.read_text(encoding="utf-8")))


def update_page(page: Path, commands: list[str], timeout: float) -> list[str]:
    """Run the commands and rewrite the page, even after Ctrl-C. Return a description of each failure."""
    outputs, failures = {}, []
    try:
        for command in commands:
            progress(f"== {page.name}: {command}")
            start = time.monotonic()
            try:
                outputs[command] = run(command, timeout)
            except RuntimeError as error:
                failures.append(f"{page.name}: {command}: {error}")
            progress(f"== {'done' if command in outputs else 'FAILED'} after {time.monotonic() - start:.0f} s")
    finally:
        write_blocks(page, outputs)
    return failures


def select_rows(table: str, texts: list[str]) -> str:
    """Return the header of a Markdown table, and the rows that contain one of the texts. Exit if a text is in no row."""
    lines = table.splitlines()
    header, rows = lines[:2], lines[2:]
    for text in texts:
        if not any(text in row for row in rows):
            sys.exit(f"no row of the table contains '{text}'; change the summary's marker")
    return "\n".join(header + [row for row in rows if any(text in row for text in texts)])


def update_summary(readme: Path) -> None:
    """Copy the first paragraph of the first block of the page that the README's marker names."""
    def rewrite(summary: re.Match[str]) -> str:
        block = BLOCK.search((readme.parent / summary["page"]).read_text(encoding="utf-8"))
        if not block:
            sys.exit(f"{readme}: {summary['page']} has no block to summarize")
        paragraph = block["body"].strip().partition("\n\n")[0]
        if texts := summary["rows"].split(" | ")[1:]:
            paragraph = select_rows(paragraph, texts)
        return f"{summary['start']}\n{paragraph}\n\n{summary['end']}"

    text = readme.read_text(encoding="utf-8")
    if (updated := SUMMARY.sub(rewrite, text)) != text:
        replace_file(readme, updated)


def main() -> None:
    parser = argparse.ArgumentParser(prog="sh bench/update_pages.sh", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pages", nargs="*", type=find_page, metavar="PAGE", help="a name such as statistics, or a path; the default is all")
    parser.add_argument("--match", default="", metavar="TEXT", help="run only the commands that contain this text")
    parser.add_argument("--timeout", type=float, default=900, metavar="SECONDS", help="for each command (default: %(default)s)")
    parser.add_argument("--list", action="store_true", help="print the commands without running them")
    options = parser.parse_args()
    pages = options.pages or list(PAGES.values())
    work = {page: [command for command in find_commands(page) if options.match in command] for page in pages}
    if not any(work.values()):
        parser.error("no block is selected; check PAGE and --match")
    if options.list:
        print(*(f"{page.name}: {command}" for page, commands in work.items() for command in commands), sep="\n")
        return
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: interrupts.append(received))
    try:
        failures = [failure for page, commands in work.items() for failure in update_page(page, commands, options.timeout)]
    except KeyboardInterrupt:
        sys.exit("Interrupted. The blocks that finished were written.")
    finally:
        for page in PAGES_WITH_SUMMARIES:
            update_summary(page)
    if failures:
        sys.exit("\n  ".join(["These blocks are unchanged, because their commands failed:", *failures]))


if __name__ == "__main__":
    main()
