# SPDX-License-Identifier: AGPL-3.0-or-later
"""The CLI also links without libpng and FreeType, as in the wheels: each file that draws defines the same functions either way."""
import json
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
from project_paths import BUILD


def defined_functions(path):
    listing = subprocess.run(["nm", "--defined-only", "-g", "-P", path], capture_output=True, text=True, check=True).stdout
    return {name for name, kind, *_ in map(str.split, listing.splitlines()) if kind == "T"}


def test_the_files_that_draw_have_a_fallback_for_each_function(tmp_path):
    database = BUILD / "compile_commands.json"
    entries = json.loads(database.read_text()) if database.is_file() else []
    drawing = [entry for entry in entries if "-DST_PICTURE " in entry["command"]]
    if not drawing or shutil.which("nm") is None:
        pytest.skip("needs nm, and a build with plots")

    for entry in drawing:
        command = shlex.split(entry["command"])
        output = command.index("-o") + 1
        with_plots = Path(entry["directory"], command[output])
        command[output] = str(tmp_path / "without.o")
        subprocess.run([*command, "-UST_PICTURE", "-O0"], cwd=entry["directory"], check=True)
        assert defined_functions(command[output]) == defined_functions(with_plots) != set(), entry["file"]
