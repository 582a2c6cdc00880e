# SPDX-License-Identifier: AGPL-3.0-or-later
"""docs/internals/life-of-a-call.md: every function that the page names is defined in the file that it names."""
import re
from pathlib import Path

from project_paths import ROOT

PAGE = ROOT / "docs/internals/life-of-a-call.md"
STEP = re.compile(r"^\d+\. .*$", re.M)
NAMED = re.compile(r"`(\w+)` in \[[^\]]+\]\(([^)]+)\)")


def is_defined(name: str, text: str) -> bool:
    """In C, in Python or in WGSL; or by a macro NAME(...), below a comment that begins with the names it makes."""
    return any(re.search(pattern, text, re.M | re.S) for pattern in (
        rf"^[A-Za-z][^\n;=]*\b{name}\([^;{{}}]*\)\s*\{{",
        rf"^ *def {name}\(",
        rf"^fn {name}\(",
        rf"/\*\s+(?:\* )?(?:\w+, )*{name}\b(?:(?!\*/).)*\*/\n[^\n;=]*\bNAME\(\w+\)\(",
    ))


def wrong_names(page: Path) -> list[str]:
    """Functions that are not in their file, and steps that name none."""
    text = page.read_text(encoding="utf-8")
    found = [step for step in STEP.findall(text) if not NAMED.search(step)]
    for name, link in NAMED.findall(text):
        file = page.parent / link
        if not file.is_file() or not is_defined(name, file.read_text(encoding="utf-8")):
            found.append(f"{name} in {link}")
    return found


def test_functions_are_where_the_page_says():
    assert len(STEP.findall(PAGE.read_text(encoding="utf-8"))) > 40
    assert wrong_names(PAGE) == []


def test_names_of_cpu_kernels_are_written_out():
    """So that a search finds what a debugger or a profiler calls them."""
    text = (ROOT / "src/backends/cpu/families.inc").read_text(encoding="utf-8")
    made = re.findall(r"^static (?!inline)[^\n]*\bNAME\((\w+)\)\(", text, re.M)
    assert made and [name for name in made if not is_defined(f"narrow_{name}", text)] == []


def test_wrong_names_are_found(tmp_path):
    (tmp_path / "a.c").write_text(
        "int declared(void);\n"
        "static int defined(int x,\n                   int y) {\n    return called(x) + y;\n}\n"
        "/*\n * narrow_made, wide_made: what is made.\n */\n"
        "static int NAME(made)(int x) { return x; }\n", encoding="utf-8")
    (tmp_path / "a.py").write_text("def in_python() -> None:\n    called()\n", encoding="utf-8")
    right = ["defined` in [a.c](a.c)", "wide_made` in [a.c](a.c)", "in_python` in [a.py](a.py)"]
    wrong = ["declared` in [a.c](a.c)", "called` in [a.c](a.c)", "made` in [a.c](a.c)", "called` in [a.py](a.py)", "defined` in [b.c](b.c)"]
    page = tmp_path / "page.md"
    page.write_text("".join(f"1. `{line} does it.\n" for line in right), encoding="utf-8")
    assert wrong_names(page) == []
    page.write_text("".join(f"1. `{line} does it.\n" for line in right + wrong) + "2. `defined` does it.\n", encoding="utf-8")
    assert len(wrong_names(page)) == len(wrong) + 1
