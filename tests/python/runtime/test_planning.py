# SPDX-License-Identifier: AGPL-3.0-or-later
"""Plans, devices, rule programs and tuning, as Python shows them."""
import json
import os
import pathlib
import subprocess
import sys

import pytest

import spiraltorch as st
from spiraltorch import kdsl

PACKAGES = os.path.dirname(os.path.dirname(st.__file__))


def run(code, **environment):
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": PACKAGES, **environment})


def test_a_plan_explains_itself():
    plan = st.plan(8, 65536, 64, device="cpu")
    assert isinstance(plan, st.Plan) and plan.device == "cpu" and plan.kernel.startswith("cpu/") and plan.predicted_ns > 0
    assert plan.source in ("fallback", "table", "softlogic", "dsl") and len(plan.choice) == 13 and plan.choice["mk"] in range(4)
    assert plan.kernel in repr(plan) and "topk of 8 x 65536" in repr(plan)
    assert plan.as_dict()["kernel"] == plan.kernel and plan.as_dict()["choice"]["mk"] == plan.choice["mk"]


def test_plans_of_all_kinds():
    for words in ({"k": 5, "kind": "midk"}, {"k": 5, "kind": "bottomk", "dtype": "bfloat16"}, {"kind": "window", "lo": 2, "hi": 9, "descending": True},
                  {"k": 5, "nan": "last", "sorted": False}, {"k": 5, "dtype": "uint8"}, {"kind": "fft", "dtype": "float64"}):
        assert st.plan(3, 100, device="cpu", **words).kernel
    caps = {"backend": "cuda", "lanes": 32, "max_workgroup": 1024, "shared_mem": 49152}
    assert st.plan(4, 4096, 16, caps=caps).kernel.startswith("cuda") and st.plan(4, 4096, 16, caps={"backend": "cpu"}, device=None).kernel.startswith("cpu")


@pytest.mark.parametrize("words, error, match", [
    ({"k": 101}, ValueError, "k is 101"), ({}, ValueError, "k: "), ({"k": 5, "kind": "best"}, ValueError, "kind: 'best'"),
    ({"kind": "fft", "k": 5}, ValueError, "^k: "), ({"kind": "fft", "dtype": "int32"}, ValueError, "dtype"),
    ({"kind": "window", "lo": 1}, ValueError, "lo, hi"), ({"k": 5, "dtype": "complex64"}, ValueError, "dtype: 'complex64'"),
    ({"k": 5, "caps": {"backend": "tpu"}}, ValueError, "caps: backend: 'tpu'"), ({"k": 5, "caps": {}}, ValueError, "caps: has no backend"),
    ({"k": 5, "caps": {"backend": "cpu", "lane": 3}}, ValueError, "caps: 'lane'"), ({"k": 5, "caps": 7}, TypeError, "caps: "),
    ({"k": 5, "caps": {"backend": "cpu"}, "device": "cpu"}, ValueError, "caps: "), ({"k": 5, "device": "cuda:9"}, st.Error, "cuda:9"),
    ({"k": 5, "caps": {"backend": "wgpu", "lanes": 0}}, ValueError, "lanes is 0"), ({"k": 5, "nan": "no"}, ValueError, "nan: 'no'"),
    ({"k": 2**70}, ValueError, "k: does not fit"), ({"k": 1.5}, TypeError, "k: expected an integer"),
    ({"k": 5, "dtype": 3}, TypeError, "dtype: expected a name"),
])
def test_plans_refused(words, error, match):
    with pytest.raises(error, match=match):
        st.plan(3, 100, **words)


def test_devices():
    devices = st.devices()
    assert {"cpu", "wgpu", "cuda", "hip", "mps"} <= {device.backend for device in devices}
    cpu = next(device for device in devices if device.id == "cpu")
    assert cpu.available and not cpu.software and cpu.caps["lanes"] >= 1 and cpu.caps["subgroup"] in (True, False)
    assert all(device.available or device.reason for device in devices)


def test_rules_decide_after_a_reload():
    code = ("import os, spiraltorch as st; before = st.plan(8, 65536, 64, device='cpu').source\n"
            "os.environ['SPIRAL_HEUR_K'] = 'mk: 3'; st.reload(); plan = st.plan(8, 65536, 64, device='cpu')\n"
            "print(before, plan.source, plan.choice['mk'])\n")
    assert run(code).stdout.split() == ["fallback", "dsl", "3"]


