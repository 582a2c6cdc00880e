# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records the files that a release stores, which the tests of this folder then open with every later build.

usage: PYTHONPATH=BUILD/python python3 tests/released/record.py tests/released/N

This needs the optional packages that the Python package imports, polars, and the oldest supported NumPy, whose pickles every later one
reads. Put files that the release wrote into N/stored first, including those that the samples read from STORED.
Until the release is tagged, run this again whenever a class changes. It writes:

    objects.json      the attributes and the behavior of an instance of each public class (see samples.py)
    pickles/          those instances that can be pickled
    reused.txt        the pickles and stored files that were left out, each with its identical copy in an earlier record
    SHA256SUMS        of everything in the folder, as a stored file is never edited
"""
import copyreg
import hashlib
import json
import pickle
import re
import shutil
import sys
from pathlib import Path

import samples
import samples_0_3
import samples_0_4
import samples_0_5
import samples_0_6
import samples_0_7
import samples_0_12
from interface import first_paths, public_modules
from library import RECORDED, RELEASED, restore

# Classes that have no sample. Their instances need a GPU or other processes, change the whole process, write logs, or are warnings.
WITHOUT_SAMPLE = re.compile(r"spiraltorch\.(on_cuda\.CudaArray|cuda\.(Event|Stream|\w+Tensor)|"
                            r"distributed\.Work|multiprocessing\.\w+|Acceleration|utils\.tensorboard\.SummaryWriter|[\w.]+Warning)")


def pickled(thing):
    """None if the object does not survive pickling."""
    if isinstance(thing, BaseException):  # importing Dask registers tblib, whose pickles need it and contain local paths
        copyreg.dispatch_table.pop(type(thing), None)
    try:
        content = pickle.dumps(thing, 4)
        pickle.loads(content)
    except (TypeError, ValueError, AttributeError, pickle.PicklingError):
        return None
    return content


def record_objects(release, public):
    all_samples = samples_0_7.SAMPLES | samples_0_6.SAMPLES | samples_0_5.SAMPLES | samples_0_4.SAMPLES | samples_0_3.SAMPLES
    all_samples |= samples.SAMPLES | samples_0_12.SAMPLES
    needs = samples.NEEDS | samples_0_7.NEEDS | samples_0_12.NEEDS
    for cls, path in public.items():
        if hasattr(cls, "_fields"):
            all_samples.setdefault(path.partition(".")[2], (f"st.{path.partition('.')[2]}(*range({len(cls._fields)}))", "it"))

    (release / "pickles").mkdir()
    records, left = {}, {cls for cls, path in public.items() if isinstance(cls, type) and not WITHOUT_SAMPLE.fullmatch(path)}
    for name, (make, use) in sorted(all_samples.items()):
        it = samples.evaluate(make, release)
        left = {cls for cls in left if not any(isinstance(part, cls) for part in (it if type(it) is tuple else [it]))}
        content, values = pickled(it), samples.attributes(it)
        if content is not None:
            (release / f"pickles/{name}.pickle").write_bytes(content)

        records[name] = {"make": make, "needs": needs.get(name), "use": use,
                         "pickled": content is not None,
                         "attributes": {word: samples.plain(value) if use else samples.OPAQUE for word, value in values.items()},
                         "assignable": [word for word in values if samples.is_assignable(it, word)],
                         "result": use and samples.plain(samples.evaluate(use, release, it))}
        getattr(it, "close", lambda: None)()

    if left:
        sys.exit(f"samples.py has no instance of {', '.join(sorted(public[cls] for cls in left))}")

    lines = [f"{json.dumps(name)}: {json.dumps(record)}" for name, record in records.items()]
    (release / "objects.json").write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def samples_in(release):
    return sorted([*release.glob("pickles/*"), *release.glob("stored/*")])


def leave_out_repeated_samples(release):
    """Delete the samples that an earlier record has byte for byte, and yield the lines of reused.txt."""
    earlier = {path.read_bytes(): path for record in reversed(RECORDED) if record != release for path in samples_in(record)}
    for path in samples_in(release):
        if first := earlier.get(path.read_bytes()):
            path.unlink()
            yield f"{path.relative_to(release)} {first.relative_to(RELEASED.parent)}"


def main(release):
    def write(name, lines):
        (release / name).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")

    restore(release, "stored", release)
    shutil.rmtree(release / "pickles", ignore_errors=True)
    for name in ("SHA256SUMS", "reused.txt"):
        (release / name).unlink(missing_ok=True)

    record_objects(release, first_paths(public_modules()[0]))
    write("reused.txt", leave_out_repeated_samples(release))
    files = sorted(path for path in release.rglob("*") if path.is_file())
    write("SHA256SUMS", (f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(release)}" for path in files))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve())
