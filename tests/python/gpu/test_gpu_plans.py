# SPDX-License-Identifier: AGPL-3.0-or-later
"""A GPU tensor's selection has the plan of an array of its shape, except that WebGPU's queue avoids what a driver may get wrong."""

import os
import re

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")

ORIGINAL_RULES = """
mk: sel(sg && (k<=128), 2, sel(k<=2048, 1, 0)); mkd: sel(mk==2,4, sel(mk==1,1,3));
tile: sel(log2(c)>15.0, 2048, sel(log2(c)>13.0, 1024, sel(log2(c)>12.0, 512, 256))); ctile: sel(tile>=1024, tile/2, tile);
soft(mk, 2, 0.25, sg && (k<=128)); soft(mk, 1, 0.20, (k>128)&&(k<=2048)); soft(tile, 2048, 0.20, log2(c)>15.0);
"""

# Each call, with the kind that it is.
CALLS = {
    "topk": ("topk", lambda x, **words: st.topk(x, 5, **words)),
    "method": ("topk", lambda x, **words: st.topk(x, 5, **words) if words else x.topk(5)),
    "topk2d": ("topk", lambda x, **words: st.topk2d(x, 5, **words)),
    "unsorted": ("topk", lambda x, **words: st.topk(x, 5, sorted=False, **words)),
    "nan": ("topk", lambda x, **words: st.topk(x, 5, nan="least", **words)),
    "smallest": ("bottomk", lambda x, **words: st.topk(x, 5, largest=False, **words)),
    "bottomk": ("bottomk", lambda x, **words: st.bottomk(x, 5, **words)),
    "midk": ("midk", lambda x, **words: st.midk(x, 5, **words)),
    "first ranks": ("window", lambda x, **words: st.rank_window(x, 0, 5, descending=True, **words)),
    "window": ("window", lambda x, **words: st.rank_window(x, 3, 8, **words)),
}
CONDITIONS = {"topk": "topk", "bottomk": "bottomk_kind", "midk": "midk_kind", "window": "!topk && !bottomk_kind && !midk_kind"}


def data(*shape):
    x = numpy.random.default_rng(0).standard_normal(shape, dtype="f4")
    x[..., 1] = numpy.nan
    return x


def runs_lane_queues(device):
    return not device.startswith("wgpu") or os.environ.get("ST_SELF_CHECK") != "0"


def runs_filter(call, expected):
    """Return whether the call ran the filter or held its rows, after comparing its result with the CPU's."""
    results = []
    paths = st._engine.trace(lambda: results.append(call()))["paths"]
    for found, wanted in zip(results[0], expected, strict=True):
        found = found.numpy(force=True) if isinstance(found, st.Tensor) else found
        assert (found.shape, found.tobytes()) == (wanted.shape, wanted.tobytes())
    return any(name in paths for name in ("gpu_filter/", "held_row", "team_row"))


@pytest.mark.parametrize("name", CALLS)
def test_the_rules_of_its_kind_reach_tensors_and_arrays(device, use_rules, name):
    kind, call = CALLS[name]
    x = data(3, 200)
    tensor, expected = st.tensor(x).to(device), call(x, device="cpu")
    for ruled, condition in CONDITIONS.items():
        use_rules(f"mk: sel({condition}, 1, 3); mkd: 0; u2: 0; wg: 64; tile: 256; ctile: 256")
        assert runs_filter(lambda: call(tensor), expected) == (ruled == kind)
        assert runs_filter(lambda: call(x, device=device), expected) == (ruled == kind)


@pytest.mark.parametrize("rules", ["", ORIGINAL_RULES], ids=["default", "ruled"])
@pytest.mark.parametrize("rows, cols, k", [(4080, 64, 8), (3000, 16, 2), (8, 4096, 8), (8, 65536, 1024), (2, 40000, 5000)])
def test_explain_has_the_plan_of_an_array(device, use_rules, rules, rows, cols, k):
    use_rules(rules)
    x = st.empty(rows, cols).to(device)
    for kind, is_sorted in ("topk", True), ("topk", False), ("bottomk", True):
        of_tensor = st.explain(x, k, largest=kind == "topk", sorted=is_sorted)
        of_array = st.plan(rows, cols, k, kind=kind, sorted=is_sorted, device=device)
        assert (of_tensor.device, of_tensor.source) == (device, of_array.source)
        if not device.startswith("wgpu"):
            assert (of_tensor.kernel, of_tensor.choice, of_tensor.predicted_ns) == (of_array.kernel, of_array.choice, of_array.predicted_ns)
            continue
        if ("filter" in of_array.kernel and k <= 4096) or ("warp" in of_array.kernel and runs_lane_queues(device)):
            assert of_tensor.kernel == of_array.kernel


@pytest.mark.parametrize("rules", ["mk: warp", "mk: shared; mkd: heap", "mk: shared; mkd: kway", "mk: bitonic", "mk: radix", "mk: shared"])
def test_explain_names_the_kernel_that_runs(device, use_rules, rules):
    use_rules(rules)
    x = data(3, 200)
    tensor = st.tensor(x).to(device)
    plan = st.explain(tensor, 5)
    assert runs_filter(lambda: tensor.topk(5), st.topk(x, 5, device="cpu")) == ("filter" in plan.kernel or "team_row" in plan.kernel)
    if rules == "mk: warp":
        of_array = st.plan(3, 200, 5, device=device).kernel
        assert ("warp" in plan.kernel) == ("warp" in of_array and runs_lane_queues(device))
        assert ("an array would run wgpu/warp" in str(plan)) == ("warp" in of_array != plan.kernel)


