# SPDX-License-Identifier: AGPL-3.0-or-later
"""The source bundle passes the front end of GCC 14, and tells an older compiler or standard what it needs. tests/r runs its code."""
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from oldest_gcc import oldest_gcc
from project_paths import CC, ROOT


@pytest.fixture(scope="module")
def bundle(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bundle")
    subprocess.run([sys.executable, ROOT / "tools/make_bundle.py", folder], check=True)
    return folder


def errors(bundle, compiler, source, *options):
    command = [compiler, "-Iinclude", "-Isrc", "-std=gnu23", "-fsyntax-only", *options, source]
    done = subprocess.run(command, cwd=bundle, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stderr or f"{source}: status {done.returncode}"


def test_every_source_compiles(bundle):
    compiler, sources = oldest_gcc(), sorted(bundle.glob("src/**/*.c"))
    assert len(sources) > 100
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        assert "".join(pool.map(lambda source: errors(bundle, compiler, source), sources)) == ""


def test_a_builtin_of_a_later_version_is_an_error(bundle, tmp_path):
    source = tmp_path / "later.c"
    source.write_text("unsigned turn(unsigned x) { return __builtin_stdc_rotate_left(x, 1); }\n", encoding="utf-8")
    assert "__builtin_stdc_rotate_left" in errors(bundle, oldest_gcc(), source)


def test_another_build_system_is_told_of_an_older_standard(bundle):
    assert "or later, with -std=gnu23" in errors(bundle, CC, "src/base/fail.c", "-std=gnu17")


def test_make_names_the_compilers_if_its_own_is_too_old(bundle):
    done = subprocess.run(["make", "-j2", "CC=false"], cwd=bundle, capture_output=True, text=True, check=False)
    assert done.returncode != 0 and done.stderr.count("needs GCC 14, Clang 19 or a later one") == 1
