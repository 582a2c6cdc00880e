# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks sources with -fsyntax-only by another GCC for this machine, using the files and flags that CMake chooses for it."""
from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import compiler_cache
from cross_compiler import FILES_PER_PROCESS, HEADER_FOLDERS, digest_of_headers, without_options
from project_paths import ROOT

OLDEST_GCC = "gcc-12"  # the oldest that is supported; tools/install_deps.sh installs it


class HostCompiler:
    """A configured build of the library, the CLI and the Python extension. `flags` maps each source to its compile command."""

    def __init__(self, compiler: Path | str, folder: Path, *options: str) -> None:
        self.folder = folder
        has_python = (Path(sysconfig.get_path("include")) / "Python.h").is_file()
        done = self.run(["cmake", "-G", "Ninja", "-S", str(ROOT), "-B", ".", f"-DCMAKE_C_COMPILER={compiler}", "-DST_BUILD_TESTS=OFF",
                         "-DST_MPI=OFF", f"-DST_BUILD_PYTHON={has_python}", f"-DPython_EXECUTABLE={sys.executable}", *options])
        assert done.returncode == 0, done.stdout + done.stderr
        self.version = self.run([str(compiler), "--version"]).stdout
        entries = json.loads((folder / "compile_commands.json").read_text(encoding="utf-8"))
        self.flags = {Path(entry["file"]): tuple(without_options(shlex.split(entry["command"]), {"-o", "-c"}))
                      for entry in entries if not Path(entry["file"]).is_relative_to(folder)}

    def run(self, command: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)

    def diagnostics(self, sources: Iterable[Path], like: Path | None = None) -> str:
        """Returns the errors, or "". Each source has its own flags, or those of the source `like`."""
        groups = defaultdict(list)
        for source in sources:
            groups[self.flags[like or source]].append(str(source))
        # An unknown builtin is only an undeclared function to an old GCC. Without -O and -g, parsing takes less time.
        commands = [[*flags, "-fsyntax-only", "-O0", "-g0", "-Werror=implicit-function-declaration", *files[i:i + FILES_PER_PROCESS]]
                    for flags, files in groups.items() for i in range(0, len(files), FILES_PER_PROCESS)]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            return "".join(done.stderr or f"GCC exited with status {done.returncode}\n"
                           for done in pool.map(self.run, commands) if done.returncode != 0)

    def check(self, sources: Iterable[Path]) -> str:
        """Returns the errors of those sources that have not yet passed with this compiler and these flags and headers."""
        shared = [self.version, Path(__file__).read_bytes(), *(digest_of_headers(ROOT / name) for name in HEADER_FOLDERS)]
        entries = {}
        for source in sources:
            command = shlex.join([*self.flags[source], str(source)]).replace(str(self.folder), "").replace(str(ROOT), "")
            entries[source] = compiler_cache.entry("gcc", shared, command, source.read_bytes())
        unchecked = [source for source, entry in entries.items() if not entry.exists()]
        errors = self.diagnostics(unchecked)
        if not errors:
            for source in unchecked:
                compiler_cache.store(entries[source], "passed")
        return errors
