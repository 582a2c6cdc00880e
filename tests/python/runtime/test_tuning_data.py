# SPDX-License-Identifier: AGPL-3.0-or-later
"""st.tune on the caller's array, and st.kdsl.fit on what st.tune measured."""
import itertools
import json
import pickle
import types

import numpy as np
import pytest
from patience import require_in_time, with_growing_patience

import spiraltorch as st


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def slow_rule(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("SPIRAL_HEUR_K", "mk: bitonic")
        st.reload()
        yield
    st.reload()


def test_without_out_results_are_merged(tmp_path):
    def rows_after(rows, **options):
        st.tune(data=np.zeros((rows, 99)), k=2, verbose=False, **options)
        return [entry["rows"] for entry in json.loads((tmp_path / "tuner.json").read_text())]

    assert [rows_after(1), rows_after(2), rows_after(3, out="tuner.json")] == [[1], [1, 2], [3]]
    (tmp_path / "tuner.json").write_text('{"epochs": 3}')
    with pytest.raises(ValueError, match=r"^out: .*tuner\.json"):
        rows_after(4)
    assert (tmp_path / "tuner.json").read_text() == '{"epochs": 3}'


@with_growing_patience
def test_a_slow_rule_shows_as_a_gain(slow_rule, capsys, patience=1):
    found = st.tune(data=np.random.default_rng(0).normal(size=1 << 17).astype("float32"), k=[8], budget=4 * patience)
    printed = capsys.readouterr().out
    require_in_time(any(each.verdict == "faster" for each in found.gains))  # the budget has to suffice for a verdict
    (gain,) = found.gains
    assert gain[:7] == ("topk", "float32", 1, 1 << 17, 8, st.get_num_threads(), "faster") and "bitonic" in gain.kernel_before
    assert 1 < gain.low <= gain.speedup <= gain.high and gain.speedup == pytest.approx(gain.before_ns / gain.after_ns)
    assert printed == found.report + "\n"
    assert "applies to all data of this shape" in found.report and f"{gain.speedup:.2f}x" in found.report
    copy = pickle.loads(pickle.dumps(found))
    assert len(found) == 10 and (copy, copy.gains, copy.rejected) == (found, found.gains, found.rejected)
    assert all(f"rejected {message}" in found.report for message in found.rejected)


@pytest.mark.parametrize("rule", ["soft(mk, bitonic, 60, topk && c >= 1000)", "mk: sel(c >= 1000, bitonic, keep)"])
def test_a_rule_that_overrides_the_installed_winner_is_named(rule, tmp_path, monkeypatch):
    (tmp_path / "heur.kdsl").write_text(f"# mine\n{rule}\n")
    x, options = np.random.default_rng(0).random(1 << 15, dtype="f4"), {"k": np.int64(8), "install": True, "out": "t.json", "device": "cpu"}
    with monkeypatch.context() as patch:
        patch.setenv("SPIRALTORCH_HOME", str(tmp_path))
        st.reload()
        with pytest.warns(UserWarning, match=r"^calls do not get the installed result, .*heur.kdsl:2; remove") as caught:
            found = st.tune(data=x, verbose=False, **options)
        assert found.report.endswith(str(caught[0].message)) and found.gains[0].k == 8 and "bitonic" in st.explain(x, 8).kernel
        assert "override" not in st.tune(data=x[:500], **options).report
    st.reload()


def test_replace_without_install_warns():
    with pytest.warns(UserWarning, match="^replace: has no effect without install=True") as caught:
        found = st.tune(data=np.arange(100.0), k=[8], replace=True, verbose=False)
    assert caught[0].filename == __file__ and found.cells == 1 and not found.installed


def test_a_sweep_claims_no_gain_that_it_does_not_show():
    shapes = [(1, 5000 * i) for i in range(1, 12)]  # for k = 1, the default is rarely beaten
    found = st.tune(shapes, [1], kinds=["topk"], dtypes=["float32"], threads=[1])
    has_gain = any(gain.verdict == "faster" for gain in found.gains)
    assert ("the 10 of 11 grid points with the largest gains:" in found.report) == has_gain
    assert ("10 of 11 grid points, none with a clear gain:" in found.report) != has_gain


@pytest.mark.parametrize(("dtype", "axis", "shape"), [(">f8", 0, (35, 3)), ("float16", 1, (21, 5)), ("uint8", None, (15, 7))])
def test_axes_and_dtypes(dtype, axis, shape, capsys):
    found = st.tune(data=np.arange(105).reshape(3, 5, 7).astype(dtype), k=[2], axis=axis, kinds=["midk"], verbose=False)
    assert found.gains[0][:4] == ("midk", np.dtype(dtype).name, *shape) and found.wrong == 0
    assert ("that axis is contiguous" in found.report) == (axis is not None) and capsys.readouterr().out == ""


@pytest.mark.parametrize(("words", "error", "match"), [
    ({"k": None}, ValueError, "^k: with data"), ({"k": [2, 99]}, ValueError, "^k: 99 is more than the 9"),
    ({"shapes": [(1, 9)]}, ValueError, "^shapes: "), ({"dtypes": ["float32"]}, ValueError, "^dtypes: "),
    ({"resume": True}, ValueError, "^resume: "), ({"kinds": ["fft"]}, ValueError, "^kinds: "), ({"axis": 1}, ValueError, "^axis: 1"),
    ({"data": None, "axis": 0}, ValueError, "^axis: needs data"), ({"data": np.zeros((0, 9))}, ValueError, "^data: has shape"),
    ({"data": np.array(["a"])}, TypeError, "^data: has dtype"), ({"data": np.ma.zeros(9)}, TypeError, "^data: masked"),
    ({"data": "a.npy"}, TypeError, r"^data: .*numpy.load\('a.npy'\)"), ({"k": [99]}, ValueError, "^k: 99 is more than the 9"),
    ({"kinds": "midk"}, ValueError, r"kinds=\['midk'\]"), ({"threads": 1}, TypeError, r"threads=\[1\]"),
    ({"k": 99}, ValueError, "^k: 99 is more than the 9"), ({"dim": 0}, TypeError, "'dim'; pass axis"),
    ({"largest": False}, TypeError, "'largest'; pass kinds="), ({"kk": 1}, TypeError, "unexpected keyword argument 'kk'$"),
])
def test_errors(words, error, match):
    with pytest.raises(error, match=match):
        st.tune(**{"data": np.zeros(9), "k": [2], **words})


def test_an_entry_for_contiguous_input_of_one_dtype(tmp_path, monkeypatch):
    entry = {"rows": 64, "cols_min": 500, "cols_max": 500, "k_max": 9, "dtype": "f32", "exact_dtype": True, "contiguous": True, "mk": 3}
    (tmp_path / "tuner.json").write_text(json.dumps([{**entry, "sg": sg, "trusted": True} for sg in (True, False)]), encoding="utf-8")
    x = np.zeros((64, 1000), "float32")
    inputs = [x[:, :500].copy(), x[:, :500], x[:, :500].astype("int32")]
    with monkeypatch.context() as patch:
        patch.setenv("SPIRALTORCH_HOME", str(tmp_path))
        st.reload()
        sources = [st.explain(values, 8, device="cpu").source for values in inputs]
    st.reload()
    assert sources == ["table", "fallback", "fallback"]


def test_fit_lowers_a_harmful_weight():
    st.tune([(1, 20000 + 1000 * i) for i in range(8)], [256], kinds=["topk"], dtypes=["float32"], threads=[1])
    found = st.kdsl.fit("soft(mk, bitonic, 9, 1)  # far too slow", "tuner.json.state", device="cpu")
    assert found.improved and (found.training, found.held_out) == (6, 2) and found.after.regret < found.before.regret
    assert found.program == f"soft(mk, bitonic, {found.rules[0].after:g}, 1)  # far too slow" and found.rules[0].after < 9
    with pytest.raises(st.Error) as caught:
        st.kdsl.fit("\nsoft(mj, 1, 1, 1)", "tuner.json.state")
    assert (caught.value.line, caught.value.column) == (2, 6)


def test_the_budget_abandons_every_cell_but_the_first(monkeypatch):
    monkeypatch.setattr("spiraltorch.tuning.time", types.SimpleNamespace(monotonic=itertools.count().__next__))  # a second per reading
    lists = {"shapes": [(1, 300)], "k": [1, 2, 3, 4], "kinds": ["topk"], "dtypes": ["float32"], "threads": [1], "budget": 10}
    assert st.tune(**lists).cells == 1
    assert st.tune(**lists, resume=True).cells == 2


def test_unsorted_calls_with_lengths_get_their_own_entry(tmp_path, monkeypatch):
    x, lengths = np.random.default_rng(0).random((4, 4096), dtype="f4"), [4096, 0, 3, 100]
    with monkeypatch.context() as patch:
        patch.setenv("SPIRALTORCH_HOME", str(tmp_path / "home"))
        found = st.tune(data=x, k=[8], sorted=False, lengths=lengths, device="cpu", install=True)
        (entry,) = json.loads((tmp_path / "home/tuner.json").read_text())
        assert found.wrong == 0 and entry["device"].endswith(" unsorted lengths")
        # Whichever plan has won, one that no default uses shows which calls take the entry.
        (tmp_path / "home/tuner.json").write_text(json.dumps([{**entry, "mk": 0, "mkd": 0, "gain": 1}]))
        st.reload()
        forms = [{"sorted": is_sorted, "lengths": each} for is_sorted in (False, True) for each in (lengths, None)]
        assert [st.explain(x, 8, **form).source for form in forms] == ["table", "fallback", "fallback", "fallback"]
        kernels = [st._engine.trace(lambda form=form: st.topk(x, 8, **form))["kernel"] for form in forms]
        assert ["bitonic" in kernel for kernel in kernels] == [True, False, False, False]
    st.reload()


@pytest.mark.parametrize(("options", "error", "words"), [
    ({"lengths": [1, 2, 3]}, ValueError, "lengths: has 3 elements; give one for each of the 2 rows"),
    ({"lengths": [1.5, 2]}, TypeError, "lengths: has dtype float64"),
    ({"lengths": [1, 17]}, ValueError, r"lengths\[1\] is 17"),
    ({"lengths": [1, 2], "data": None}, ValueError, "lengths: needs data"),
    ({"sorted": False, "data": None, "kinds": ["fft"]}, ValueError, "sorted: applies only to selections"),
])
def test_a_wrong_form_is_named(options, error, words):
    with pytest.raises(error, match=words):
        st.tune(**{"data": np.zeros((2, 16), "f4"), "k": [4], **options})
