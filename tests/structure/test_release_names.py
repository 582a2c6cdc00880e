# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual describes today's product. It names a release only in a measurement's caption, or as the version of a file format."""
import re

import pytest
from project_paths import ROOT

PATTERNS = ["README.md", "docs/**/*.md", "docs/man/*", "web/README.md", "examples/**/*"]
SUFFIXES = {".md", ".1", ".c", ".h", ".cpp", ".py", ".ipynb", ".mjs", ".js", ".sh", ".jl", ".R", ".kdsl", ".txt"}
FORMATS = ROOT / "docs/reference/file-formats.md"
NUMBER = r"(?<![\w.])0\.\d+\.0(?!\.?\d)"
RELEASE = re.compile(NUMBER + r"|\b(?:earlier|older|previous|former)\s+releases?\b(?!\s+of\s+(?!SpiralTorch))", re.IGNORECASE)
# A caption runs to the end of its paragraph. That of the peers has their versions.
CAPTION = re.compile(r"^(?:(?:Measured|Modeled|Simulated) with |Peers: ).*?(?=\n\n|\Z)", re.MULTILINE | re.DOTALL)


def named_releases(text: str) -> list[str]:
    return RELEASE.findall(CAPTION.sub("", text))


def test_the_manual_names_no_release():
    files = {path for pattern in PATTERNS for path in ROOT.glob(pattern) if path.suffix in SUFFIXES} - {FORMATS}
    found = {path.relative_to(ROOT).as_posix(): named_releases(path.read_text(encoding="utf-8")) for path in files}
    assert len(found) > 50
    assert {name: releases for name, releases in found.items() if releases} == {}, "say what holds today, and put steps in the changelog"


@pytest.mark.parametrize(("text", "names"), [
    ("Up to 0.10.0.", ["0.10.0"]),
    ("as in an earlier\nrelease of SpiralTorch", ["earlier\nrelease"]),
    ("older releases of PyTorch, 127.0.0.1, 10.4.0 and 0.5", []),
    ("Measured with `a.py`,\nSpiralTorch 0.9.0.\n\nSince 0.8.0", ["0.8.0"]),
])
def test_releases_are_found_outside_captions(text, names):
    assert named_releases(text) == names
