# SPDX-License-Identifier: AGPL-3.0-or-later
"""The library, the CLI and the Python extension pass the front end of GCC 12, the compiler of Debian 12."""
import re
import shutil

import pytest
from cross_compiler import HEADER_FOLDERS
from host_compiler import OLDEST_GCC, HostCompiler
from project_paths import ROOT

pytestmark = pytest.mark.skipif(shutil.which(OLDEST_GCC) is None, reason=f"needs {OLDEST_GCC} (Debian: {OLDEST_GCC})")

# Versions of GCC differ in what they add to standard C. Kernel templates are full of that.
EXTENSIONS = re.compile(r'__builtin_|__attribute__|__asm__|_Pragma|#pragma|\b_mm|\.inc"')


@pytest.fixture(scope="module")
def compiler(tmp_path_factory):
    return HostCompiler(OLDEST_GCC, tmp_path_factory.mktemp("gcc"), "-DST_WARNINGS_AS_ERRORS=ON")


def test_sources_with_extensions_compile(compiler):
    """For a header with extensions, one source that includes it is enough."""
    texts = {source: source.read_text(encoding="utf-8") for source in compiler.flags}
    sources = {source for source, text in texts.items() if EXTENSIONS.search(text)}
    for header in (path for folder in HEADER_FOLDERS for path in (ROOT / folder).rglob("*.h")):
        if EXTENSIONS.search(header.read_text(encoding="utf-8")):
            sources.update([source for source, text in texts.items() if f'{header.name}"' in text][:1])
    assert ROOT / "src/core/tensor/conv_kernels_portable.c" in sources
    errors = compiler.check(sources)
    assert not errors, errors


@pytest.mark.long
def test_all_sources_compile(compiler):
    errors = compiler.check(compiler.flags)
    assert not errors, errors


def test_a_builtin_of_a_later_version_is_an_error(compiler, tmp_path):
    source = tmp_path / "later.c"
    source.write_text("int bits(unsigned x) { return __builtin_popcountg(x); }\n", encoding="utf-8")
    assert "__builtin_popcountg" in compiler.diagnostics([source], like=ROOT / "cli/main.c")
