# SPDX-License-Identifier: AGPL-3.0-or-later
"""PyTorch's environment variables that override `weights_only`."""
import argparse
import io
import pickle

import pytest

import spiraltorch as st

pytestmark = pytest.mark.filterwarnings("error")
FORBID, ALLOW = "TORCH_FORCE_WEIGHTS_ONLY_LOAD", "TORCH_FORCE_NO_WEIGHTS_ONLY_LOAD"


@pytest.fixture
def load():
    file = io.BytesIO()
    st.save(argparse.Namespace(lr=0.5), file)
    return lambda **options: st.load(io.BytesIO(file.getvalue()), **options).lr


@pytest.mark.parametrize("value", ["1", "y", "YES", "True"])
def test_forbidding_overrides_the_argument(load, monkeypatch, value):
    monkeypatch.setenv(FORBID, value)
    with pytest.raises(pickle.UnpicklingError, match=FORBID):
        load(weights_only=False)
    with st.serialization.safe_globals([argparse.Namespace]):
        assert load(weights_only=False) == 0.5


def test_allowing_changes_only_the_default(load, monkeypatch):
    monkeypatch.setenv(ALLOW, "1")
    monkeypatch.setattr("spiraltorch._core.torch_mode.has_torch_defaults", True)
    with pytest.warns(UserWarning, match=ALLOW) as caught:
        assert load() == 0.5
    assert caught[0].filename == __file__ and load(weights_only=False) == 0.5
    with pytest.raises(pickle.UnpicklingError):
        load(weights_only=True)
    monkeypatch.setattr("spiraltorch._core.torch_mode.has_torch_defaults", False)
    with pytest.raises(pickle.UnpicklingError):
        load()


def test_other_settings(load, monkeypatch):
    monkeypatch.setenv(FORBID, "0")
    assert load(weights_only=False) == 0.5
    monkeypatch.setenv(FORBID, "enabled")
    with pytest.warns(UserWarning, match="'enabled' is ignored"):
        assert load(weights_only=False) == 0.5
    monkeypatch.setenv(FORBID, "1")
    monkeypatch.setenv(ALLOW, "1")
    with pytest.raises(RuntimeError, match="both set"):
        load()
