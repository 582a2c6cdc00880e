#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Patches from a file into a fractal scheduler, against a loop that only reads the same file."""
import argparse
import array
import ctypes
import os
import pathlib
import random
import statistics
import struct
import sys
import tempfile
import time

import report

BLOCK = 1 << 20
CAPACITY = 64

ABOUT = """\
Streams a file of patches into a fractal scheduler of 64, which recycles all but the last, and reads the same file with
nothing but pread, in turns and in one run, so that both meet the same machine and the same cache.

  pread loop    os.preadv into one buffer of 1 MiB, from the first byte to the last; nothing is done with the bytes
  SpiralTorch   st_fractal_stream_open, _push of all patches, _close: reading, checking every element, copying into the ring
  Speedup       median of each round's loop time / SpiralTorch's time: 1 is the speed of one reading thread
"""


def arguments():
    parser = argparse.ArgumentParser(description=ABOUT, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--library", default="build/release/libspiraltorch.so", help="default: build/release/libspiraltorch.so")
    parser.add_argument("--gigabytes", type=float, default=1, metavar="N",
                        help="size of each file in units of 10^9 bytes (default: 1)")
    parser.add_argument("--elements", default="61,1021,16381", metavar="N,...", help="sizes of a relation (default: 61,1021,16381)")
    parser.add_argument("--folder", default=None, help="where the files are made (default: the temporary folder)")
    parser.add_argument("--rounds", type=int, default=9, metavar="R", help="measurements of each kind (default: 9)")
    parser.add_argument("--cache", choices=["warm", "cold"], default="warm",
                        help="warm: the file is read before the first round (default)")
    options = parser.parse_args()
    options.elements = [int(text) for text in options.elements.split(",")]
    if options.rounds < 1 or min(options.elements) < 1 or options.gigabytes <= 0:
        parser.error("--rounds and --elements are at least 1, and --gigabytes is above 0")
    return options


def write_patches(path, size, elements):
    """Writes a .npy file of about `size` bytes, the same 1,000 patches over and over; returns how many there are."""
    generator = random.Random(1)
    some = array.array("f")
    for depth in range(1000):
        some.extend([generator.random(), generator.random(), depth])
        some.extend(array.array("f", [generator.random()]) * elements)
    some = some.tobytes()
    times = max(1, round(size / len(some)))
    header = f"{{'descr': '<f4', 'fortran_order': False, 'shape': ({1000 * times}, {3 + elements}), }}".encode()
    header = header.ljust(118 - 1) + b"\n"
    with open(path, "wb") as file:
        file.write(b"\x93NUMPY\x01\x00" + struct.pack("<H", len(header)) + header)
        for _ in range(times):
            file.write(some)
        file.flush()
        os.fsync(file.fileno())
    return 1000 * times


def read_loop(path):
    """Seconds to read the file."""
    buffer = [bytearray(BLOCK)]
    start = time.perf_counter()
    descriptor = os.open(path, os.O_RDONLY)
    at = 0
    while (count := os.preadv(descriptor, buffer, at)) > 0:
        at += count
    os.close(descriptor)
    return time.perf_counter() - start


class Scheduler:
    def __init__(self, library, elements):
        self.library = ctypes.CDLL(os.path.abspath(library))
        self.library.st_last_message.restype = ctypes.c_char_p
        self.handle = ctypes.c_void_p()
        self.call("st_fractal_scheduler_create", None, ctypes.c_int64(CAPACITY), ctypes.c_int64(1), ctypes.c_int64(elements),
                  ctypes.byref(self.handle))

    def call(self, name, *values):
        if getattr(self.library, name)(*values) != 0:
            sys.exit(self.library.st_last_message().decode())

    def stream(self, path, patches):
        """Seconds to push all patches of a file."""
        stream, pushed = ctypes.c_void_p(), ctypes.c_int64()
        start = time.perf_counter()
        self.call("st_fractal_stream_open", self.handle, os.fsencode(path), ctypes.byref(stream))
        self.call("st_fractal_stream_push", stream, ctypes.c_int64(1 << 62), ctypes.byref(pushed))
        self.library.st_fractal_stream_close(stream)
        seconds = time.perf_counter() - start
        if pushed.value != patches:
            sys.exit(f"{pushed.value} patches were pushed, not {patches}")
        return seconds


def forget(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    os.close(descriptor)


def measure(options, path, elements):
    patches = write_patches(path, options.gigabytes * 1e9, elements)
    scheduler = Scheduler(options.library, elements)
    ways = {"loop": lambda: read_loop(path), "ours": lambda: scheduler.stream(path, patches)}
    times = {"loop": [], "ours": []}
    read_loop(path)
    for turn in range(options.rounds):
        for way in ("loop", "ours") if turn % 2 == 0 else ("ours", "loop"):
            if options.cache == "cold":
                forget(path)
            times[way].append(ways[way]())
    size = path.stat().st_size
    loop, ours = (statistics.median(times[way]) for way in ("loop", "ours"))
    ratio = statistics.median(a / b for a, b in zip(times["loop"], times["ours"]))
    return elements, round(patches / ours, -3), size / ours / 1e9, size / loop / 1e9, ratio


def main():
    options = arguments()
    with tempfile.TemporaryDirectory(prefix="fractal_stream-", dir=options.folder) as folder:
        rows = [measure(options, pathlib.Path(folder) / "patches.npy", elements) for elements in options.elements]
    print(f"Files of {options.gigabytes:g} GB, {options.cache} cache, medians of {options.rounds} rounds, {os.cpu_count()} CPUs.\n")
    report.print_table(["Elements per patch", "Patches/s", "SpiralTorch (GB/s)", "`pread` loop (GB/s)", "Speedup"], rows)
    report.print_slower({f"{row[0]:,} elements": row[-1] for row in rows})


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
