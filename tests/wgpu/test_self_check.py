# SPDX-License-Identifier: AGPL-3.0-or-later
"""The self-check at the first use of a kernel, through the Python package. Each test is a new process on faulty_driver.c."""

import os
import pathlib
import subprocess
import sys
import textwrap

import pytest
from mock_drivers import faulty, needs_mock_drivers, take_dispatches

pytestmark = needs_mock_drivers

PRELUDE = """
import warnings, numpy as np, spiraltorch as st
x = np.random.default_rng(0).normal(size=(2, 30000)).astype("f4")
def t(): return st.tensor(x[:, :600].reshape(40, 30)).to("wgpu")
def outcome(call):
    try:
        call()
    except st.Error as error:
        return str(error)
    return "no error"
"""
TOPK = "st.topk(x, 5, device='wgpu')"

# The rules that reach a selection kernel, whatever the default plan is.
RULES = {"queue_": "mk: 2", "wide_collect": "mk: 3; u2: 1", "wide_windows": "mk: 3; u2: 1", "bisection": "mk: 0", "network": "mk: 0"}


def python(code: str, variables: dict[str, str]) -> list[str]:
    command = [sys.executable, "-c", PRELUDE + textwrap.dedent(code)]
    done = subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def cached(folder: pathlib.Path) -> int:
    return len(list(folder.glob("home/self-check/*")))


def assert_raises(folder: pathlib.Path, kernel: str, call: str, named: str) -> None:
    """If a kernel's dispatches are dropped, the call must raise, and so must a later one that needs other kernels."""
    later = "st.topk(x[:, :9], 9, device='wgpu')" if "t()" in call else "t().abs()"
    variables = faulty(folder, fault="drop", kernel=kernel)
    if kernel in RULES:
        variables["SPIRAL_HEUR_K"] = RULES[kernel]
    first, second = python(f"print(outcome(lambda: {call})); print(outcome(lambda: {later}))", variables)
    assert "wgpu:0 failed its self-check" in first and f"the {named}" in first and "spiraltorch check wgpu:0" in first
    assert "failed its self-check" in second


@pytest.mark.parametrize("kernel, call, named", [("queue_", TOPK, "warp_"), ("map", "t()", "map"), ("product", "t() @ t().T", "product")])
def test_a_named_device_raises(tmp_path, kernel: str, call: str, named: str) -> None:
    assert_raises(tmp_path, kernel, call, named)


@pytest.mark.parametrize(
    "kernel, call, named",
    [
        ("wide_collect", "st.median(x[0], method='lower', device='wgpu')", "radix_2pass"),
        ("wide_windows", "st.quantile(x[0], [0.2, 0.5, 0.7], device='wgpu')", "radix_2pass"),
        ("band_scan", "st.band_compact(x, 0, 1, device='wgpu')", "band"),
        ("transform", "st.fft.fft(x[:, :256].astype('c8'), device='wgpu')", "FFT"),
        ("band_write", "st.band_compact(x[:, :99], 0, 1, device='wgpu')", "band"),  # which it would fall back to
        ("transform (", "st.fft.fft(x[:, :211].astype('c8'), device='wgpu')", "FFT"),  # Bluestein's algorithm
        ("unfold", "st.fft.rfft(np.resize(x, 1 << 16), device='wgpu')", "FFT"),
        ("reduce", "t().sum(1)", "reduce"),
        ("rows", "t().softmax(1)", "rows"),
        ("gather", "t()[st.tensor([3, 1]).to('wgpu')]", "gather"),
        ("bisection", "t().reshape(30, 40).median(1)", "bisection"),
        ("network", "t().reshape(240, 5).repeat(100, 1).sort(1)", "network"),
        ("network", "t().reshape(240, 5).median(1)", "network"),
    ],
)
def test_each_kind_of_kernel_is_covered(tmp_path, kernel: str, call: str, named: str) -> None:
    assert_raises(tmp_path, kernel, call, named)


@pytest.mark.parametrize("cols, k", [(200000, 3000), (4000000, 8000)], ids=["its_own_kernels", "the_same_kinds"])
def test_two_pass_radix_is_probed(tmp_path, cols: int, k: int) -> None:
    variables = {**faulty(tmp_path, fault="drop", kernel="wide_collect"), "SPIRAL_HEUR_K": "mk: 3; u2: 1"}
    (message,) = python(f"print(outcome(lambda: st.topk(np.resize(x, {cols}), {k}, device='wgpu')))", variables)
    assert "failed its self-check" in message


