# SPDX-License-Identifier: AGPL-3.0-or-later
"""A text job that gave numbers in a release gives the same ones, with the same indices and labels. 9_text supplements 0.8.0's record."""

import json

import pytest
from library import RECORDED, RELEASED
from text_jobs import result

RECORDS = sorted(RELEASED.parent.glob("*/text_jobs.ndjson"))
LINES = dict.fromkeys(line for path in RECORDS for line in path.read_text(encoding="utf-8").splitlines())


def test_the_last_release_has_text_jobs():
    last = max(int(release.name) for release in RECORDED)
    assert str(last) in [path.parent.name.removesuffix("_text") for path in RECORDS]


@pytest.mark.parametrize("table", [json.loads(line) for line in LINES], ids=lambda table: table["name"])
def test_results_are_as_released(table, tmp_path):
    assert table["results"]
    assert {job: result(table["text"], job, tmp_path) for job in table["results"]} == table["results"]
