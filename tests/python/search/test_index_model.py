# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random histories of one index file, with stale handles, shared ids, compactions, copies, racing creators, kills, threads and tasks.

The model keeps the contents of the file, and the list of saves that led to it. A save must raise exactly if its handle knows or has made a
save that this list lacks, or if both sides changed an id. Otherwise the file must equal the model.
"""
import asyncio
import contextlib
import contextvars
import itertools
import os
import random
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import numpy as np
import pytest

import spiraltorch as st

WORKERS, STEPS = 4, 200
BASIC = ["edit"] * 10 + ["save"] * 6 + ["compact", "compact", "refresh", "refresh", "resolve", "resolve", "back_up", "restore", "restart",
                                       "publish"]
ALL = BASIC + ["commit", "commit", "roll_back", "roll_back", "kill"]
SHARED = BASIC + ["share_among_threads", "share_among_tasks"] * 3


def contents(index):
    ids = list(index)
    assert len(set(ids)) == len(index)
    return dict(zip(ids, index.vectors(ids)[:, 0].tolist(), strict=True)) if ids else {}


def applied(base, changes):
    return {key: value for key, value in {**base, **changes}.items() if value is not None}


class Worker:
    def __init__(self, index, model):
        self.index, self.base, self.changes = index, model.saved, {}  # None in changes is a removal
        self.known_save, self.own_save = model.saves[-1], None
        self.filtered = [model.key(number) for number in range(0, 200, 2)]
        self.filter = index.filter(self.filtered)

    def has_unsaved_rows(self):
        return applied(self.base, self.changes) != self.base


class Model:
    def __init__(self, path, seed, races):
        self.path, self.rng, self.values = path, random.Random(seed), itertools.count(1)
        self.key, self.dim = (str, int)[seed % 2], (2, 32)[seed // 2 % 2]
        self.ascends = seed % 3 == 0  # such integer ids are found without a table
        self.saved = {self.key(number): 0.0 for number in range(self.rng.choice([WORKERS, 60]))}
        self.saves, self.backup = [None, object()], None
        if races:
            self.barrier = Barrier(WORKERS)
            with ThreadPoolExecutor(WORKERS) as pool:
                list(pool.map(self.create, range(WORKERS)))
        else:
            st.Index(np.zeros((len(self.saved), self.dim), "f4"), list(self.saved)).save(path)
        self.workers = [Worker(st.Index.load(path), self) for _ in range(WORKERS)]

    def create(self, number):
        ids = list(self.saved)[number::WORKERS]
        self.barrier.wait()
        with st.Index.open(self.path).transaction() as index:
            index.add(np.zeros((len(ids), self.dim), "f4"), ids)

    def edit(self, worker, index=None):
        index = worker.index if index is None else index
        value, key = next(self.values), self.key(self.rng.randrange(50, 80))
        if self.rng.random() < 0.35:
            assert index.remove([key]) == (key in applied(worker.base, worker.changes))
            worker.changes[key] = None
        else:
            key = self.key(60 + value) if self.ascends else key
            index.add(np.full(self.dim, value, "f4"), [key], replace=True)
            worker.changes[key] = value

    def conflicts(self, worker):
        return {key for key, value in worker.changes.items()
                if self.saved.get(key) != worker.base.get(key) and (value is not None or key in self.saved)}

    def catch_up(self, worker, call, needs_own_save, needs_known_save=False):
        """Make a call that takes in the file, and return whether it has succeeded."""
        needs_known_save |= worker.has_unsaved_rows()
        is_lost = needs_own_save and worker.own_save not in self.saves
        is_lost |= needs_known_save and worker.known_save not in self.saves
        if is_lost or self.conflicts(worker):
            named = [f'id "?{key}"?[; ]' for key in self.conflicts(worker)]
            with pytest.raises(st.Error, match="|".join(named + ["replacing it"] * is_lost)):
                call()
            return False
        call()
        worker.base, worker.known_save = self.saved, self.saves[-1]
        return True

    def record_save(self, worker, rewrites=False):
        if rewrites or worker.has_unsaved_rows():
            self.saves = [*self.saves, object()]
        if rewrites or worker.changes:
            worker.own_save = self.saves[-1]
        self.saved = applied(self.saved, worker.changes)
        worker.base, worker.known_save, worker.changes = self.saved, self.saves[-1], {}

    def acknowledge(self, worker, rewrites=False):
        self.record_save(worker, rewrites)
        assert list(worker.index) == list(st.Index.load(self.path))

    def save(self, worker):
        if self.catch_up(worker, worker.index.save, True, True):
            self.acknowledge(worker)

    def compact(self, worker):
        if self.catch_up(worker, worker.index.compact, True, True):
            self.acknowledge(worker, rewrites=True)

    def refresh(self, worker):
        self.catch_up(worker, worker.index.refresh, False)

    def resolve(self, worker):
        keep = self.rng.choice(["ours", "theirs"])
        worker.index.refresh(keep=keep)
        for key in self.conflicts(worker) if keep == "theirs" else ():
            del worker.changes[key]
        worker.base, worker.known_save = self.saved, self.saves[-1]
        if worker.own_save not in self.saves:
            worker.own_save = None

    def commit(self, worker, fails=False):
        transaction, before = worker.index.transaction(), dict(worker.changes)
        if not self.catch_up(worker, transaction.__enter__, True):
            return
        for _ in range(self.rng.randrange(6)):
            self.edit(worker)
            self.check(worker)
        self.end(worker, transaction, before, fails)

    def end(self, worker, transaction, before, fails):
        if fails:
            assert not transaction.__exit__(KeyError, KeyError(), None)
            worker.changes = before
        else:
            transaction.__exit__(None, None, None)
            self.acknowledge(worker)

    def share_among_threads(self, worker):
        """Begin, use and end a transaction in random threads. Another request's change must wait, and outlast a rollback."""
        def run(call, *arguments):
            return self.rng.choice(pools).submit(contextvars.Context().run, call, *arguments).result(10)

        transaction, before, yielded = worker.index.transaction(), dict(worker.changes), []
        with ThreadPoolExecutor(1) as first, ThreadPoolExecutor(1) as second, ThreadPoolExecutor(1) as third:
            pools = [first, second, third]
            if not self.catch_up(worker, lambda: yielded.append(run(transaction.__enter__)), True):
                return
            value, key = next(self.values), self.key(self.rng.randrange(50, 80))
            waiting = pools.pop(self.rng.randrange(3)).submit(worker.index.add, np.full(self.dim, value, "f4"), [key], replace=True)
            for _ in range(self.rng.randrange(6)):
                run(self.edit, worker, yielded[0])
                self.check(worker)
            assert not waiting.done()
            fails = self.rng.random() < 0.5
            run(transaction.__exit__, *((KeyError, KeyError(), None) if fails else (None, None, None)))
            waiting.result(10)
        if fails:
            worker.changes = before
        else:
            self.record_save(worker)
        worker.changes[key] = value

    def share_among_tasks(self, worker):
        """Interleave a transaction and its child tasks with another task, whose changes must raise until the transaction has ended."""
        async def edit():
            self.edit(worker)

        async def transact():
            transaction, before = worker.index.transaction(), dict(worker.changes)
            if self.catch_up(worker, transaction.__enter__, True):
                is_open.set()
                for _ in range(self.rng.randrange(4)):
                    await self.rng.choice([edit, lambda: asyncio.create_task(edit())])()
                self.end(worker, transaction, before, self.rng.random() < 0.5)
                is_open.clear()

        async def interfere():
            for _ in range(4):
                with pytest.raises(st.Error, match="another task's") if is_open.is_set() else contextlib.nullcontext():
                    await edit()
                self.check(worker)
                await asyncio.sleep(0)

        async def main():
            await asyncio.gather(interfere(), transact())

        is_open = asyncio.Event()
        asyncio.run(main())

    def roll_back(self, worker):
        self.commit(worker, fails=True)

    def back_up(self, worker):
        self.backup = shutil.copy(self.path, f"{self.path}.backup"), self.saved, self.saves

    def restore(self, worker):
        """Swap the file with its backup, so that a lost save can come back later."""
        if self.backup is not None:
            copy, saved, saves = self.backup
            os.replace(copy, f"{self.path}.restored")
            self.back_up(worker)
            os.replace(f"{self.path}.restored", self.path)
            self.saved, self.saves = saved, saves

    def publish(self, worker):
        """Rename a job's copy into place. Another worker may have saved since the job loaded the file."""
        self.compact(Worker(st.Index.load(self.path), self))  # so that the file has stamps
        job, saves = Worker(st.Index.load(self.path), self), self.saves
        self.edit(job)
        if self.rng.random() < 0.5:
            self.save(worker)
        job.index.save(f"{self.path}.new")
        os.replace(f"{self.path}.new", self.path)
        self.saved, self.saves = applied(job.base, job.changes), [*saves, object()]

    def restart(self, worker):
        self.workers[self.workers.index(worker)] = Worker(st.Index.load(self.path), self)

    def kill(self, worker):
        """Kill a process that keeps setting two ids to a counter, soon after its first acknowledged save."""
        keys, first = [self.key(50), self.key(51)], -10_000 * next(self.values)
        read, write = os.pipe()
        child = os.fork()
        if child == 0:
            try:
                index = st.Index.open(self.path)
                for step in range(1, 1000):
                    with index.transaction():
                        for key in keys:
                            index.add(np.full(self.dim, first + step, "f4"), [key], replace=True)
                    os.write(write, b".")
                    if step % 2:
                        index.compact()
            finally:
                os._exit(1)
        os.close(write)
        with open(read, "rb") as acknowledgements:
            assert acknowledgements.read(1)
            time.sleep(self.rng.uniform(0, 0.003))
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
            acknowledged = first + 1 + len(acknowledgements.read())
        value = contents(st.Index.load(self.path))[keys[0]]
        assert value in (acknowledged, acknowledged + 1)
        self.saved, self.saves = {**self.saved, **dict.fromkeys(keys, value)}, [*self.saves, object()]

    def check(self, worker):
        expected = applied(worker.base, worker.changes)
        assert contents(worker.index) == expected and contents(st.Index.load(self.path, check=True)) == self.saved
        found = worker.index.within(np.zeros(self.dim, "f4"), np.inf, search=worker.filter).ids.tolist()
        assert sorted(found) == sorted(expected.keys() & worker.filtered)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("actions", [BASIC, ALL, SHARED], ids=["saves", "transactions", "threads and tasks"])
def test_no_acknowledged_change_is_lost_silently(tmp_path, actions, seed):
    if "kill" in actions and not hasattr(os, "fork"):
        pytest.skip("needs fork")
    model = Model(tmp_path / "a.index", seed, races=actions is ALL)
    for _ in range(STEPS):
        worker = model.rng.choice(model.workers)
        getattr(model, model.rng.choice(actions))(worker)
        model.check(worker)
