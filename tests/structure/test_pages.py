# SPDX-License-Identifier: AGPL-3.0-or-later
"""All pages: links lead to files and headings that are there, and the folder of measured figures has an index."""
import re
from pathlib import Path

import pytest
from project_paths import ROOT

PAGES = sorted(str(path.relative_to(ROOT)) for pattern in ("*.md", "docs/**/*.md", "bench/**/*.md", "examples/*.md",
                                                          "web/*.md", "tests/*/README.md")
               for path in ROOT.glob(pattern))
FENCED = re.compile(r"^```.*?^```$", re.M | re.S)


def anchors(text: str) -> set[str]:
    """The names that a page's headings have in links: small letters, without punctuation, with a dash for each blank."""
    headings = re.findall(r"^#+ +(.*?) *$", FENCED.sub("", text), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken(page: Path) -> list[str]:
    """The links of a page, pictures included, that lead nowhere."""
    found = []
    text = FENCED.sub("", page.read_text(encoding="utf-8"))
    for link in re.findall(r"\]\(([^)\s]+)\)", text) + re.findall(r'src="([^"]+)"', text):
        if link.startswith("https://"):
            continue
        name, _, heading = link.partition("#")
        target = page.parent / name if name else page
        if not target.exists() or (heading and heading not in anchors(target.read_text(encoding="utf-8"))):
            found.append(link)
    return found


@pytest.mark.parametrize("name", PAGES)
def test_links_lead_somewhere(name):
    assert broken(ROOT / name) == []


def test_the_pages_that_messages_and_comments_name_exist():
    folders = "bindings", "cli", "cmake", "examples", "include", "mpi", "src", "web/src"
    suffixes = ".c", ".h", ".py", ".js", ".ts", ".sh", ".cmake", ".ipynb", ".Rd"
    named = {(name.decode(), str(path.relative_to(ROOT))) for folder in folders for path in (ROOT / folder).rglob("*")
             if path.suffix in suffixes for name in re.findall(rb"docs/[\w/-]+\.md", path.read_bytes())}
    assert len(named) > 20
    assert [(name, source) for name, source in sorted(named) if not (ROOT / name).is_file()] == []


def test_the_table_of_contents_lists_every_page():
    listed = set(re.findall(r"\]\(([\w/-]+\.md)\)", (ROOT / "docs/index.md").read_text(encoding="utf-8")))
    assert listed == {page.relative_to(ROOT / "docs").as_posix() for page in ROOT.glob("docs/*/*.md")}


def test_a_broken_link_is_found(tmp_path):
    page = tmp_path / "page.md"
    page.write_text("# One two, three\n[a](#one-two-three) [b](#four) [c](page.md) [d](none.md) [e](page.md#five)\n", encoding="utf-8")
    assert broken(page) == ["#four", "none.md", "page.md#five"]


def test_measured_figures_stand_on_a_page_for_each_machine():
    folder = ROOT / "docs/benchmarks"
    index = (folder / "README.md").read_text(encoding="utf-8")
    table = "\n".join(line for line in index.splitlines() if line.startswith("|"))
    listed = set(re.findall(r"\]\(([\w-]+\.md)\)", table))
    assert listed == {page.name for page in folder.glob("*.md")} - {"README.md"}
    assert not [path.name for path in folder.iterdir() if re.search(r"\d{4}-\d\d-\d\d", path.name)]
    shown = {link for page in folder.glob("*.md") for link in re.findall(r"\]\(([\w-]+\.png)\)", page.read_text(encoding="utf-8"))}
    assert shown == {picture.name for picture in folder.glob("*.png")}
