#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Write the source bundle: CPU selection, statistics, filters and sampling as plain C files, which compile without flags.

The files are the link closure of ROOTS and OPTIONAL_ROOTS, found by reading the sources, so no compiler is needed. Each file that defines
an st_ name which a bundled file uses is bundled too. What CMake passes as flags becomes a few lines at the top of each file.
"""

from __future__ import annotations

import argparse
import re
import shutil
from fnmatch import fnmatchcase
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TEMPLATES = ROOT / "tools/bundle"
TEMPLATE_FOLDERS = {"Makefile": "", "not_in_bundle.h": "include/spiraltorch"}  # the others go to src
GROUPS = [ROOT / "src" / name for name in ("core", "backends", "runtime", "algorithms")]

# The public headers whose functions the bundle offers.
ROOTS = ("groups", "keys", "order_statistics", "parallel", "quantile", "rankdata", "robust", "rolling", "sigma_clip", "status", "dtype",
         "keyed_columns")
OPTIONAL_ROOTS = ("filter", "median", "sample")  # the Makefile can leave out the files that only these need
MORE_ROOTS = ("st_context_create", "st_version", "st_rank", "st_rank_request_init")
REPLACED = re.compile(r"engine/(context|left_out|fft_stubs|gpu_model_stubs)\.c$|/windows/")
FORBIDDEN = re.compile(r"src/(core/(io|spectral|tensor)|backends/(gpu|simt|wgpu)|runtime/(online|spiralk|table|tuner))/|/gpu_|json")

AVX2 = "avx2,bmi,bmi2,fma,f16c,lzcnt,popcnt"
TARGETS = {"simd128": "sse4.2,popcnt", "avx2": AVX2, "avx512": f"{AVX2},avx512f,avx512bw,avx512dq,avx512vl,avx512cd"}
# The kernel files, as shell patterns of their paths in the bundle. As in CMake, they are optimized in every build.
KERNEL_PATTERNS = ("*src/cpu/*", "*_kernels_*")
# Files whose loops need the vectorizer of -O3. Using it everywhere would make the bundle slower to compile.
VECTORIZED = re.compile(r"/cpu/(sort/entry_sort_\w+|sort/row_sort|output)\.c$")

COMMENT_OR_STRING = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"', re.DOTALL)
NAME = re.compile(r"\bst_\w+")
DEFINITION = re.compile(r"^(?!static|typedef|extern|INLINE)[a-z][\w *]*?\b(st_\w+)(?:\([^;{]*\)\s*\{|(?:\[\w*\])* =)", re.MULTILINE)
KERNEL_TABLE = re.compile(r"^#define [A-Z_]+ (st_\w+)$", re.MULTILINE)  # defined by the template that the file includes
PROTOTYPE = re.compile(r"^(?:ST_API )?[a-z][\w *]*?\bst_\w+(?:\([^;{]*\)|[\w ,\[\]]*);", re.MULTILINE)
PUBLIC_FUNCTION = re.compile(r"^ST_API [^(]*?(st_\w+)\(", re.MULTILINE)


def read(path: Path) -> str:
    """Return the text of a file."""
    return path.read_text(encoding="utf-8")


def find_includes(path: Path, found: set[Path]) -> None:
    """Add the project's files that a file includes, directly or not."""
    for name in re.findall(r'^#\s*include "(.+?)"', read(path), re.MULTILINE):
        header = next(folder / name for folder in (path.parent, ROOT / "include", *GROUPS) if (folder / name).exists())
        if header not in found:
            found.add(header)
            find_includes(header, found)


def used_names(source: Path) -> set[str]:
    """Return the st_ names in a source file and its headers, apart from declarations."""
    headers: set[Path] = set()
    find_includes(source, headers)
    code = "\n".join(COMMENT_OR_STRING.sub("", read(path)) for path in (source, *headers))
    return set(NAME.findall(PROTOTYPE.sub("", code)))


def find_definers() -> dict[str, list[Path]]:
    """Return the source files that define each st_ name."""
    definers: dict[str, list[Path]] = {}
    for source in sorted(path for group in GROUPS for path in group.rglob("*.c") if not REPLACED.search(path.as_posix())):
        code = COMMENT_OR_STRING.sub("", read(source))
        for name in DEFINITION.findall(code) + (KERNEL_TABLE.findall(code) if '.inc"' in read(source) else []):
            definers.setdefault(name, []).append(source)
    return definers


