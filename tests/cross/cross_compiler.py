# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks sources for another system with -fsyntax-only, using the files and flags of the build that makes its wheel.

CMake is configured with cmake/zig.cmake, and its compile_commands.json lists both. Nothing is linked, because zig would
first spend minutes building the target's C library. `zig cc -fsyntax-only` does that too, so we ask zig how it would
call Clang's front end (-###) and call that directly.
"""
from __future__ import annotations

import hashlib
import json
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path

import compiler_cache
from project_paths import ROOT

FILES_PER_PROCESS = 40
HEADER_FOLDERS = ("bindings/python", "build/wgpu", "cli", "include", "src")

# CMake identifies a compiler by linking a program, and falls back to an object file if that fails.
ZIG_WITHOUT_LINKER = """#!/bin/sh
case " $* " in *" -c "*) ;; " cc "*) exit 1 ;; esac
exec {zig} "$@"
"""


def without_options(arguments: list[str], options: set[str]) -> list[str]:
    """Removes each of the options and the value that follows it."""
    return [word for before, word in pairwise(["", *arguments]) if word not in options and before not in options]


def digest_of_headers(folder: Path) -> str:
    """Hashes the paths too, because a header that was moved may no longer be found."""
    digest = hashlib.sha256()
    for path in sorted([*folder.rglob("*.h"), *folder.rglob("*.inc")]):
        digest.update(f"{path.relative_to(folder)}\0".encode() + path.read_bytes() + b"\0")
    return digest.hexdigest()


class CrossCompiler:
    """A configured build for a zig target such as x86_64-windows-gnu. `flags` maps each source to its compile command."""

    def __init__(self, zig: Path, target: str, folder: Path) -> None:
        self.target, self.folder = target, folder
        self.environment = {**os.environ, "ZIG_GLOBAL_CACHE_DIR": str(folder), "ZIG_LOCAL_CACHE_DIR": str(folder),
                            "PKG_CONFIG_LIBDIR": str(folder)}
        wrapper = folder / "zig"
        wrapper.write_text(ZIG_WITHOUT_LINKER.format(zig=shlex.quote(str(zig))), encoding="utf-8")
        wrapper.chmod(0o755)
        self.provide_jansson()
        done = self.run(["cmake", "-G", "Ninja", "-S", str(ROOT), "-B", "build",
                         f"-DCMAKE_TOOLCHAIN_FILE={ROOT}/cmake/zig.cmake", f"-DST_ZIG={wrapper}", f"-DST_ZIG_TARGET={target}",
                         "-DCMAKE_TRY_COMPILE_TARGET_TYPE=STATIC_LIBRARY", "-DCMAKE_BUILD_TYPE=Release",
                         "-DST_WARNINGS_AS_ERRORS=ON", "-DST_BUILD_SHARED=OFF", "-DST_BUILD_TESTS=OFF", *self.python_options()])
        assert done.returncode == 0, done.stdout + done.stderr
        self.flags: dict[Path, tuple[str, ...]] = {}
        for entry in json.loads((folder / "build/compile_commands.json").read_text(encoding="utf-8")):
            source = Path(entry["file"])
            if not source.is_relative_to(folder):  # generated sources are portable, and some are only written by the build
                self.flags[source] = tuple(without_options(shlex.split(entry["command"]), {"-o", "-c"}))

    def run(self, command: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=self.folder, env=self.environment, capture_output=True, text=True, check=False)

    def provide_jansson(self) -> None:
        """Wheels include jansson. Its headers are the same for every target, so the host's are used if it has them."""
        headers = list(Path("/usr/include").glob("jansson*.h"))
        if headers:
            include = self.folder / "jansson"
            include.mkdir()
            for header in headers:
                shutil.copy(header, include)
            package = f'Name: jansson\nDescription: headers only\nVersion: 2.14\nCflags: -I"{include}"\n'
            (self.folder / "jansson.pc").write_text(package, encoding="utf-8")

    def python_options(self) -> list[str]:
        """Prepares Python's headers as tools/build_wheels.sh does. Without them, the extension is left out."""
        headers = Path(sysconfig.get_path("include"))
        if not (headers / "Python.h").is_file():
            return []
        include = shutil.copytree(headers, self.folder / "python")
        multiarch = headers.parent / (sysconfig.get_config_var("MULTIARCH") or "") / headers.name / "pyconfig.h"
        if "windows" in self.target:
            shutil.copy(next((ROOT / "src").rglob("windows/python/pyconfig.h")), include)
        elif multiarch.is_file():
            shutil.copy(multiarch, include)
        return ["-DST_BUILD_PYTHON=ON", f"-DPython_EXECUTABLE={sys.executable}", f"-DPython_INCLUDE_DIR={include}"]

    def front_end(self, flags: tuple[str, ...]) -> list[str]:
        """Returns the command, without an input file, that checks a source compiled with these flags."""
        probe = self.folder / "probe.c"
        probe.touch()
        printed = self.run([*flags, "-###", "-c", str(probe)]).stderr
        commands = [shlex.split(line) for line in printed.splitlines() if '"-cc1"' in line]
        assert len(commands) == 1, printed
        words = without_options(commands[0], {"-o", "-dependency-file", "-MT", "-main-file-name"})
        words[words.index("-emit-obj")] = "-fsyntax-only"
        return [word for word in words if Path(word).name != probe.name]

    def with_precompiled_header(self, front_end: list[str], output: Path) -> list[str]:
        """On Windows, -include puts a large header before every source. Parsing it once saves half of the time."""
        if "-include" not in front_end:
            return front_end
        header = front_end[front_end.index("-include") + 1]
        rest = without_options(front_end, {"-include"})
        done = self.run(["-emit-pch" if word == "-fsyntax-only" else word for word in rest] + [header, "-o", str(output)])
        assert done.returncode == 0, done.stderr
        return [*rest, "-include-pch", str(output)]

    def unchecked(self, sources: Iterable[Path]) -> dict[Path, Path]:
        """Maps the sources that have not yet passed with these flags, headers and zig to the cache entries that would record it."""
        shared = [digest_of_headers(folder) for folder in (self.folder, *(ROOT / name for name in HEADER_FOLDERS))]
        shared += [hashlib.sha256(path.read_bytes()).hexdigest() for path in (ROOT / "tools/wheels.txt", Path(__file__))]
        entries = {}
        for source in sources:
            command = shlex.join([*self.flags[source], str(source)]).replace(str(self.folder), "").replace(str(ROOT), "")
            entries[source] = compiler_cache.entry("zig", self.target, shared, command, source.read_bytes())
        return {source: entry for source, entry in entries.items() if not entry.exists()}

    def diagnostics(self, sources: Iterable[Path], like: Path | None = None) -> str:
        """Returns the errors and warnings, or "". Each source has its own flags, or those of the source `like`."""
        groups = defaultdict(list)
        for source in sources:
            groups[self.flags[like or source]].append(str(source))
        commands = []
        for flags, files in groups.items():
            front_end = self.with_precompiled_header(self.front_end(flags), self.folder / f"{len(commands)}.pch")
            commands += [front_end + files[i:i + FILES_PER_PROCESS] for i in range(0, len(files), FILES_PER_PROCESS)]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            return "".join(done.stderr or f"Clang exited with status {done.returncode}\n"
                           for done in pool.map(self.run, commands) if done.stderr or done.returncode != 0)
