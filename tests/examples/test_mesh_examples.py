# SPDX-License-Identifier: AGPL-3.0-or-later
"""train_mesh and mesh_agent. ST_BUILD names the build."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from project_paths import BUILD

IN_PYTHON = """
import numpy, sys, spiraltorch.mesh
number = numpy.array([10.0])
with spiraltorch.mesh.Agent({"named": number}, 1, "tcp://127.0.0.1:*", key=False) as agent:
    print(agent.address, flush=True)
    while sum(each.exchanges > 0 for each in agent.neighbours) < 2:
        agent.step()
    agent.settle(1e-8)
print(f"{number[0]:.6f}")
"""


def built(name):
    if not (BUILD / "examples" / name).exists():
        pytest.skip("this build does not have it")
    return BUILD / "examples" / name


@pytest.mark.long
def test_a_mesh_trains_as_well_as_one_place(tmp_path):
    if not Path("/usr/share/datasets/fashion-mnist").is_dir():
        pytest.skip("Debian's dataset-fashion-mnist is not installed")
    said = subprocess.run([built("train_mesh"), tmp_path / "a.png"], capture_output=True, text=True, timeout=900, check=True).stdout
    central, mixed, by_class, away, after, never = map(float, re.findall(r"([0-9.]+) %", said))
    assert central > 80 and min(mixed, away) >= central - 0.5 and by_class >= central - 2 and after >= never - 1.5
    assert max(map(float, re.findall(r"more than ([0-9.]+)", said))) <= 10 and (tmp_path / "a.png").read_bytes()[1:4] == b"PNG"


def test_agents_of_c_and_of_python_come_to_one_mean():
    pytest.importorskip("zmq")
    program, options = built("mesh_agent"), {"stdout": subprocess.PIPE, "text": True}
    if not (BUILD / "python/spiraltorch").exists():
        pytest.skip("this build has no Python package")
    processes = [subprocess.Popen([sys.executable, "-c", IN_PYTHON], env=dict(os.environ, PYTHONPATH=str(BUILD / "python")), **options)]
    try:
        address = processes[0].stdout.readline().strip()
        for some in (("2", "20", "tcp://127.0.0.1:*"), ("3", "60", "-")):
            processes.append(subprocess.Popen([program, *some, address], **options))
        assert [each.communicate(timeout=900)[0] for each in processes] == ["30.000000\n"] * 3
    finally:
        for each in processes:
            each.kill()
