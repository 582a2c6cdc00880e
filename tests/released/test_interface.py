# SPDX-License-Identifier: AGPL-3.0-or-later
"""The build has the interface that interface.txt lists, so that none of it disappears or changes unnoticed."""

import inspect
import subprocess
import sys

import interface
import numpy as np
import pytest

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")

LISTED = interface.LIST.read_text(encoding="utf-8").splitlines()
REWRITE = "run tests/released/interface.py, and commit interface.txt"


@pytest.fixture(scope="module")
def present(tmp_path_factory):
    """It is listed in a new process, because other tests patch the package."""
    path = tmp_path_factory.mktemp("interface") / "interface.txt"
    subprocess.run([sys.executable, interface.__file__, path], check=True, timeout=900)
    return set(path.read_text(encoding="utf-8").splitlines())


def test_nothing_disappeared_or_changed(present):
    gone = "\n".join(line for line in LISTED if line not in present)
    assert not gone, f"If this is intended, {REWRITE}, with the upgrade step in CHANGELOG.md if a program can break:\n{gone}"


def test_additions_are_listed(present):
    added = "\n".join(sorted(present.difference(LISTED)))
    assert not added, f"To list these, {REWRITE}:\n{added}"


def test_the_list_is_sorted_and_has_every_kind_of_entry():
    assert sorted(set(LISTED)) == LISTED
    for start in ("c rank.h st_rank(", "c rank.h ST_TOPK", "c rank.h st_plan: ", "cli kdsl eval: --rows", "python spiraltorch.topk(x"):
        assert any(line.startswith(start) for line in LISTED), start


def test_submodules_need_no_import_of_their_own():
    names = "accelerator amp autograd backends bilevel causal cuda distributed distributions fft kdsl lorentz mesh models nn "
    names += "nn.functional nn.init nn.utils optim optim.lr_scheduler planning poincare statistics tuning utils.data zspace"
    program = "import spiraltorch as st; " + "; ".join(f"st.{name}" for name in names.split())
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr


ROWS = np.array([[3, 1, np.nan, 1, 2], [5, -0.0, 0, 9, 9], [1, 2, 3, 4, 8], [7, 7, 7, 7, 6]], np.float32)
REQUIRED = dict.fromkeys(("topk", "top_k", "topk2d", "midk2d", "bottomk2d", "stream_topk"), (3,))
REQUIRED |= {"rank_window": (1, 4), "band_compact": (1, 5), "quantile": (0.3,), "trimmed_mean": (0.2,), "median": ()}


def as_lists(result):
    return [np.asarray(part).tolist() for part in (result if isinstance(result, tuple) else [result])]


@pytest.mark.parametrize("name", REQUIRED)
def test_a_signature_shows_the_real_defaults(name):
    """The signature of a function in C comes from its docstring."""
    function = getattr(st, name)
    defaults = {each.name: each.default for each in inspect.signature(function).parameters.values() if each.default is not each.empty}
    assert len(defaults) >= 2
    for rows in (ROWS, ROWS[1:, 1:]):
        arguments = [[*rows] if name == "stream_topk" else rows, *REQUIRED[name]]
        assert repr(as_lists(function(*arguments))) == repr(as_lists(function(*arguments, **defaults)))


def test_an_error_has_its_status_and_message():
    with pytest.raises(st.Error) as caught:
        st.topk(ROWS, 2, nan="error")
    assert caught.value.status == "ST_E_NAN" and caught.value.message in str(caught.value)
