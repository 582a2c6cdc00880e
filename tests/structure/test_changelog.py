# SPDX-License-Identifier: AGPL-3.0-or-later
"""CHANGELOG.md has three parts: the new release, the steps from earlier ones, and the results to recompute."""
import re

import pytest
from project_paths import ROOT

TEXT = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
SCREEN_LINES = 30
MAX_NEW_WORDS = 200
RELEASE = r"\d+\.\d+\.\d+"


def sections(text: str, level: int) -> dict[str, str]:
    """Map each heading of that level to the text below it."""
    _, *pieces = re.split(rf"^{'#' * level} (.*)\n", text, flags=re.MULTILINE)
    return dict(zip(pieces[::2], pieces[1::2], strict=True))


def part(number: int) -> str:
    return list(sections(TEXT, 2).values())[number]


def test_one_release_is_followed_by_the_two_lists():
    release, *lists = sections(TEXT, 2)
    assert re.fullmatch(rf"Unreleased|{RELEASE} \(\d{{4}}-\d\d-\d\d\)", release)
    assert lists == ["Upgrading from an earlier release", "Results to recompute"], "fold the previous entry into the two lists"


def test_the_release_has_steps_corrections_and_a_few_news():
    entry = sections(part(0), 3)
    assert list(entry) == ["Upgrading", "Corrected results", "New and faster"]
    assert len(entry["New and faster"].split()) <= MAX_NEW_WORDS, "leave minor changes to the commit log"


def test_the_first_screen_links_to_the_steps_of_each_area():
    screen = "\n".join(TEXT.splitlines()[:SCREEN_LINES])
    anchors = [re.sub(r"[^\w ]", "", area.lower()).replace(" ", "-") for area in sections(part(0), 4)]
    assert [anchor for anchor in anchors if f"(#{anchor})" not in screen] == []


def test_each_earlier_step_names_its_release():
    steps = re.findall(r"^    - (.*)", part(1), re.MULTILINE)
    assert steps
    assert [step for step in steps if not re.match(rf"{RELEASE}: ", step)] == []


def test_each_result_has_its_function_input_and_last_wrong_release():
    _, _, *rows = [line for line in part(2).splitlines() if line.startswith("|")]
    assert [row for row in rows if not re.fullmatch(rf"\| [^|]+ \| [^|]+ \| {RELEASE} \|", row)] == []


@pytest.mark.parametrize("name", ["midk", "frft", "nearest", "dask", "accelerate", "Categorical", "lm_head", "--peaks"])
def test_a_search_finds_the_result_to_recompute(name):
    assert re.search(rf"^\|.*{name}", part(2), re.MULTILINE)
