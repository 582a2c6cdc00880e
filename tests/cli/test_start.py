# SPDX-License-Identifier: AGPL-3.0-or-later
"""Where no GPU can serve, none is looked for: their drivers take longer to start than most texts and arrays to rank."""
import json
import os
import shutil
import subprocess

import pytest
from cli_program import PROGRAM, SANITIZER, run


@pytest.fixture
def opened(tmp_path):
    """A library in wgpu-native's place that leaves a file when it is opened; and whether commands with these arguments open it."""
    if "wgpu: no" in run("version", check=0).out:
        pytest.skip("this build has no wgpu backend")
    mark, source, library = tmp_path / "mark", tmp_path / "mark.c", tmp_path / "mark.so"
    source.write_text(f'#include <stdio.h>\n__attribute__((constructor)) static void leave(void) {{ fclose(fopen("{mark}", "w")); }}\n')
    subprocess.run(["gcc", "-shared", "-fPIC", source, "-o", library], check=True, timeout=900)

    def asked(*arguments, devices="", verdicts="passed wgpu A GPU\n", **options):
        mark.unlink(missing_ok=True)
        # With SIMD and threads, a CPU may scan a large input faster than any GPU could receive it.
        slow_cpu = {"ST_CPU_DISABLE": "avx512,avx2,neon", "ST_NUM_THREADS": "1"}
        (tmp_path / "gpus.txt").write_text(verdicts)
        variables = {"ST_WGPU_LIBRARY": str(library), "ST_DEVICE_AUTO_PRIORITIES": devices, "SPIRALTORCH_HOME": str(tmp_path), **slow_cpu}
        run(*arguments, check=0, env=variables, **options)
        return mark.exists()
    return asked


@pytest.mark.parametrize("command", [["topk", "-k", 1], ["compact", "--lower", 1]])
def test_gpus_are_looked_for_where_they_could_serve(opened, command, tmp_path):
    text, raw, large = tmp_path / "numbers.txt", tmp_path / "numbers.raw", tmp_path / "large.raw"
    text.write_text("3\n1\n2\n")
    raw.write_bytes(b"\3\1\2")
    with open(large, "wb") as file:
        file.truncate(64 << 20)
    array = ["--dtype", "u8", "--cols", 3, raw]
    assert not opened(*command, text)
    assert not opened(*command, "--device", "cpu", *array)
    assert not opened(*command, *array)
    assert opened(*command, "--dtype", "u8", "--cols", 1 << 20, large)
    for verdicts in ("", "failed wgpu A GPU\npassed wgpu A GPU\n", "passed\n\0"):
        assert not opened(*command, "--dtype", "u8", "--cols", 1 << 20, large, verdicts=verdicts)
    assert opened(*command, *array, devices="wgpu,cpu")  # who names them means them


def test_commands_of_the_cpu_look_for_none(opened, tmp_path):
    text, raw, pairs = tmp_path / "numbers.txt", tmp_path / "numbers.raw", tmp_path / "pairs.txt"
    text.write_text("3\n1\n2\n5\n")
    raw.write_bytes(bytes(8))
    pairs.write_text("a b\nb c\nc d\nd e\n")
    assert not opened("fft", text)
    assert not opened("fft", "--device", "cpu", text, devices="wgpu,cpu")
    assert opened("fft", text, devices="wgpu,cpu")
    assert not opened("nearest", "-k", 1, "--dtype", "f32", "--cols", 1, raw, raw)
    assert not opened("embed", "--epochs", 1, "-o", tmp_path / "map", pairs)


def test_plans_for_the_cpu_load_no_driver(opened, tmp_path):
    rules = tmp_path / "rules.kdsl"
    rules.write_text("wg: 64\n")
    small, large = (["plan", "--kind", "topk", "--rows", 1, "--cols", cols, "-k", 8] for cols in (256, 1 << 30))
    assert not opened(*small, "--explain")
    assert not opened(*large, "--device", "cpu")
    assert not opened("kdsl", "eval", *small[1:], rules)
    assert opened(*large)
    assert opened("devices")


@pytest.mark.parametrize("device, is_local, loads", [("A GPU", True, True), ("A GPU", False, False), ("llvmpipe (LLVM 15)", True, False)])
def test_a_table_that_was_tuned_on_a_local_gpu_counts(opened, tmp_path, device, is_local, loads):
    entry = {"rows": 1, "cols_min": 1, "cols_max": 9, "k_max": 1, "sg": True, "mk": 1, "backend": "wgpu", "device": device}
    (tmp_path / "tuner.json").write_text(json.dumps([{**entry, "findings": is_local}]))
    large = ["plan", "--kind", "topk", "--rows", 1, "--cols", 1 << 30, "-k", 8]
    assert opened(*large, verdicts="") == loads
    assert not opened(*large, verdicts=f"failed wgpu {device}\n")


@pytest.mark.parametrize("rights", [0o755, 0o4755])
def test_a_caller_with_fewer_rights_names_no_libraries(tmp_path, rights):
    """As in a program that runs as its owner, whoever calls it."""
    if os.geteuid() != 0 or os.statvfs(tmp_path).f_flag & os.ST_NOSUID:
        pytest.skip("only root can make a setuid program, and only on a file system that allows it")
    program = tmp_path / "spiraltorch"
    shutil.copy(PROGRAM, program)
    os.chown(program, 65534, -1)
    program.chmod(rights)
    done = subprocess.run([program, "devices"], capture_output=True, text=True, timeout=900, check=False,
                          env={**os.environ, "ST_CUDA_LIBRARY": "/there/is/none.so"})
    assert "cuda:0" in done.stdout
    assert done.returncode == 0 or SANITIZER == "asan"  # its search for leaks may not look into such a program, and fails
    assert ("/there/is/none.so" in done.stdout) == (rights == 0o755)
