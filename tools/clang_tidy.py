# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs clang-tidy for tools/lint.py on any C source, header or template, and remembers the clean results.

A source has the release build's flags. One that this build does not compile gets those of its platform. A header or template is checked as
part of a source that includes it, and findings in the other included files are left to their own checks.
"""
from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

CLANG, CLANG_TIDY = "clang-22", "clang-tidy-22"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch"
HEADER_SUFFIXES = (".h", ".inc")
ONLY_FOR_GCC = re.compile(r"-(W.*|fvect-cost-model=.*|fschedule-insns2|-param=.*|fno-(tree-pre|unsafe-math-optimizations|gcse.*"
                          r"|rerun-cse-after-loop|predictive-commoning|split-(paths|loops)|tree-loop-distribution|loop-.*"
                          r"|ipa-(cp-clone|icf)|code-hoisting|thread-jumps|schedule-insns2))")
TEST_OF_INSTRUCTION_SET = re.compile(r"^#(el)?if.*\b__(AVX|SSE|F16C|FMA|ARM|aarch64|wasm)", re.MULTILINE)
INCLUDE_FOLDERS = ("include", "src/core", "src/backends", "src/runtime", "src/algorithms", "src/ml", "cli", "mpi", "mpi/include",
                   "tests/support", "tests/property", "tests/package/hosts/program")


@dataclasses.dataclass(frozen=True)
class Platform:
    """The flags of the files that match `paths`. They need the system's `headers`, which `provider` installs."""

    paths: str
    flags: tuple[str, ...]
    headers: Path
    provider: str


def cross_platform(paths: str, flags: str, *folders: str) -> Platform:
    headers = CACHE / "zig/ziglang/lib/libc/include"
    return Platform(paths, ("-nostdlibinc", *flags.split(), *(f"-idirafter{headers / name}" for name in folders)), headers,
                    "zig (sh tools/get_zig.sh)")


def library_platform(paths: str, header: str, provider: str, *flags: str) -> Platform:
    return Platform(paths, (f"-isystem{os.path.dirname(header)}", *flags), Path(header), provider)


WASI = "--target=wasm32-wasi -msimd128 -matomics -D_WASI_EMULATED_SIGNAL"
PLATFORMS = (
    cross_platform(r"_neon(_dot)?\.", "--target=aarch64-linux-gnu -D__GLIBC_MINOR__=17",
                   "aarch64-linux-gnu", "generic-glibc", "aarch64-linux-any", "any-linux-any"),
    cross_platform(r"^tests/wasm/", f"{WASI} -D_GNU_SOURCE -Itests/wasm/include", "wasm-wasi-musl", "generic-musl"),
    cross_platform(r"^web/|_wasm\.", f"{WASI} -DST_BROWSER -include web/src/posix_stubs.h", "wasm-wasi-musl", "generic-musl"),
    cross_platform(r"^tests/windows/", "--target=x86_64-windows-gnu", "any-windows-any"),
    cross_platform(r"/windows/", "--target=x86_64-windows-gnu -D_GNU_SOURCE= -D_FILE_OFFSET_BITS=64 -include src/core/windows/posix.h",
                   "any-windows-any"),
    library_platform(r"^bindings/r/", "/usr/share/R/include/R.h", "R (Debian: r-base-core)", "-std=gnu17"),  # R 4.2 has no C23
    library_platform(r"^(tests/)?mpi/|^examples/(spread_latencies|three_stage_topk)",
                     f"/usr/include/{os.uname().machine}-linux-gnu/mpich/mpi.h", "MPICH (Debian: libmpich-dev)"),
    library_platform(r"^bench/fft/", "/usr/include/fftw3.h", "FFTW (Debian: libfftw3-dev)"),
)


@dataclasses.dataclass(frozen=True)
class Unit:
    """A file to compile, and its flags. Paths are relative to the repository."""

    source: str
    flags: tuple[str, ...]


def platform_of(name: str) -> Platform | None:
    return next((platform for platform in PLATFORMS if re.search(platform.paths, name)), None)