def test_a_fallback_is_checked_and_is_no_pass_for_the_kernel_it_replaces(tmp_path) -> None:
    code, rules = f"print(outcome(lambda: {TOPK}))", {"SPIRAL_HEUR_K": "mk: 2"}
    assert python(code, {**faulty(tmp_path, fault="lanes"), **rules}) == ["no error"]
    kernels = take_dispatches(tmp_path)
    assert kernels[0].startswith("queue_") and kernels.count(kernels[-1]) > 1 and cached(tmp_path) == 1
    (message,) = python(code, {**faulty(tmp_path, fault="drop", kernel="queue_"), **rules})
    assert "failed its self-check" in message


TENSOR_TOPK = """
        rows = x[:, :25600].reshape(200, 256)
        tensor, wanted = st.tensor(rows).to("wgpu"), st.topk(rows, 8, device="cpu").indices.tolist()
        def check(indices): assert indices.tolist() == wanted
        def kernels(): return ["warp" in plan.kernel for plan in (st.explain(tensor, 8), st.plan(200, 256, 8, device="wgpu"))]
"""


@pytest.mark.parametrize(
    "settings, self_check, expected",
    [
        ({}, "", [True, True]),
        ({}, "0", [False, True]),
        ({"fault": "lanes"}, "", [False, False]),
        ({"fault": "typo", "typo": "queue_begin();"}, "", [False, True]),
    ],
    ids=["passed", "disabled", "failed", "could_not_run"],
)
def test_tensors_run_a_lane_queue_only_after_its_probe_has_passed(tmp_path, settings, self_check: str, expected: list[bool]) -> None:
    code = TENSOR_TOPK + "        check(tensor.topk(8).indices); print(kernels())"
    variables = {**faulty(tmp_path, **settings), "ST_SELF_CHECK": self_check, "SPIRAL_HEUR_K": "mk: 2"}
    assert python(code, variables) == [str(expected)]
    last_selection = [name for name in take_dispatches(tmp_path) if name not in ("map", "gather")][-1]
    assert last_selection.startswith("queue_") == expected[0]


def test_a_fault_that_the_probe_misses_raises_once_also_in_a_replay(tmp_path) -> None:
    code = """
        step = st.accelerator.Replay(lambda rows: rows.topk(8).indices)
        for _ in range(6):
            indices = step(tensor)
        print(kernels(), outcome(indices.tolist))
        for _ in range(4):
            check(step(tensor))
        check(tensor.topk(8).indices)
        print(kernels())
    """
    first, later = python(TENSOR_TOPK + code, {**faulty(tmp_path, fault="late_lanes"), "SPIRAL_HEUR_K": "mk: 2"})
    assert first.startswith("[True, True]") and "did not run a kernel as written" in first
    assert later == "[False, False]"


def test_only_arrays_run_a_subgroup_fft(tmp_path) -> None:
    def uses_lanes(argument: str) -> bool:
        code = f"""
            rows = x[:, :64].astype("c8")
            print(np.allclose(st.fft.fft({argument}, device="wgpu").tolist(), np.fft.fft(rows), atol=1e-4))
        """
        assert python(code, {**faulty(tmp_path), "SPIRAL_HEUR_K": "mk: 2"}) == ["True"]
        return any("lanes" in name for name in take_dispatches(tmp_path))

    assert not uses_lanes("st.tensor(rows).to('wgpu')")
    assert uses_lanes("rows")


def test_every_tensor_probe_passes_and_is_not_counted(tmp_path) -> None:
    code = """
        layer = st.nn.Sequential(st.nn.Embedding(9, 30), st.nn.Dropout(), st.nn.Linear(30, 8)).to("wgpu")
        optimizer = st.optim.SGD(layer.parameters(), lr=0.1)
        layer(t().argmax(1) % 9).softmax(1).topk(2).values.sum().backward()
        optimizer.step()
        st.synchronize()
        print(st.accelerator.counts())
    """
    checked = python(code, faulty(tmp_path))
    with_probes = take_dispatches(tmp_path)
    assert checked == python(code, {**faulty(tmp_path), "ST_SELF_CHECK": "0"})
    without = take_dispatches(tmp_path)
    for kernel in ("map", "dropout", "update", "reduce", "product", "rows", "gather", "scatter"):
        assert with_probes.count(kernel) > without.count(kernel) > 0, kernel


