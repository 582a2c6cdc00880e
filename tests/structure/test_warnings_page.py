# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual's table of warnings lists every category of the Python package."""
import re

from project_paths import ROOT


def test_the_table_has_every_category():
    sources = (ROOT / "bindings/python/spiraltorch").rglob("*.py")
    defined = {name for path in sources for name in re.findall(r"^class (\w+)\(\w*Warning\)", path.read_text("utf-8"), re.MULTILINE)}
    page = (ROOT / "docs/reference/warnings.md").read_text("utf-8")
    listed = re.findall(r"^\| `spiraltorch[\w.]*\.(\w+Warning)` \|", page, re.MULTILINE)
    assert defined and sorted(listed) == sorted(defined)
