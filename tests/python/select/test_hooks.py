# SPDX-License-Identifier: AGPL-3.0-or-later
"""The mechanism by which accelerate() replaces functions, on a small library of its own."""
from __future__ import annotations

import functools
import importlib.util
import inspect
import io
import json
import pickle
import subprocess
import sys
import types
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import numpy as np
import pytest

import spiraltorch as st
from spiraltorch._accelerate import counts, hooks, trials, verdicts
from spiraltorch._accelerate.hooks import bypass, ignoring_cost, require_gain
from spiraltorch._accelerate.trials import Private
from spiraltorch._core.declined import require

SOURCE = '''
import warnings

def total(values, scale=1):
    """Add them up."""
    if scale < 0:
        warnings.warn("negative", FutureWarning, stacklevel=2)
    return values.sum() * scale

def make(offset):
    def varied(values, /, first=1, *rest, needed, tuple=2, **others):
        return offset, first, rest, needed, (lambda: tuple)(), others
    return varied

varied = make(7)

class Base:
    size = 10

    def name(self):
        return "original"

class Derived(Base):
    pass
'''
TEN = np.arange(10.0)


@pytest.fixture
def toy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    (tmp_path / "toy").mkdir()
    (tmp_path / "toy/__init__.py").write_text(f"__version__ = '2.10.1rc1'\n{SOURCE}", encoding="utf-8")
    (tmp_path / "toy/late.py").write_text(SOURCE, encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(counts, "_announced", set())
    monkeypatch.setenv("SPIRALTORCH_HOME", str(tmp_path))
    yield importlib.import_module("toy")
    verdicts.verdict_on.cache_clear()
    for name in ("toy", "toy.late"):
        sys.modules.pop(name, None)


def install(function: Callable[..., Any], module: str = "toy", attribute: str = "total", **options: Any) -> Callable[[], None]:
    with mock.patch.object(hooks, "declared", []):
        hooks.hook(module, attribute, min_size=5, **options)(function)
        return hooks.install_hooks("toy")


def test_calls_are_answered_passed_on_and_counted(toy: Any) -> None:
    original = toy.total
    with st.accelerate() as handle:
        remove = install(lambda values: require_gain(values[0] == 0, "it starts late") or -1)
        kept = toy.total
        assert (kept(TEN), kept(values=TEN), kept(TEN[:4]), kept(TEN + 1), kept(TEN, 2)) == (-1, -1, 6, 55, 90)
        with ignoring_cost():
            assert kept(TEN[1:3]) == -1
        with bypass:
            assert (kept(TEN), np.median(TEN)) == (45, 4.5)
        with pytest.raises(AttributeError, match="sum"):
            kept([1, 2])
        remove()
    assert toy.total is original and kept(TEN) == 45
    assert handle.calls == {"toy.total": (3, 4)}


@pytest.mark.parametrize("source", [None, "", "\n" * 4 + "def total(values, scale=1): return 0", "\n" * 4 + "def total(values,",
                                    "\n" * 4 + "def total[T](values: T, scale=1): return 0"])
def test_a_hooked_function_looks_like_the_original(toy: Any, source: str | None) -> None:
    """It is wrapped only if its source is gone or has changed."""
    original = toy.total
    if source is not None:
        Path(toy.__file__).write_text(source, encoding="utf-8")
    remove = install(lambda values: -1)
    assert (toy.total is original) == (source is None) and toy.total(TEN) == -1 and {original: 1}[toy.total] == 1
    assert (toy.total.__name__, toy.total.__doc__, inspect.signature(toy.total)) == ("total", "Add them up.", inspect.signature(original))
    with pytest.warns(FutureWarning) as caught:
        assert toy.total(TEN, -1) == -45
    assert caught[0].filename == __file__
    stored = pickle.dumps(toy.total)
    remove()
    assert b"spiraltorch" not in stored and pickle.loads(stored) is original


def test_a_closure_with_every_kind_of_parameter(toy: Any) -> None:
    original = toy.varied
    remove = install(lambda values, *args, **kwargs: (args, kwargs), attribute="varied")
    assert original(TEN, 3, 4, needed=5, more=6) == ((3, 4), {"needed": 5, "more": 6})
    assert original(TEN[:2], 3, 4, needed=5, tuple=0, more=6) == (7, 3, (4,), 5, 0, {"more": 6})
    with pytest.raises(TypeError, match=r"make.<locals>.varied\(\) missing 1 required keyword-only"):
        original(TEN)
    remove()


def test_what_the_program_has_substituted_is_left_alone(toy: Any) -> None:
    @functools.wraps(toy.total)
    def total(values: Any) -> str:
        return "original"

    for substitute in (total, toy.Base.name, mock.Mock(return_value="original"), mock.create_autospec(total, return_value="original")):
        with mock.patch.object(toy, "total", substitute), st.accelerate() as handle:
            remove = install(lambda values: -1)
            assert substitute(TEN) == toy.total(TEN) == "original"
            remove()
        assert "toy.total: not accelerated: the program has replaced total" in handle.report()


def test_an_inherited_method(toy: Any) -> None:
    remove = install(lambda self: "hook", attribute="Derived.name")
    assert (toy.Derived().name(), toy.Derived.name(toy.Derived()), toy.Base().name()) == ("hook", "hook", "original")
    remove()
    assert "name" not in vars(toy.Derived)


def test_a_hook_waits_for_its_module(toy: Any) -> None:
    finders = set(sys.meta_path)
    install(lambda values: -2, "toy.late")()
    remove = install(lambda values: -1, "toy.late")
    assert "toy.late" not in sys.modules
    late = importlib.import_module("toy.late")
    assert late.total(TEN) == -1
    remove()
    assert late.total(TEN) == 45 and set(sys.meta_path) == finders and len(sys.meta_path) == len(finders)


def test_a_hook_that_runs_during_another_import_makes_it_skip_no_finder(toy: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []

    class Finder:
        def find_spec(self, name: str, path: Any, target: Any = None) -> None:
            if name == "absent":
                asked.append(self)
                importlib.import_module("toy.late")  # as another thread may

    finders = [Finder(), Finder()]
    monkeypatch.setattr(sys, "meta_path", [*finders, *sys.meta_path])
    remove = install(lambda values: -1, "toy.late")
    assert importlib.util.find_spec("absent") is None and asked == finders and toy.late.total(TEN) == -1
    remove()


def private(newest: tuple[int, int] = (2, 10), parameters: str = "values, scale=1", sample: Any = (TEN, 2)) -> Private:
    return Private(newest, parameters, lambda: [sample])


def verdict_file(toy: Any) -> Path:
    return Path(toy.__file__).parents[1] / f"trial-{st.__version__}-toy-2.10.1rc1.json"


def store_verdict(toy: Any, function: Callable[..., Any], conditions: Private) -> None:
    """Do the child's work in this process. test_verdicts.py has real children."""
    verdict_file(toy).write_text(json.dumps({"total": trials.objection_from_trial(conditions, "toy", "total", function)}), encoding="ascii")


def scaled(values: Any, scale: int = 1) -> Any:
    return values.sum() * scale


def unscaled(values: Any, scale: int = 1) -> Any:
    return values.sum()


LATER = private(newest=(2, 9), sample=(TEN,))


@pytest.mark.parametrize(("function", "attribute", "conditions", "reason"), [
    (scaled, "total", private(newest=(1, 99)), "toy 2.10.1rc1 is not among the supported versions, which end with 1.x"),
    (scaled, "total", private(newest=(2, 9), parameters="values, scale=2"), "total has other parameters in toy 2.10.1rc1"),
    (scaled, "total", private(newest=(2, 9), parameters="values, *, scale=1"), "total has other parameters in toy 2.10.1rc1"),
    (unscaled, "total", private(newest=(2, 9)), "a trial call of total gave another result than the original"),
    (scaled, "total", private(newest=(2, 9), sample=(TEN, -1)), "a trial call of total gave other warnings than the original"),
    (lambda values: values.sum() + 1, "total", LATER, "a trial call of total gave another result than the original"),
    (lambda values: values.sum(dtype="f4"), "total", LATER, "a trial call of total gave another result than the original"),
    (lambda values: {}["key"], "total", LATER, "a trial call of total raised KeyError: 'key'"),
    (lambda values: require(False, "never"), "total", LATER, "a trial call of total was declined"),
    (scaled, "gone", private(), "toy has no gone")])
def test_a_private_hook_stays_out(toy: Any, capsys: pytest.CaptureFixture[str], function: Callable[..., Any], attribute: str,
                                  conditions: Private, reason: str) -> None:
    store_verdict(toy, function, conditions)
    for _ in range(2):
        with st.accelerate() as handle, warnings.catch_warnings():
            warnings.simplefilter("error")
            remove = install(function, attribute=attribute, name="sums", private=conditions)
            assert [repr(toy.total(TEN)) for _ in range(2)] == [repr(TEN.sum())] * 2
            remove()
        assert not handle.calls and f"sums: not accelerated: {reason}" in handle.report().splitlines()
    notices = [line for line in capsys.readouterr().err.splitlines() if "sums" in line]
    assert notices == [f"spiraltorch: sums is not accelerated: {reason}. The report lists all such functions."]
    with st.accelerate() as handle:
        assert "sums" not in handle.report()


@pytest.mark.parametrize(("function", "conditions"), [(scaled, private(newest=(2, 9))), (unscaled, private(parameters="other"))])
def test_a_later_minor_version_needs_more_than_a_known_one(toy: Any, capsys: pytest.CaptureFixture[str], function: Callable[..., Any],
                                                           conditions: Private) -> None:
    store_verdict(toy, function, conditions)
    with st.accelerate() as handle:
        install(function, private=conditions)
        assert toy.total(TEN) == 45
    assert handle.calls == {"toy.total": (1, 0)} and "toy" not in capsys.readouterr().err


def test_the_original_answers_until_the_verdict_is_complete(toy: Any) -> None:
    verdict_file(toy).touch()  # as the process that starts the child does
    with st.accelerate(report=True) as handle:
        install(lambda values: -1, private=LATER)
        for text, expected in (b"", 45), (b"\xff", 45), (b'{"total": nu', 45), (b'{"total": null}', -1):
            verdict_file(toy).write_bytes(text)
            assert toy.total(TEN) == expected
    assert "3 calls of toy.total: this toy is new, and its trial is still running" in handle.report()


@pytest.mark.parametrize(("text", "reason"), [("", "the trial of toy 2.10.1rc1 did not finish"), ("{}", "total has had no trial")])
def test_a_missing_verdict_lets_no_call_through(toy: Any, text: str, reason: str) -> None:
    verdict_file(toy).write_text(text, encoding="ascii")
    with st.accelerate() as handle:
        install(lambda values: -1, private=LATER)
        verdicts.verdict_on("toy")._deadline -= verdicts.TRIAL_SECONDS + 1
        assert toy.total(TEN) == 45
    assert reason in handle.report()


def test_looking_for_the_verdict_swallows_no_timeout(toy: Any) -> None:
    verdict_file(toy).touch()
    install(scaled, private=LATER)
    with mock.patch("json.load", side_effect=TimeoutError("from a signal handler")), pytest.raises(TimeoutError):
        toy.total(TEN)


def test_internals_that_a_trial_has_missed_do_not_break_a_later_version(toy: Any) -> None:
    store_verdict(toy, scaled, LATER)
    with st.accelerate(report=True) as handle:
        install(lambda values, scale=1: values.gone if scale == 3 else scaled(values, scale), private=private(newest=(2, 9)))
        assert toy.total(TEN, 3) == 135
    assert "the internals of toy have changed" in handle.report()


@pytest.mark.parametrize(("versions", "expected"), [({"since": (2, 10)}, -1), ({"since": (2, 11)}, 45), ({"before": (2, 11)}, -1),
                                                    ({"before": (2, 10)}, 45)])
def test_a_hook_for_other_versions_is_not_missed(toy: Any, versions: dict[str, Any], expected: int) -> None:
    with st.accelerate() as handle:
        install(lambda values: -1, **versions)
        assert toy.total(TEN) == expected
    assert "toy.total: not accelerated" not in handle.report()


def test_a_worker_leaves_the_notice_to_its_parent(toy: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(counts, "is_worker", True)
    install(scaled, attribute="gone")
    assert not capsys.readouterr().err


@pytest.mark.parametrize("is_closed", [False, True])
def test_the_notice_needs_no_standard_error(toy: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str],
                                            is_closed: bool) -> None:
    stream = io.StringIO()
    stream.close()
    monkeypatch.setattr(sys, "stderr", stream if is_closed else None)
    install(scaled, attribute="gone")
    assert not capsys.readouterr().out


def test_a_trial_call_compares_labels(toy: Any) -> None:
    pd = pytest.importorskip("pandas")
    conditions = private(sample=(pd.DataFrame({"a": TEN}),))
    assert "another result" in str(trials.objection_from_trial(conditions, "toy", "total", lambda values: values.sum().rename({"a": "b"})))


def test_a_known_version_has_no_trial(toy: Any) -> None:
    hook = mock.Mock(return_value=-1)
    install(hook, private=private())
    assert toy.total(TEN) == -1 and hook.call_count == 1 and not verdict_file(toy).exists()


def test_no_library_is_imported() -> None:
    code = """if True:
        import importlib.util, sys, spiraltorch
        handle = spiraltorch.accelerate()
        assert not {"numpy", "pandas", "scipy", "astropy", "bottleneck"} & set(sys.modules)
        if importlib.util.find_spec("scipy"):
            import scipy
            assert not {"scipy.stats", "scipy.ndimage", "scipy.signal", "pandas", "astropy", "bottleneck"} & set(sys.modules)
    """
    subprocess.run([sys.executable, "-c", code], check=True, timeout=900)


@pytest.mark.parametrize("module", ["spiraltorch.numpy", "spiraltorch._select.rows"])
def test_numpy_is_patched_if_this_package_imports_it_first(module: str) -> None:
    code = f"import spiraltorch; handle = spiraltorch.accelerate(); import {module}, numpy; print(numpy.median([1, 2]), handle.report())"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=900)
    assert done.stdout == "1.5 numpy.median: 1 of 1 calls accelerated\n", done.stderr


def test_the_clock_is_read_only_for_a_report(toy: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    readings = iter([1.0, 3.5])
    monkeypatch.setattr(counts, "time", types.SimpleNamespace(perf_counter=lambda: next(readings)))
    remove = install(lambda values: -1)
    with st.accelerate():
        toy.total(TEN[:2])
    with st.accelerate(report=True) as handle, pytest.warns(FutureWarning) as caught:
        toy.total(TEN, scale=-1)
    toy.total(TEN[:2])
    remove()
    assert handle.report().splitlines()[1] == "passed on: 2.500 s in 1 call of toy.total: this scale= is not supported"
    assert caught[0].filename == __file__


def test_the_original_answers_after_a_memory_error(toy: Any) -> None:
    with st.accelerate(report=True) as handle:
        install(mock.Mock(side_effect=MemoryError))
        assert toy.total(TEN) == 45
    assert "toy.total: there was not enough memory" in handle.report()
