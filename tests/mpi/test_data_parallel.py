# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.distributed and DistributedDataParallel on two processes, which communicate over the loopback interface."""
import importlib.util
import json
import os
import re
import sys
from pathlib import Path

import pytest
from doc_examples import python_blocks
from project_paths import ROOT
from test_mpi import LAUNCHER, launch, local, python_environment, start

CHECKS = Path(__file__).with_name("data_parallel_checks.py")
PRELUDE = "import datetime, os, sys, time, torch\nimport torch.distributed as dist\n"
pytestmark = pytest.mark.skipif(not LAUNCHER, reason="CMake found no mpiexec (Debian: mpich)")


@pytest.fixture
def environment(tmp_path):
    """The wheel of mpi4py asks for MPICH's library by a name that Debian does not use."""
    if importlib.util.find_spec("mpi4py") is None:
        pytest.skip("mpi4py is not installed")
    if "-launcher" not in local(LAUNCHER):
        pytest.skip("CMake found an MPI other than MPICH")
    (tmp_path / "libmpi.so.12").symlink_to(next(Path("/usr/lib").glob("*/libmpich.so.12")))
    return {**python_environment(), "LD_LIBRARY_PATH": str(tmp_path)}


def as_torch(tmp_path, text):
    (tmp_path / "script.py").write_text(text, encoding="utf-8")
    return [sys.executable, "-m", "spiraltorch", str(tmp_path / "script.py")]


@pytest.mark.parametrize("mode", [[], ["-m", "spiraltorch"]], ids=["default", "as_torch"])
def test_collectives_and_training(mode, environment):
    names = re.findall(r"^def (check_\w+)", CHECKS.read_text(encoding="utf-8"), re.M)
    assert sorted(launch(2, [sys.executable, *mode, str(CHECKS)], **environment).split()) == sorted(names * 2)


@pytest.mark.parametrize("ranks", [2, 3])
def test_all_ranks_get_the_same_bits(ranks, environment):
    assert launch(ranks, [sys.executable, str(CHECKS.with_name("reduction_checks.py"))], **environment).split() == ["passed"] * ranks


def test_the_same_backward_passes_average_as_in_pytorch(environment, tmp_path):
    if importlib.util.find_spec("torch") is None:
        pytest.skip("PyTorch is not installed")
    gradients = {}
    for library, options in {"torch": [], "spiraltorch": ["-m", "spiraltorch"]}.items():
        folder = tmp_path / library
        folder.mkdir()
        launch(2, [sys.executable, *options, str(CHECKS.with_name("pass_sequences.py")), str(folder)], GLOO_SOCKET_IFNAME="lo",
               **environment)
        gradients[library] = [json.loads((folder / f"{rank}.json").read_text(encoding="utf-8")) for rank in range(2)]
    assert gradients["spiraltorch"] == gradients["torch"] and gradients["torch"][0]["FNao"] == [[33.5, 3]]


def test_the_example_of_the_manual(environment, tmp_path):
    example, = python_blocks(ROOT / "docs/ml/pytorch-compatibility.md", "Data-parallel training")
    assert launch(2, as_torch(tmp_path, example.text), **environment) == "weight 3.00, bias 1.00\n"


ON_A_GPU = PRELUDE + """
dist.init_process_group("nccl")
rank = int(os.environ["LOCAL_RANK"])
torch.cuda.set_device(rank)
torch.manual_seed(0)
alone, x = torch.nn.Linear(3, 2), torch.randn(8, 3)
torch.manual_seed(rank)
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(3, 2).to(f"cuda:{rank}"), device_ids=[rank])
for each, batch in [(alone, x), (model, x[rank::2])]:
    optimizer = torch.optim.SGD(each.parameters(), lr=0.1)
    for _ in range(3):
        optimizer.zero_grad()
        each(batch).square().mean().backward()
        optimizer.step()
assert model.module.weight.grad.is_cuda and torch.allclose(model.module.weight.cpu(), alone.weight, atol=1e-5)
"""


def test_ranks_share_a_gpu(environment, tmp_path):
    device = os.environ.get("ST_TEST_DEVICE") or pytest.skip("ST_TEST_DEVICE names no GPU")
    *python, script = as_torch(tmp_path, ON_A_GPU)
    launch(2, [*python, "--cuda", device, script], **environment)


@pytest.mark.parametrize("leaving", ["1 / 0", "sys.exit(0)", "dist.destroy_process_group()"])
def test_a_rank_that_leaves_does_not_hang_the_others(leaving, environment, tmp_path):
    script = PRELUDE + f"dist.init_process_group()\n{leaving} if dist.get_rank() else dist.barrier()"
    done = start(2, as_torch(tmp_path, script), **environment)
    assert done.returncode != 0 and "barrier: rank 1 has exited" in done.stderr


def test_unequal_numbers_of_batches_are_explained(environment, tmp_path):
    script = PRELUDE + ("dist.init_process_group()\nmodel = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1, 1))\n"
                        "for _ in range(2 - dist.get_rank()):\n    model(torch.ones(1)).sum().backward()")
    done = start(2, as_torch(tmp_path, script), **environment)
    assert done.returncode != 0 and re.search("average the gradients: .*rank 1 has exited.*same number of backward passes", done.stderr)


def test_a_failure_before_initialization_ends_the_job(environment, tmp_path):
    done = start(2, as_torch(tmp_path, PRELUDE + "assert os.environ['RANK'] == '0'\ndist.init_process_group()"), **environment)
    assert done.returncode != 0


def test_a_timeout_ends_the_job(environment, tmp_path):
    script = PRELUDE + ("dist.init_process_group(timeout=datetime.timedelta(seconds=0.1))\n"
                        "try:\n    time.sleep(3600) if dist.get_rank() else dist.barrier()\n"
                        f"except RuntimeError as error:\n    with open({str(tmp_path / 'error')!r}, 'w') as file:\n"
                        "        file.write(str(error))")  # an abort can discard the job's output
    assert start(2, as_torch(tmp_path, script), **environment).returncode != 0
    assert "within the timeout of 0.1 s" in (tmp_path / "error").read_text(encoding="utf-8")


def test_the_variables_of_torchrun(tmp_path):
    script = PRELUDE + ("names = 'RANK', 'LOCAL_RANK', 'WORLD_SIZE', 'LOCAL_WORLD_SIZE'\n"
                        "os.write(1, (','.join(os.environ[name] for name in names) + '\\n').encode())")
    assert sorted(launch(2, as_torch(tmp_path, script), **python_environment()).split()) == ["0,0,2,2", "1,1,2,2"]


def test_several_processes_need_mpi4py():
    script = "import sys, spiraltorch\nsys.modules['mpi4py'] = None\nspiraltorch.distributed.init_process_group()"
    done = start(2, [sys.executable, "-c", script], **python_environment())
    assert done.returncode != 0 and "world_size: 2; several processes need mpi4py" in done.stderr


def test_a_world_size_that_mpi_does_not_have(environment, tmp_path):
    done = start(1, as_torch(tmp_path, PRELUDE + "dist.init_process_group(world_size=4)"), **environment)
    assert done.returncode != 0 and "world_size: 4, but the MPI job has a size of 1" in done.stderr
