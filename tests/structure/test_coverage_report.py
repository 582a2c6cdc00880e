# SPDX-License-Identifier: AGPL-3.0-or-later
"""tools/report_coverage.py, on a small tree that is compiled and run: what it counts as selection code, and when it fails."""
import json
import shutil
import subprocess
import sys

import pytest
from project_paths import ROOT

SOURCES = {
    "src/backends/cpu/topk/sign.c": '#include "base/invariant.h"\nint sign(int x) {\n    ST_INVARIANT(x > -9 &&\n        x < 9);\n'
                                    "    if (x < 0) return -1;\n    return 1;\n}\n",
    "src/backends/cpu/topk/loop.inc": "int never_called(int x) { return x > 0 ? x * x : x - 7; }\n",
    "src/backends/cpu/topk/loop_avx2.c": '#include "loop.inc"\n',
    "src/core/io/main.c": "int sign(int x);\nint main(int count, char **words) { return sign(1) + (count > 1 ? sign(-1) : -1); }\n",
}


@pytest.mark.skipif(not (shutil.which("gcc") and shutil.which("gcov")), reason="needs GCC and gcov")
def test_only_the_branches_of_selection_code_decide(tmp_path):
    (tmp_path / "spiraltorch_objects.dir").mkdir()
    (tmp_path / "tools").mkdir()
    script = shutil.copy(ROOT / "tools/report_coverage.py", tmp_path / "tools")
    commands = []
    for name, text in SOURCES.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        if path.suffix == ".c":
            commands.append(["gcc", "--coverage", "-DST_CHECK_INVARIANTS", f"-I{ROOT}/src/core", "-o",
                             f"spiraltorch_objects.dir/{path.name}.o", "-c", name])
    entries = [{"directory": str(tmp_path), "command": " ".join(command)} for command in commands]
    (tmp_path / "compile_commands.json").write_text(json.dumps(entries), encoding="utf-8")
    for command in [*commands, ["gcc", "--coverage", *(command[-3] for command in commands)]]:
        subprocess.run(command, cwd=tmp_path, check=True, timeout=900)

    def report():
        done = subprocess.run([sys.executable, script, tmp_path], capture_output=True, text=True, check=False, timeout=900)
        rows = {line[:48].strip(): " ".join(line[48:].split()) for line in done.stdout.splitlines()}
        assert rows["SIMD kernels"] == "0.0 % of 1 0.0 % of 2"
        return done.returncode, rows["selection, without SIMD kernels"]

    assert report() == (1, "0.0 % of 3 0.0 % of 2")
    subprocess.run(["./a.out"], cwd=tmp_path, check=True, timeout=900)
    assert report() == (1, "100.0 % of 3 50.0 % of 2")
    subprocess.run(["./a.out", "both"], cwd=tmp_path, check=True, timeout=900)
    assert report() == (0, "100.0 % of 3 100.0 % of 2")