class Project:
    """The C files among `files`, below `root`, with the compile commands of the CMake folder `build`."""

    def __init__(self, root: Path, build: Path, files: Sequence[str]) -> None:
        self.root, self.build = root, build
        self.files = [name for name in files if name.endswith((".c", *HEADER_SUFFIXES))]
        self.header_names = " ".join(name for name in self.files if name.endswith(HEADER_SUFFIXES))
        self.hash_of = functools.cache(lambda name: hashlib.sha256((root / name).read_bytes()).hexdigest())
        self.included_by = functools.cache(self.list_includes)

    @functools.cached_property
    def compiled(self) -> dict[str, tuple[str, ...]]:
        """The build's flags for each source, without those that only GCC knows."""
        flags = {}
        for entry in json.loads((self.build / "compile_commands.json").read_text(encoding="utf-8")):
            words = shlex.split(entry["command"])
            kept = (word for word in words[1:words.index("-o")] if not ONLY_FOR_GCC.fullmatch(word))
            flags[os.path.relpath(entry["file"], self.root)] = tuple(word.replace(f"{self.root}/", "") for word in kept)
        return flags

    @functools.cached_property
    def includers(self) -> dict[str, list[str]]:
        """By a file's last component, the files whose text names it. Only the compiler can tell whether they do include it."""
        found = collections.defaultdict(list)
        for name in self.files:
            for included in set(re.findall(r'["</]([\w.]+\.(?:h|inc|c))[">]', (self.root / name).read_text(encoding="utf-8"))):
                found[included].append(name)
        return found

    def missing_tool(self, name: str) -> str:
        """What has to be installed or configured to check this file, or ""."""
        platform = platform_of(name)
        if not shutil.which(CLANG_TIDY):
            return CLANG_TIDY
        if not (self.build / "compile_commands.json").is_file():
            return "a configured build (cmake --preset release)"
        if name.startswith("bindings/python/") and not any(source.startswith("bindings/python/") for source in self.compiled):
            return "a build with -DST_BUILD_PYTHON=ON"
        return platform.provider if platform and not platform.headers.exists() else ""

    def unit_of(self, source: str, platform: Platform | None) -> Unit:
        if platform is None and source in self.compiled:
            return Unit(source, self.compiled[source])
        folders = (*INCLUDE_FOLDERS, os.path.relpath(self.build / "generated", self.root))
        return Unit(source, ("-std=gnu23", *(platform.flags if platform else ()), *(f"-I{folder}" for folder in folders), "-xc"))

    def cache_file(self, *inputs: str) -> Path:
        return CACHE / "clang-tidy" / hashlib.sha256(" ".join(inputs).encode()).hexdigest()

    def list_includes(self, unit: Unit) -> list[str]:
        """The source and all files that it includes, as the compiler spells them; [] if the preprocessor fails."""
        # An earlier list still holds if none of its files has changed, and no new header can hide one of them.
        earlier = self.cache_file("includes", unit.source, *unit.flags, self.header_names)
        with contextlib.suppress(OSError):
            hashes = json.loads(earlier.read_text(encoding="utf-8") or "{}")
            if hashes and all(self.hash_of(name) == known for name, known in hashes.items()):
                return list(hashes)
        listed = subprocess.run([CLANG, *unit.flags, "-w", "-M", unit.source], cwd=self.root, capture_output=True, text=True, check=False)
        if listed.returncode != 0:
            return []
        names = list(dict.fromkeys(shlex.split(listed.stdout.replace("\\\n", " "))[1:]))
        earlier.parent.mkdir(parents=True, exist_ok=True)
        partial = earlier.with_suffix(f".{os.getpid()}.{id(names)}")
        partial.write_text(json.dumps({name: self.hash_of(name) for name in names}), encoding="utf-8")
        partial.replace(earlier)
        return names

    def possible_sources(self, header: str) -> Iterator[str]:
        """The sources that may include a header, the nearest first."""
        level, seen = [header], {header}
        while level:
            level = sorted({name for each in level for name in self.includers[os.path.basename(each)]} - seen,
                           key=lambda name: (-len(os.path.commonprefix([name, header])), name))
            seen.update(level)
            yield from (name for name in level if name.endswith(".c"))

    def units_for(self, name: str) -> list[Unit]:
        """What to compile to check a file. A header that no source includes is compiled by itself."""
        units: dict[tuple[str, ...], Unit] = {}  # by their instruction sets
        if name.endswith(HEADER_SUFFIXES):
            tests_instruction_set = TEST_OF_INSTRUCTION_SET.search((self.root / name).read_text(encoding="utf-8"))
            for source in self.possible_sources(name):
                unit = self.unit_of(source, platform_of(name) or platform_of(source))
                instruction_set = tuple(flag for flag in unit.flags if flag.startswith(("-m", "--target")))
                if instruction_set in units or (units and self.missing_tool(source)):
                    continue
                if name in map(os.path.normpath, self.included_by(unit)):
                    units[instruction_set] = unit
                    if not tests_instruction_set:
                        break
        return list(units.values()) or [self.unit_of(name, platform_of(name))]

    def check(self, unit: Unit, names: Sequence[str]) -> str:
        """The findings in those files of a unit; "" if there are none."""
        included = self.included_by(unit)
        spellings = sorted({*names, *(name for name in included if os.path.normpath(name) in names)})  # such as a/../b/c.h
        command = [CLANG_TIDY, "--quiet", "--header-filter=.*", f"--line-filter={json.dumps([{'name': name} for name in spellings])}"]
        if any(name != unit.source and ") {" in (self.root / name).read_text(encoding="utf-8") for name in names):
            # Otherwise the analyzer enters an included function only from a call in the source.
            command += ["--extra-arg=-Xclang", "--extra-arg=-analyzer-opt-analyze-headers"]
        command += [unit.source, "--", *unit.flags, "-w"]

        settings = [str(folder / ".clang-tidy") for folder in (self.root / unit.source).parents if (folder / ".clang-tidy").is_file()]
        stamp = self.cache_file(*command, *map(self.hash_of, [shutil.which(CLANG_TIDY) or CLANG_TIDY, *settings, *included]))
        if included and stamp.exists():
            return ""
        done = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            return (done.stdout + done.stderr).strip() or f"{unit.source}: {CLANG_TIDY} failed without output"
        if included:
            stamp.touch()
        return ""
