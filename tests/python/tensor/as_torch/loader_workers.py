# SPDX-License-Identifier: AGPL-3.0-or-later
"""usage: python -m spiraltorch loader_workers.py load|hang START_METHOD. See test_loader_workers.py."""
import multiprocessing
import os
import sys
import time

import torch
from torch.utils.data import DataLoader, Dataset


class Rows(Dataset):
    def __init__(self):
        self.rows = torch.arange(4.0)[:, None].repeat(1, 50_000)
        self.visits, self.total = torch.zeros(4).share_memory_(), multiprocessing.Value("i")

    def __len__(self):
        return 4

    def __getitem__(self, index):
        self.visits[index] += 1
        with self.total.get_lock():
            self.total.value += 1
        row = self.rows[index]
        row += 1  # a view
        return self.rows[index]


class Fatal(Rows):
    """A worker dies while it unpickles this."""

    def __reduce__(self):
        return os._exit, (7,), vars(self)


class Unknown(Rows):
    def __reduce__(self):
        return int, ("not a number",)


def load():
    rows = Rows()
    loader = DataLoader(rows, 2, num_workers=2, persistent_workers=True)
    assert [batch[:, -1].tolist() for _ in range(2) for batch in loader] == [[1, 2], [3, 4], [2, 3], [4, 5]]
    assert rows.visits.tolist() == [2] * 4 and rows.total.value == 8 and rows.rows[0, 0] == 0
    for dataset, kind, text in ((Fatal(), RuntimeError, "exit code 7"), (Unknown(), ValueError, "not a number")):
        try:
            iter(DataLoader(dataset, num_workers=1))
        except kind as error:
            assert text in str(error), error
        else:
            raise AssertionError(text)


def sleep(batch):
    sys.modules["spiraltorch.utils.data._utils.worker_loop"].GRACE_SECONDS = 0.1  # for a quick test
    print("stuck", flush=True)
    time.sleep(1000)


def hang():
    batches = iter(DataLoader([0], num_workers=2, collate_fn=sleep))
    next(batches)


if __name__ == "__main__":
    multiprocessing.set_start_method(sys.argv[2])
    {"load": load, "hang": hang}[sys.argv[1]]()
