# SPDX-License-Identifier: AGPL-3.0-or-later
"""Instances of public classes keep their attributes and their behavior, whether they are made today or were pickled by a release."""
import json
import pickle

import pytest

from library import RECORDED, RELEASED, Samples

pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")
from samples import OPAQUE, evaluate, is_assignable, matches, plain  # noqa: E402

RECORDS = [pytest.param(release, name, record, id=f"{release.name}-{name}") for release in RECORDED
           for name, record in json.loads((release / "objects.json").read_text(encoding="utf-8")).items()]
NEWEST = [each for each in RECORDS if each.values[0] == RECORDED[-1]]
PICKLED = [each for each in RECORDS if each.values[2]["pickled"]]


def require(record):
    for package in record["needs"].split(", ") if record["needs"] else []:
        pytest.importorskip(package, reason=f"{package} is not installed")


def check(it, record, release):
    for name, value in record["attributes"].items():
        assert matches(value, plain(getattr(it, name))), name
    assert [name for name in record["assignable"] if not is_assignable(it, name)] == []
    if record["use"]:
        result = plain(evaluate(record["use"], release, it))
        assert matches(record["result"], result), result


@pytest.mark.parametrize(("release", "name", "record"), NEWEST)
def test_new_objects(release, name, record):
    require(record)
    it = evaluate(record["make"], release)
    try:
        if record["pickled"]:
            check(pickle.loads(pickle.dumps(it)), record, release)
        check(it, record, release)
    finally:
        getattr(it, "close", lambda: None)()


@pytest.mark.parametrize(("release", "name", "record"), PICKLED)
def test_stored_pickles(release, name, record):
    require(record)
    check(pickle.loads((Samples(release, "pickles") / f"{name}.pickle").read_bytes()), record, release)


def test_pickled_warnings():
    """They are no stored work: when a class is deleted, delete its file."""
    for path in RELEASED.parent.glob("warnings/*.pickle"):
        warning = pickle.loads(path.read_bytes())
        assert (type(warning).__name__, warning.args) == (path.stem.rpartition(".")[2], ("text",))


def test_differences_are_found():
    assert matches({"a": [1.0, OPAQUE]}, {"a": [1.000001, 5], "new": 0})
    for other in ({"a": [1.01, 5]}, {"a": [1.0]}, {"a": [None, 5]}, {}):
        assert not matches({"a": [1.0, OPAQUE]}, other)
