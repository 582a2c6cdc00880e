# SPDX-License-Identifier: AGPL-3.0-or-later
"""docs/ml/hyperbolic.md: its examples print what it says, and its links lead somewhere. ST_BUILD names the build."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/structure"))

from test_readme import BUILD, differences, environment, steps  # noqa: E402,F401: a fixture

PAGE = (ROOT / "docs/ml/hyperbolic.md").read_text(encoding="utf-8")


def test_the_examples_print_what_the_page_says(tmp_path, environment):  # noqa: F811
    kinds = [step[0] for step in steps(PAGE)]
    assert kinds.count("run") >= 3
    found = differences(PAGE, tmp_path, {**environment, "PATH": f"{BUILD}/examples:{environment['PATH']}"})
    assert not found, "\n\n".join(found)


def test_links_lead_somewhere():
    for target in re.findall(r"\]\(([^)#]+)\)", PAGE):
        assert target.startswith("https://") or (ROOT / "docs/ml" / target).exists(), target