def test_lane_queues_serve_the_longest_rows_that_the_self_check_tries(device, use_rules):
    if not device.startswith("wgpu") or not runs_lane_queues(device):
        pytest.skip("needs WebGPU and the self-check")
    use_rules("mk: warp; u2: 0")
    cols = 524288
    rising = st.arange(cols + 1, dtype=st.float32).to(device)  # each element enters the queue, which makes the longest loops
    assert ("warp" in st.explain(rising[:cols], 3).kernel) == ("warp" in st.plan(1, cols, 3, device=device).kernel)
    assert rising[:cols].topk(3).indices.tolist() == [cols - 1, cols - 2, cols - 3]
    assert "warp" not in st.explain(rising, 3).kernel


def test_small_chunks_do_not_make_a_lane_queue_loop_too_long(device, use_rules):
    if not device.startswith("wgpu") or not runs_lane_queues(device):
        pytest.skip("needs WebGPU and the self-check")
    use_rules("mk: warp; u2: 0; ch: 64")
    for cols in (100000, 524288):  # the self-check tries the kernel on the first length, and passes it for both
        rising = st.arange(cols, dtype=st.float32).to(device)
        assert rising.topk(3).indices.tolist() == [cols - 1, cols - 2, cols - 3]


def test_explain_describes_the_tensor_as_the_gpu_reads_it(device):
    x = st.zeros(4, 300, 6, dtype=st.int16).to(device)
    plan = st.explain(x, 5, dim=1)
    assert [plan.as_dict()[name] for name in ("rows", "cols", "dtype")] == [24, 300, "i32"]
    assert "x.movedim(1, -1).contiguous()" in plan.advice[0]
    assert st.explain(x, 5, dim=None).as_dict()["cols"] == 7200
    assert st.explain(st.zeros(4, 300), 5).device == "cpu"
    with st.accelerator.allow_fallback(True), pytest.raises(ValueError, match="ax"):
        st.explain(x[0, 0, 0], 1)


@pytest.mark.parametrize(("dtype", "words"), [(st.float64, {}), (st.float32, {"lengths": [300] * 4})])
def test_explain_tells_of_a_fallback(device, dtype, words):
    with st.accelerator.allow_fallback(True):
        plan = st.explain(st.zeros(4, 300, dtype=dtype).to(device), 5, **words)
    assert plan.device == "cpu" and "each call downloads x" in plan.advice[0]


@pytest.mark.parametrize("rules", ["mk: 1; mkd: 1", "mk: 3"])
def test_explain_compares_rules_with_the_default_of_tensors(device, use_rules, rules):
    x = st.zeros(3, 3000).to(device)
    usual = st.explain(x, 8).predicted_ns
    use_rules(rules)
    plan = st.explain(x, 8)
    factor = plan.predicted_ns / usual
    said = [float(each) for note in plan.as_dict()["notes"] for each in re.findall(r"([\d.]+) times as slow", note)]
    assert said == ([pytest.approx(factor, abs=0.06)] if factor > 1.5 else [])


def test_out_may_ask_for_one_result(device):
    x = data(3, 200)[:, 2:]
    wanted = st.topk(x, 5, device="cpu")
    for place in ("cpu", device):
        tensor, values, indices = st.tensor(x).to(place), st.zeros(3, 5).to(place), st.zeros(3, 5, dtype=st.int32).to(place)
        first, second = st.topk(tensor, 5, out=(values, None)), st.topk(tensor, 5, out=(None, indices))
        assert first.values is values and second.indices is indices and first.indices is second.values is None
        assert (values.tolist(), indices.tolist()) == (wanted.values.tolist(), wanted.indices.tolist())


def test_all_elements_are_ranked_on_the_device(device):
    x = data(3, 200)
    tensor = st.tensor(x).to(device)
    runs_filter(lambda: st.topk(tensor.T, 5, None), st.topk(x.T, 5, None, device="cpu"))


@pytest.mark.parametrize("rules", ["", ORIGINAL_RULES], ids=["default", "ruled"])
def test_the_original_example_runs_the_filter(device, use_rules, rules):
    default = st.plan(8, 65536, 1024, device=device)
    use_rules(rules)
    x = numpy.random.default_rng(0).standard_normal((8, 65536), dtype="f4")
    plan = st.plan(8, 65536, 1024, device=device)
    ran_filter = runs_filter(lambda: st.topk2d(x, k=1024, device=device), st.topk2d(x, k=1024, device="cpu"))
    # With four lanes, a heap is priced at less than twice the filter, unless there are enough cores for two passes.
    if rules and plan.as_dict()["caps"]["lanes"] == 4 and not default.choice["use_2ce"]:
        assert plan.kernel.endswith("shared_heap") and plan.predicted_ns <= 2 * default.predicted_ns
    else:
        assert ran_filter
        assert (plan.choice["mkd"] == 1) == ("mkd heap hands over to the filter" in str(plan)) == bool(rules)


@pytest.mark.parametrize("is_tensor", [False, True])
def test_a_trace_names_the_method_that_ran_on_strided_rows(device, use_rules, is_tensor):
    use_rules("mk: radix; u2: 0")
    x = data(200, 3)
    trace = st.explain(st.tensor(x).to(device) if is_tensor else x, 5, dim=0, device=None if is_tensor else device, run=True).trace
    assert trace["kernel"].partition("/")[2] in trace["paths"].split()
