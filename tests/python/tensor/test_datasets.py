# SPDX-License-Identifier: AGPL-3.0-or-later
"""Streams, splits, combinations of datasets, samplers and collation."""
import collections.abc

import pytest

import spiraltorch as st
from spiraltorch.utils import data


class Stream(data.IterableDataset[int]):
    def __iter__(self):
        assert data.get_worker_info() is None
        return iter(range(5))


def batches(*args, **options):
    return [batch.tolist() for batch in data.DataLoader(*args, **options)]


def test_streams():
    assert batches(Stream(), 2) == [[0, 1], [2, 3], [4]] and batches(Stream() + Stream(), 4, drop_last=True) == [[0, 1, 2, 3], [4, 0, 1, 2]]
    assert list(data.DataLoader(Stream(), None)) == list(Stream()) == [0, 1, 2, 3, 4]
    assert Stream() and not isinstance(Stream(), collections.abc.Sized)
    with pytest.raises(TypeError):
        len(data.DataLoader(Stream()))
    with pytest.raises(ValueError, match="IterableDataset"):
        data.DataLoader(Stream(), shuffle=True)
    assert len(data.DataLoader(type("Sized", (Stream,), {"__len__": lambda self: 5})(), 2)) == 3


def test_a_dataset_without_a_length_can_be_listed():
    assert list(type("Letters", (data.Dataset,), {"__getitem__": lambda self, index: "ab"[index]})()) == ["a", "b"]


def test_random_split():
    parts = data.random_split(range(10, 21), [0.5, 0.3, 0.2], st.Generator().manual_seed(1))
    assert list(map(len, parts)) == [6, 3, 2] and sorted(x for part in parts for x in part) == list(range(10, 21))
    again = data.random_split(range(10, 21), [6, 3, 2], generator=st.Generator().manual_seed(1))
    assert list(again[0]) == list(parts[0]) != list(range(10, 16))
    for lengths in ([5, 5], [12, -1], [0.5, 0.4], []):
        with pytest.raises(ValueError, match="lengths"):
            data.random_split(range(11), lengths)


def test_combinations():
    rows = data.TensorDataset(st.arange(6) * 10)
    nested = data.Subset(data.Subset(rows, [5, 3, 1]), st.tensor([2, 0]))
    assert [x.tolist() for x, in data.DataLoader(nested, 2)] == [[10, 50]] and nested[1][0] == 50
    joined = data.ConcatDataset(["ab", "", "c"]) + "de"
    assert "".join(joined) == "abcde" and joined[-2] == "d"
    assert data.StackDataset("ab", [1, 2])[1] == ("b", 2) and data.StackDataset(x="ab")[0] == {"x": "a"}
    with pytest.raises(ValueError, match="lengths"):
        data.StackDataset("ab", [1])


def test_a_dataset_may_load_a_batch_at_once():
    class Bulk(data.Dataset):
        def __getitems__(self, indices):
            return [10 * index + len(indices) for index in indices]

    assert batches(Bulk(), batch_sampler=data.BatchSampler([3, 1, 2], 2, False)) == [[32, 12], [21]]


def test_samplers():
    generator = st.Generator().manual_seed(2)
    order = list(data.SubsetRandomSampler(range(20, 40), generator))
    assert order != sorted(order) == list(range(20, 40))
    counts = collections.Counter(data.WeightedRandomSampler([1, 0, 3], 2000, generator=generator))
    assert counts[1] == 0 and counts[2] == pytest.approx(1500, abs=80)
    assert sorted(data.WeightedRandomSampler([1, 0, 3], 2, replacement=False)) == [0, 2]
    assert [len(data.BatchSampler(range(5), 2, drop)) for drop in (False, True)] == [3, 2]


def test_samples_that_cannot_be_collated():
    with pytest.raises(ValueError, match=r"lengths \[1, 2\]"):
        data.default_collate([[1], [2, 3]])
    with pytest.raises(TypeError, match="NoneType"):
        data.default_collate([None, None])
