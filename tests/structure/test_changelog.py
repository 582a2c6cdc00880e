# SPDX-License-Identifier: AGPL-3.0-or-later
"""CHANGELOG.md: a release's entry is short enough to be read."""
import re

from project_paths import ROOT

MAX_WORDS = 500
# Users must see all of these, however many there are.
UNLIMITED_SECTION = re.compile(r"^### (?:Upgrading|Corrected results|Changed results)\n.*?(?=^### |\Z)", re.M | re.S)
RELEASE = re.compile(r"^## (\d[^\n]*)\n(.*?)(?=^## |\Z)", re.M | re.S)


def count_words(changelog: str) -> dict[str, int]:
    """Map the title of each released entry to its words that count toward the limit."""
    return {title: len(UNLIMITED_SECTION.sub("", entry).split()) for title, entry in RELEASE.findall(changelog)}


def test_released_entries_are_short() -> None:
    counts = count_words((ROOT / "CHANGELOG.md").read_text(encoding="utf-8"))
    assert counts
    too_long = {title: words for title, words in counts.items() if words > MAX_WORDS}
    assert not too_long, f"drop minor changes, until at most {MAX_WORDS} words remain besides upgrading and corrected results"


def test_only_upgrading_and_results_are_left_out() -> None:
    changelog = ("## Unreleased\nnot yet\n"
                 "## 2.0\none\n### Upgrading\nleft out\n### Added\nfour five\n### Corrected results\nleft out\n"
                 "## 1.0\none two\n### Changed results\nleft out\n")
    assert count_words(changelog) == {"2.0": 5, "1.0": 2}