def link_closure(roots: tuple[str, ...], definers: dict[str, list[Path]], known: list[Path]) -> list[Path]:
    """Return the files that the headers `roots` need besides the known ones. Exit with the chain of calls if one must not be bundled."""
    public = "".join(read(ROOT / f"include/spiraltorch/{name}.h") for name in roots)
    pending = [(name, name) for name in (*PUBLIC_FUNCTION.findall(public), *MORE_ROOTS)]
    sources: set[Path] = set()
    for name, chain in pending:
        for source in set(definers.get(name, ())).difference(known, sources):
            if FORBIDDEN.search(source.relative_to(ROOT).as_posix()):
                raise SystemExit(f"the bundle must not link {source.name}: {chain}; call it through st_extensions (cpu_context.h)")
            sources.add(source)
            pending += [(used, f"{chain} in {source.name} > {used}") for used in sorted(used_names(source))]
    return sorted(sources)


def standalone(source: Path) -> str:
    """Return a source file's text with what replaces its compiler flags."""
    text = read(source)
    isa = source.stem.rpartition("_")[2]
    first = ("#define ST_BUNDLE_VECTORIZES\n" if VECTORIZED.search(source.as_posix()) else "") + '#include "bundle.h"\n'
    if any(fnmatchcase(bundled_path(source), pattern) for pattern in KERNEL_PATTERNS):
        first = f"#define ST_BUNDLE_KERNEL\n{first}"
    if isa not in TARGETS:
        return first + text
    start = f'{first}#if ST_BUNDLE_HAS_{isa.upper()}\n#define ST_TARGET "{TARGETS[isa]}"\n#define ST_TARGET_{isa.upper()}\n'
    return f'{start}#include "target_begin.h"\n{text}#include "target_end.h"\n#endif\n'


def mark_missing(header: str, defined: set[str]) -> str:
    """Return a header's text with ST_NOT_IN_BUNDLE before each public function that is not defined."""
    marked = PUBLIC_FUNCTION.sub(lambda found: found[0] if found[1] in defined else f"ST_NOT_IN_BUNDLE {found[0]}", header)
    return header if marked == header else marked.replace('#include "', '#include "not_in_bundle.h"\n#include "', 1)


def write(path: Path, text: str) -> None:
    """Write a file with Unix line ends, and make its folder."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode())


def bundled_path(path: Path) -> str:
    """Return where a file goes. The groups of modules share one folder, so that one include path serves them."""
    parts = path.relative_to(ROOT).parts
    return "/".join(parts if parts[0] == "include" else ("src", *parts[2:]))


def object_list(sources: list[Path]) -> str:
    """Return the object files of sources, as the value of a variable in a Makefile."""
    return " \\\n    ".join(bundled_path(source.with_suffix(".o")) for source in sources)


def write_bundle(folder: Path) -> None:
    """Write the bundle into a folder."""
    definers = find_definers()
    required = link_closure(ROOTS, definers, [])
    optional = link_closure(OPTIONAL_ROOTS, definers, required)
    sources = required + optional
    headers: set[Path] = set()
    for source in sources:
        find_includes(source, headers)
        write(folder / bundled_path(source), standalone(source))
    defined = {name for source in sources for name in DEFINITION.findall(COMMENT_OR_STRING.sub("", read(source)))}
    for header in headers:
        write(folder / bundled_path(header), mark_missing(read(header), defined))
    version = re.findall(r"project\(spiraltorch VERSION (\S+)", read(ROOT / "CMakeLists.txt"))[0]
    for template in TEMPLATES.iterdir():
        name = template.name.removesuffix(".in")
        text = read(template).replace("@VERSION@", version).replace("@KERNEL_PATTERNS@", " | ".join(KERNEL_PATTERNS))
        text = text.replace("@OBJECTS@", object_list(required)).replace("@OPTIONAL_OBJECTS@", object_list(optional))
        write(folder / TEMPLATE_FOLDERS.get(name, "src") / name, text)
    includes = "".join(f'#include "{name}.h"\n' for name in sorted((*ROOTS, *OPTIONAL_ROOTS, "context", "rank")))
    write(folder / "include/spiraltorch/spiraltorch.h", f"/* spiraltorch.h - the bundle's public headers in one. */\n{includes}")
    shutil.copy(ROOT / "LICENSE", folder)


def main() -> None:
    """Run the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="a new folder, or an earlier bundle, which is replaced")
    folder = parser.parse_args().folder
    if (folder / "src/bundle.h").exists():
        for name in ("src", "include"):
            shutil.rmtree(folder / name)
    elif folder.exists() and any(folder.iterdir()):
        parser.error(f"{folder} is not empty, and is not a bundle; name a new folder")
    write_bundle(folder)


if __name__ == "__main__":
    main()
