# SPDX-License-Identifier: AGPL-3.0-or-later
"""macOS has another C library: files that ask something of the system compile with its headers, which zig brings."""
import re
import subprocess
from pathlib import Path

import pytest
from building import run
from project_paths import ROOT

SYSTEM = re.compile(r"#include <((sys|arpa|netinet)/|(cpuid|dirent|dlfcn|fcntl|netdb|poll|pthread|sched|signal|spawn|time|unistd)\.h)")
GROUPS = [f"-I{group}" for group in sorted((ROOT / "src").iterdir())]
OTHERS = re.compile(r"/native/|cli/picture/|/windows/")  # drivers' libraries, and what draws, are looked for elsewhere


def test_what_asks_the_system():
    zig = subprocess.run(["sh", ROOT / "tools/get_zig.sh"], capture_output=True, text=True, timeout=900, check=False)
    if zig.returncode != 0:
        pytest.skip("zig cannot be installed from PyPI")
    program = Path(zig.stdout.splitlines()[-1])
    files = [path for folder in ("src", "cli") for path in sorted((ROOT / folder).rglob("*.c"))
             if SYSTEM.search(path.read_text(encoding="utf-8")) and not OTHERS.search(str(path))]
    assert len(files) > 40
    headers = [word for folder in ("include", "libc/include/any-darwin-any") for word in ("-isystem", program.parent / "lib" / folder)]
    compile_words = [program, "clang", "-target", "x86_64-apple-macos11", "-std=gnu23", "-w", "-nostdinc", *headers,
                     *(f'-DST_{name}_TEXT="0"' for name in ("VERSION", "ISAS", "COMPONENTS")),
                     f"-I{ROOT}/include", *GROUPS, f"-I{ROOT}/cli"]
    run([*compile_words, "-fsyntax-only", *files])
    # What __builtin_cpu_supports reads is in a library that zig has not for this system.
    assert "cpu_model" not in run([*compile_words, "-S", "-o", "-", ROOT / "cli/bench/bench_crew.c"])