def test_warnings_of_the_engine_are_pythons():
    code = "import array, spiraltorch as st; st.topk(array.array('d', [1, 2]), 1)"
    done = run(code, SPIRAL_HEUR_K="mk: tile +", SPIRAL_HEUR_BOTTOMK="no: 1")
    assert done.returncode == 0 and "RuntimeWarning" in done.stderr and "SPIRAL_HEUR_K" in done.stderr
    assert "SPIRAL_HEUR_BOTTOMK" in done.stderr  # each of them
    done = subprocess.run([sys.executable, "-W", "error", "-c", code], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": PACKAGES, "SPIRAL_HEUR_K": "mk: tile +"})
    assert done.returncode == 1 and "RuntimeWarning" in done.stderr


def test_another_module_by_the_name_of_wgpu():
    code = ("import array, sys, types; sys.modules['wgpu'] = types.ModuleType('wgpu')\n"
            "import spiraltorch as st; st.devices(); print(st.topk(array.array('d', [1, 2]), 1).indices.tolist())")
    assert run(code, ST_WGPU_LIBRARY="").stdout.strip() == "[1]"


def test_gpus_are_looked_for_where_they_could_serve():
    """Their drivers take longer to start than short calls, and some write to standard error."""
    start = ("import numpy, spiraltorch as st, spiraltorch.wgpu_native as native; looked = []; native.path = lambda: looked.append(1)\n"
             "few, many = numpy.ones(4, 'float32'), numpy.zeros(1 << 24, 'uint8')\n")
    short = ("st.fft.fft(few); st.fft.fft(numpy.ones(9000)); st.fft.rfft(few, device='cpu'); st.fft.frft(numpy.ones(9000, 'float32'), 0.5)\n"
             "st.topk(few, 2); st.topk(many, 2, device='cpu'); st.topk(many[:1 << 20], 2); st.median(few); st.band_compact(few, 0, 2)\n"
             "st.tensor([1.0, 2.0]).sum(); st.set_num_threads(1); st.reload(); print(len(looked))\n")
    assert run(start + short, ST_DEVICE_AUTO_PRIORITIES="").stdout == "0\n"
    for call in ("st.devices()", "st.topk(many, 2)", "st.fft.fft(numpy.ones(9000, 'complex64'))", "[st.median(many[:1 << 20]) for _ in range(16)]"):
        found = run(f"{start}st.topk(few, 2); {call}; {call}; print(len(looked))", ST_DEVICE_AUTO_PRIORITIES="")
        assert found.stdout == "1\n", (call, found.stderr)
    assert run(f"{start}st.topk(few, 2); print(len(looked))", ST_DEVICE_AUTO_PRIORITIES="wgpu,cpu").stdout == "1\n"  # who names them means them


def test_settings_that_are_refused():
    done = run("import spiraltorch as st; st.get_num_threads()", ST_NUM_THREADS="many")
    assert done.returncode == 1 and "ValueError" in done.stderr and "ST_NUM_THREADS" in done.stderr
    assert run("import spiraltorch as st; print(st.get_num_threads())", ST_NUM_THREADS="3").stdout.strip() == "3"


# ---- rule programs ------------------------------------------------------------------------------------------------------


def test_programs():
    text = "mk: sel(sg && k <= 128, 2, 1); soft(tile, 2048, 0.2, c > 10); penalty_if(tile > 1024, 0.5)"
    assert kdsl.check(text) == (1, 1, 1)
    with pytest.warns(SyntaxWarning, match="1:18: .*write 1 < k && k < 5"):
        assert kdsl.check("penalty_if(1 < k < 5, 1)") == (0, 0, 1)
    found = kdsl.eval(text, 8, 65536, 64)
    assert found.hard["mk"] in (1, 2) and found.soft[0]._asdict() == {
        "field": "tile", "value": 2048, "weight": 0.2, "line": 1, "conditional": False}
    assert found.soft[1].field is None and found.soft[1].conditional is True
    assert kdsl.eval("mk: sel(cuda, 1, 0)", 1, 2, 1, caps={"backend": "cuda"}).hard == {"mk": 1}
    assert kdsl.eval("radix: sel(fft, 2, 4)", 1, 2, 0, kind="fft").hard == {"radix": 2}
    assert kdsl.eval("mk: sel(threads == 3, 1, 0)", 1, 2, 1, threads=3, kind="bottomk", dtype="int8").hard == {"mk": 1}
    assert kdsl.format(kdsl.format(text)) == kdsl.format(text)


def test_programs_refused():
    with pytest.raises(st.Error, match="2:7: expected") as caught:
        kdsl.check("mk: 1\ntile: ")
    error = caught.value
    assert error.status == "ST_E_FORMAT" and (error.line, error.column) == (2, 7)
    assert error.expected and isinstance(error.excerpt, str)
    with pytest.raises(st.Error) as caught:
        kdsl.format("tiel: 3")
    assert caught.value.suggestion == "tile"
    for call, kind in ((lambda: kdsl.check(b"mk: 1"), TypeError), (lambda: kdsl.eval("mk: 1", 1, 2, 1, device="cuda:5"), ValueError),
                       (lambda: kdsl.eval("mk: 1", 1, 2, 1, kind="fft"), ValueError),
                       (lambda: kdsl.eval("mk: 1", 1, 2, 1, dtype="?"), ValueError), (lambda: kdsl.eval("mk: 1", 1, 2, 1, threads=-1), ValueError),
                       (lambda: kdsl.eval("mk:", 1, 2, 1), st.Error)):
        with pytest.raises(kind):
            call()


# ---- tuning -------------------------------------------------------------------------------------------------------------

SMALL = {"kinds": ["topk"], "dtypes": ["float32"], "threads": [1]}


def test_tuning_writes_a_table(tmp_path, capsys):
    out = tmp_path / "tuner.json"
    found = st.tune([(4, 512), (16, 64)], [8], **SMALL, budget=60, out=out, progress=True)
    assert found.cells == 2 and found.finished and found.wrong == 0 and found.entries >= 1 and not found.installed
    table = json.loads(out.read_text())
    assert len(table) == found.entries and len(found.gains) == 2
    printed = capsys.readouterr()
    assert "tuning" in printed.err and printed.out == ""
    again = st.tune([(4, 512), (16, 64)], [8], **SMALL, budget=60, out=out, resume=True)
    assert again.finished and again.cells == 2 and again.report.startswith("nothing is left to measure")


def test_tuning_transforms(tmp_path):
    out = tmp_path / "tuner.json"
    found = st.tune([(16, 256)], kinds=["fft"], dtypes=["float32", "uint8"], threads=[1], budget=60, out=out)
    assert (found.cells, found.finished, found.wrong) == (1, True, 0)
    assert {entry["kind"] for entry in json.loads(out.read_text())} == {"fft"}


def test_tuning_without_standard_error(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "stderr", None)
    for progress in (None, True):
        assert st.tune([(4, 512)], [8], **SMALL, budget=60, out=tmp_path / "tuner.json", progress=progress).cells == 1


def test_tuning_goes_on_where_it_stopped(tmp_path):
    out = str(tmp_path / "tuner.json")
    shapes = [(4, 512), (8, 512), (16, 64)]
    with pytest.raises(st.Error, match="nothing could be measured") as caught:
        st.tune(shapes, [8], **SMALL, budget=1e-9, out=out)
    assert caught.value.status == "ST_E_STATE"
    code = ("import signal, spiraltorch as st, spiraltorch.tuning\n"
            "signal.signal(signal.SIGVTALRM, signal.default_int_handler)\n"
            "signal.setitimer(signal.ITIMER_VIRTUAL, 0.4)\n"  # of CPU time
            f"try: st.tune(budget=60, out={out!r}, kinds=['topk'], dtypes=['float32'], threads=[1])\n"
            "except KeyboardInterrupt: print('kept')\n")
    done = run(code)
    assert done.stdout.strip() == "kept" and os.path.exists(out + ".state") and not os.path.exists(out), done.stderr
    found = st.tune(**SMALL, budget=0.5, out=out, resume=True)
    assert found.cells >= 1 and os.path.exists(out)
    with pytest.raises(st.Error):
        st.tune([(4, 512)], [8], **SMALL, budget=1, out=out, resume=True)

    # A run over other lists leaves the state alone, and has one of its own.
    kept = pathlib.Path(out + ".state").read_bytes()
    assert not found.finished
    st.tune([(4, 512)], [8], **SMALL, budget=60, out=out)
    others = {**SMALL, "kinds": ["bottomk"], "budget": 0.5, "out": out}
    first = st.tune(**others)
    assert not first.finished and st.tune(**others, resume=True).cells >= first.cells
    assert pathlib.Path(out + ".state").read_bytes() == kept and len(os.listdir(tmp_path)) == 4


def test_tuning_installs(tmp_path):
    if "jansson: no" in st._engine.features():
        pytest.skip("this build has no jansson, and cannot read a table")
    code = ("import spiraltorch as st\n"
            f"found = st.tune([(64, 4096)], [32], kinds=['topk'], dtypes=['float32'], threads=[1], budget=60, out={str(tmp_path / 't.json')!r}, install=True)\n"
            "st.set_num_threads(1)\n"
            "print(found.installed, *(source['name'] for source in st.plan(64, 4096, 32, device='cpu').as_dict()['sources']))\n")
    done = run(code, SPIRALTORCH_HOME=str(tmp_path / "state"))
    assert done.stdout.split()[0] == "True" and "table" in done.stdout and (tmp_path / "state" / "tuner.json").exists(), done.stderr
    again = code.replace("(64, 4096)", "(8, 256)", 1)
    for more, cells in ((again, 2), (again.replace("install=True", "install=True, replace=True"), 1)):
        done = run(more, SPIRALTORCH_HOME=str(tmp_path / "state"))
        lines = (tmp_path / "state" / "tuner.findings").read_text(encoding="utf-8").splitlines()
        assert lines[-1].endswith(f" end {cells}"), done.stderr


@pytest.mark.parametrize("words, error, match", [
    ({"shapes": [(8, 100)], "k": [1000]}, ValueError, "^k: every k exceeds the number of columns"),
    ({"budget": 0}, ValueError, "budget"), ({"kinds": ["window"]}, ValueError, "kinds: 'window'"), ({"kinds": []}, ValueError, "kind"),
    ({"dtypes": ["f99"]}, ValueError, "dtypes: 'f99'"), ({"dtypes": [3]}, TypeError, "dtypes"), ({"threads": [0]}, ValueError, "threads: 0"),
    ({"shapes": [(1, 2, 3)]}, ValueError, "shapes: expected pairs.* pass it as data="),
    ({"k": ["a"]}, TypeError, "k: "), ({"device": "cuda:9"}, st.Error, "cuda:9"),
    ({"shapes": [(1, 1)] * 65}, ValueError, "shapes: 65"), ({"resume": True}, st.Error, "state"),
])
def test_tuning_refused(words, error, match, tmp_path):
    with pytest.raises(error, match=match):
        st.tune(**{**SMALL, "budget": 1, "out": tmp_path / "t.json", **words})


def test_matmul_is_planned_for_gpus(tmp_path):
    caps = {"backend": "wgpu", "lanes": 32, "max_workgroup": 256}
    assert st.plan(64, 64, 128, kind="matmul", caps=caps).kernel == "wgpu/matmul-32x32x16-wg64"
    assert st.plan(64, 64, 128, kind="matmul", caps=caps, batch=127).kernel == "wgpu/matmul-64x64x16-wg256"  # too few warps otherwise
    assert st.plan(64, 64, 128, kind="matmul", caps=caps, batch=128).kernel == "wgpu/matmul-64x64x8-wg64"
    assert st.kdsl.eval("wg: 64; kl: sel(matmul, 8, keep)", 64, 64, 128, kind="matmul", caps=caps).hard == {"kl": 8}
    with pytest.raises(ValueError, match="^batch: "):
        st.plan(64, 64, 8, batch=2)
    with pytest.raises(st.Error, match="only for GPUs"):
        st.tune([(64, 64)], [64], kinds=["matmul"], device="cpu", out=tmp_path / "tuner.json")