def test_a_pass_is_cached_per_driver_version(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("SPIRAL_HEUR_K", RULES["queue_"])

    def dispatches(**settings: str) -> int:
        python(f"{TOPK}; {TOPK}", faulty(tmp_path, **settings))
        return len(take_dispatches(tmp_path))

    first = dispatches()
    assert cached(tmp_path) == 1
    assert dispatches() < first
    assert dispatches(version="Mesa 99") == first and cached(tmp_path) == 2
    (message,) = python(f"print(outcome(lambda: {TOPK}))", faulty(tmp_path, version="Mesa 98", fault="drop", kernel="queue_"))
    assert "failed its self-check" in message and cached(tmp_path) == 2


@pytest.mark.parametrize("fault, expected", [("none", "True 0 0"), ("drop", "False 1")])
def test_each_script_is_told_of_a_gpu_only_if_it_selects_correctly(tmp_path, fault: str, expected: str) -> None:
    code = """
        st.as_torch()
        with warnings.catch_warnings(record=True) as caught:
            available = st.accelerator.is_available()
        print(available, len(caught), *[sum(st.accelerator.counts()[:7])] * available)
    """
    variables = {**faulty(tmp_path, fault=fault, kernel="WGSL kernel", hardware="1"), "ST_DEVICE_AUTO_PRIORITIES": "cpu"}
    assert python(code, variables) == [expected]


def test_it_needs_no_writable_state_folder(tmp_path) -> None:
    (tmp_path / "home").write_text("a file", encoding="utf-8")
    assert python(f"warnings.simplefilter('ignore'); print(outcome(lambda: {TOPK}))", faulty(tmp_path)) == ["no error"]


def make_auto_pick_the_gpu(folder: pathlib.Path, variables: dict[str, str]) -> None:
    (key,) = python("d = st.devices()[1]; print(f'wgpu|{d.name}|{d.driver}')", {**variables, "ST_DEVICE_AUTO_PRIORITIES": "cpu"})
    (folder / "home").mkdir(exist_ok=True)
    (folder / "home/transfer.txt").write_text(f"spiraltorch transfer 2\n{10**13} {10**13} 0 100 {10**13} {key}\n", encoding="utf-8")


@pytest.mark.parametrize("is_measured", [False, True], ids=["at_discovery", "at_a_call"])
def test_auto_skips_the_device_and_warns_once(tmp_path, is_measured: bool) -> None:
    variables = {**faulty(tmp_path, fault="drop", hardware="1"), "ST_DEVICE_AUTO_PRIORITIES": "wgpu,cpu"}
    if is_measured:
        make_auto_pick_the_gpu(tmp_path, variables)
    code = """
        x = np.tile(x, (64, 1))
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            print(all((st.topk(x, 5)[0] == np.sort(x)[:, :-6:-1]).all() for _ in range(3)))
        print(*[each.message for each in caught], st.devices()[1].reason, sep="\\n")
    """
    is_right, warning, reason = python(code, variables)
    assert is_right == "True" and warning.startswith("auto skips a GPU, because device wgpu:0 failed its self-check")
    assert reason.startswith("failed under auto" if is_measured else "auto skips it")


def test_auto_transforms_in_place_on_the_cpu_after_a_failure(tmp_path) -> None:
    variables = {**faulty(tmp_path, fault="drop", hardware="1"), "ST_DEVICE_AUTO_PRIORITIES": "wgpu,cpu"}
    make_auto_pick_the_gpu(tmp_path, variables)
    code = """
        z = np.resize(x, (1024, 1024)).astype("c8")
        expected = np.fft.fft(z)
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            st.fft.fft(z, out=z)
        print(np.allclose(z, expected, atol=1e-3), *[each.message for each in caught], sep="\\n")
    """
    is_right, warning = python(code, variables)
    assert is_right == "True" and "the FFT kernel" in warning
