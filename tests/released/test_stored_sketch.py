# SPDX-License-Identifier: AGPL-3.0-or-later
"""A sketch that release 0.2 wrote is read by this build, and means what docs/reference/file-formats.md says."""
import ctypes
import hashlib
import math
import struct

from library import RELEASED, Library

STORED = (RELEASED.parent / "2/times.sketch").read_bytes()
# What was added beside one NaN, and what stands for it at an error of 0.001.
ELEMENTS = [-math.inf, -1e308, -2.5, -0.0, 0.0, 5e-324, 0.1, *[1.0] * 300, 1025.0, 4097.0, math.inf, math.inf]
ROUNDED = [{0.1: 819 / 8192, 1025.0: 1026.0}.get(element, element) for element in ELEMENTS]
NEAREST, NAN_OMITTED, F64 = 4, 1, 2


def doubles(numbers):
    return (ctypes.c_double * len(numbers))(*numbers)


def ranks_of(library, sketch, count):
    q, values = doubles([rank / (count - 1) for rank in range(count)]), doubles([0] * count)
    library.call("st_sketch_quantiles", sketch, NEAREST, NAN_OMITTED, q, ctypes.c_int64(count), values)
    return list(values)


def test_the_file_is_that_of_the_release():
    assert hashlib.sha256(STORED).hexdigest() == "e685d9d592cb7fe68ca0874efe35e2c314ffbbd4bfaa56d3b54b7cd8d98e814d"


def test_it_merges_with_a_new_one():
    library, count = Library(), len(ELEMENTS)
    stored = library.make("st_sketch_from_bytes", None, STORED, ctypes.c_int64(len(STORED)))
    new = library.make("st_sketch_open", None, ctypes.c_double(0.001))
    library.call("st_sketch_add", new, F64, doubles(ELEMENTS), ctypes.c_int64(count), ctypes.c_int64(1))
    assert ranks_of(library, stored, count) == ROUNDED
    library.call("st_sketch_merge", new, stored)
    assert ranks_of(library, new, 2 * count)[4:-6] == sorted(ROUNDED * 2)[4:-6]  # the ends are exact only once
    for sketch in (stored, new):
        library.functions.st_sketch_close(sketch)


def test_the_page_describes_it():
    assert struct.unpack_from("<8sIIddqqq", STORED) == (b"\x89STQ\r\n\x1a\n", 1, 9, -1e308, 4097.0, 1, 1, 2)
    numbers, number, shift = [], 0, 0
    for byte in STORED[56:-8]:
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            numbers.append(number)
            number = shift = 0

    def bin_of(element):
        fraction, exponent = math.frexp(abs(element))
        return 0 if element == 0 else int(math.copysign(1 + (exponent + 1073) * 512 + math.floor(fraction * 1024 + 0.5) - 512, element))

    bins = [bin_of(-1e308) + sum(numbers[1:at:2]) for at in range(0, len(numbers), 2) for _ in range(numbers[at])]
    assert bins == [bin_of(element) for element in ELEMENTS if math.isfinite(element)]
