# SPDX-License-Identifier: AGPL-3.0-or-later
"""bench/simd128: the workloads give NumPy's results, a wrong result stops the run, and the logs of QEMU and LLVM are read correctly."""
import dataclasses
import shutil
import sys

import pytest
from project_paths import BUILD, ROOT

sys.path.insert(0, str(ROOT / "bench"))
from simd128 import builds, cycles, measurements
from simd128.workloads import FULL, SMALL, recorded_hashes

LIBRARY = BUILD / "libspiraltorch.so"
NOP = bytes.fromhex("1f2003d5")


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    if not LIBRARY.exists() or not shutil.which("cc"):
        pytest.skip("needs the shared library and a C compiler")
    return builds.build_program(tmp_path_factory.mktemp("simd128"))


@pytest.mark.parametrize("name", SMALL)
def test_kernels_with_and_without_avx2_or_neon_give_the_recorded_results(program, name):
    results = measurements.run_natively(program, SMALL[name], 1, [f":{LIBRARY}", f"avx512,avx2,neon:{LIBRARY}"])
    assert [(result.value_hash, result.index_hash) for result in results] == [recorded_hashes()[SMALL[name].arguments]] * 2
    assert results[1].instruction_set in {"portable", "sse42"}


def test_the_recorded_hashes_are_those_of_numpy():
    pytest.importorskip("numpy")
    from simd128 import reference
    assert set(recorded_hashes()) == {workload.arguments for workload in [*FULL.values(), *SMALL.values()]}
    for workload in SMALL.values():
        assert reference.expected_hashes(workload) == recorded_hashes()[workload.arguments], workload.name


@pytest.mark.parametrize("changes, accepted", [
    ({}, True), ({"value_hash": "0"}, False), ({"index_hash": "0"}, False),
    ({"method": "VQSort", "index_hash": "0"}, True), ({"method": "VQSort", "value_hash": "0"}, False)])
def test_only_highway_may_have_other_indices(changes, accepted):
    workload = SMALL["sort_4096"]
    (right,) = measurements.parse_results("\t".join(["0", "CPU (R) (neon)", "", "8", *recorded_hashes()[workload.arguments], "5\n"]))
    assert (right.instruction_set, right.elements, right.nanoseconds) == ("neon", 8, 5)
    results = [right, dataclasses.replace(right, **changes)]
    if accepted:
        measurements.verify(workload, results)
    else:
        with pytest.raises(SystemExit, match="sort_4096: wrong result"):
            measurements.verify(workload, results)


def test_blocks_are_summed_by_region_and_function():
    log = f"1 setup {NOP.hex()}\n20 scan {NOP.hex() * 2}\n50 scan {NOP.hex() * 3}\n3 sort {NOP.hex() * 3}\nend\n7 other {NOP.hex()}\nend\n"
    first, second = measurements.parse_regions(log)
    result = measurements.Result(0, "", "", 10, "", "", 1, first)
    assert result.executed == 200 and result.hottest_functions(2) == [("scan", 19), ("sort", 0.9)]
    assert [block.executed for block in cycles.hot_blocks(first)] == [150, 40, 9]
    assert second == [measurements.Block(7, "other", NOP)]


@pytest.mark.parametrize("branch, loops", [("b.ne #-8", True), ("tbnz w0, #3, #-8", True), ("b.ne #-80", False), ("b.ne #8", False),
                                           ("bl #-8", False), ("ldr x0, [x1], #-8", False)])
def test_a_loop_branches_to_its_own_start(branch, loops):
    assert cycles.is_loop(["nop", "nop", branch]) == loops


def test_a_loop_is_charged_for_the_dependency_between_iterations():
    try:
        cycles.llvm_suffix()
    except SystemExit as missing:
        pytest.skip(str(missing))
    # fmul d0, d0, d1 has a latency of 3 cycles on this core. It is followed by b.ne to the start, or forward.
    blocks = [measurements.Block(1, "f", bytes.fromhex(f"0008611e{branch}")) for branch in ("e1ffff54", "41000054")]
    loop, straight = cycles.block_cycles(cycles.disassemble(blocks), "neoverse-n1")
    assert loop == pytest.approx(3, abs=0.1) and straight <= 1


def test_address_updates_become_additions():
    listing = ["str x1, [x9], #8", "ldp q0, q1, [x2, #-32]!", "ld1 { v0.4s }, [x3], x4", "mov v2.d[1], x5"]
    assert cycles.split_writeback(listing) == ["str x1, [x9]", "add x9, x9, #8", "ldp q0, q1, [x2, #-32]", "add x2, x2, #-32",
                                               "ld1 { v0.4s }, [x3]", "add x3, x3, x4", "mov v2.d[1], x5"]
