# SPDX-License-Identifier: AGPL-3.0-or-later
"""The library, the CLI and the Python extension compile without a warning for Windows, ARM Linux and macOS."""
import re
import subprocess
from pathlib import Path

import compiler_cache
import pytest
from cross_compiler import CrossCompiler, digest_of_headers
from project_paths import ROOT

# The targets of tools/build_wheels.sh, each with a condition that holds for it alone.
TARGETS = {
    "x86_64-windows-gnu": "defined(_WIN32)",
    "aarch64-linux-gnu.2.17": "defined(__linux__) && defined(__aarch64__)",
    "aarch64-macos.11.0": "defined(__APPLE__) && defined(__aarch64__)",
    "x86_64-macos.11.0": "defined(__APPLE__) && defined(__x86_64__)",
}
PLATFORM_MACROS = re.compile(r"__(APPLE|linux|x86_64|aarch64)__")


@pytest.fixture(scope="module")
def compilers(tmp_path_factory):
    zig = subprocess.run(["sh", ROOT / "tools/get_zig.sh"], capture_output=True, text=True, timeout=600, check=False)
    if zig.returncode != 0:
        pytest.skip("zig cannot be installed from PyPI")
    program = Path(zig.stdout.splitlines()[-1])
    return {target: CrossCompiler(program, target, tmp_path_factory.mktemp("cross")) for target in TARGETS}


# Two targets are checked whole. The other two combine systems and processors that these and the host's build cover.
@pytest.mark.parametrize(("target", "is_whole"), [
    ("x86_64-windows-gnu", True), ("aarch64-macos.11.0", True), ("x86_64-macos.11.0", False), ("aarch64-linux-gnu.2.17", False),
    pytest.param("aarch64-linux-gnu.2.17", True, marks=pytest.mark.long)])
def test_sources_compile(compilers, target, is_whole):
    sources = [source for source in compilers[target].flags if is_whole or PLATFORM_MACROS.search(source.read_text(encoding="utf-8"))]
    assert sources
    unchecked = compilers[target].unchecked(sources)
    diagnostics = compilers[target].diagnostics(unchecked)
    assert not diagnostics, diagnostics
    for entry in unchecked.values():
        compiler_cache.store(entry, "passed")


def test_moving_a_header_outdates_the_cached_results(tmp_path):
    (tmp_path / "sys").mkdir()
    (tmp_path / "sys/mman.h").touch()
    before = digest_of_headers(tmp_path)
    (tmp_path / "sys/mman.h").rename(tmp_path / "mman.h")
    assert digest_of_headers(tmp_path) != before


def test_every_library_source_is_checked_for_some_target(compilers):
    checked = {source for compiler in compilers.values() for source in compiler.flags}
    unchecked = set((ROOT / "src").rglob("*.c")) - checked
    if not (ROOT / "build/wgpu/webgpu.h").is_file():
        unchecked = {source for source in unchecked if not source.match("wgpu/native/*")}
    assert unchecked == set()
    assert ROOT / "cli/main.c" in checked


@pytest.mark.parametrize("faulty_target", TARGETS)
def test_a_warning_in_code_for_one_platform_is_an_error_there_only(compilers, faulty_target, tmp_path):
    source = tmp_path / "fault.c"
    source.write_text(f"int answer(long long wide) {{\n#if {TARGETS[faulty_target]}\n    return wide;\n#else\n"
                      "    return (int)wide;\n#endif\n}\n", encoding="utf-8")
    for target, compiler in compilers.items():
        diagnostics = compiler.diagnostics([source], like=ROOT / "cli/main.c")
        if target == faulty_target:
            assert re.search(r"fault\.c:3:\d+: error: implicit conversion loses integer precision", diagnostics)
        else:
            assert diagnostics == ""
