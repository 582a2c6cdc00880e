# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs on any number of ranks: collectives on special values give every rank the same bits, and the values that NumPy computes."""
import itertools
import math
import os
import typing
import warnings

import numpy

import spiraltorch as st
from spiraltorch import distributed as dist
from spiraltorch import nn

Op = dist.ReduceOp
SPECIAL = [math.nan, -math.nan, math.inf, -math.inf, 0.0, -0.0, 1.5, -3.0]
FLOATS = {st.float64: st.int64, st.float32: st.int32, st.float16: st.int16, st.bfloat16: st.int16}  # with the integers of their size
UFUNCS = {Op.SUM: numpy.add, Op.PRODUCT: numpy.multiply, Op.MIN: numpy.minimum, Op.MAX: numpy.maximum, Op.BAND: numpy.bitwise_and,
          Op.BOR: numpy.bitwise_or, Op.BXOR: numpy.bitwise_xor}


def bits(x: st.Tensor) -> bytes:
    return bytes(x.detach().reshape(-1).view(st.uint8).numpy())


def reduced(rows: typing.Any, dtype: st.dtype, op: dist.ReduceOp) -> typing.Any:
    """Reduce row r of rank r, and check that all ranks have the same bits."""
    x, results = st.tensor(rows[dist.get_rank()], dtype=dtype), [None] * len(rows)
    dist.all_reduce(x, op)
    dist.all_gather_object(results, bits(x))
    assert len(set(results)) == 1 and x.dtype is dtype, f"{dtype}, {op}: the ranks differ"
    return x.numpy()


def check_floats(size: int) -> None:
    combinations = numpy.array(list(itertools.product(SPECIAL, repeat=size))).T
    # MPI chooses its algorithm by the length.
    for rows in (combinations[:, 1:2], combinations[:, :0], combinations[:, ::7], numpy.tile(combinations, 40)):
        for dtype, op in itertools.product(FLOATS, (Op.SUM, Op.AVG, Op.PRODUCT, Op.MIN, Op.MAX)):
            found = reduced(rows, dtype, op)
            with numpy.errstate(invalid="ignore"):
                expected = rows.mean(0) if op is Op.AVG else UFUNCS[op].reduce(rows)
            numpy.testing.assert_array_equal(found, expected, f"{dtype}, {op}")
            is_negative = numpy.signbit(rows)
            signs = is_negative.any(0) if op is Op.MIN else is_negative.sum(0) % 2 == 1 if op is Op.PRODUCT else is_negative.all(0)
            assert (numpy.signbit(found) == signs)[expected == 0].all(), f"{dtype}, {op}: a zero has the wrong sign"


def check_complex_numbers(size: int) -> None:
    random = numpy.random.default_rng(0)
    special, finite = (each.view(complex) for each in (random.choice(SPECIAL, (size, 200)), random.normal(size=(size, 200))))
    for dtype, op in itertools.product((st.complex64, st.complex128), (Op.SUM, Op.AVG, Op.PRODUCT)):
        expected = finite.mean(0) if op is Op.AVG else UFUNCS[op].reduce(finite)
        numpy.testing.assert_allclose(reduced(finite, dtype, op), expected, rtol=1e-5)
        found = reduced(special, dtype, op)
        if op is not Op.PRODUCT:
            with numpy.errstate(invalid="ignore"):
                expected = special.view(float).sum(0) / (size if op is Op.AVG else 1)
            numpy.testing.assert_array_equal(found.view(found.real.dtype), expected)


def check_integers(size: int) -> None:
    random = numpy.random.default_rng(0)
    for name, (op, ufunc) in itertools.product(("bool", "uint8", "int8", "int16", "int32", "int64"), UFUNCS.items()):
        rows = random.integers(0, 256, (size, 800), "uint8")
        rows = rows > 127 if name == "bool" else rows.view(name)
        numpy.testing.assert_array_equal(reduced(rows, getattr(st, name), op), ufunc.reduce(rows, dtype=name), f"{name}, {op}")


def check_copies_keep_all_bits(size: int) -> None:
    rank = dist.get_rank()
    for dtype, integers in FLOATS.items():
        signaling_nan = st.tensor([math.inf], dtype=dtype).view(integers) + 1
        originals = [(signaling_nan + each).view(dtype) for each in range(size)]
        x, parts = originals[rank].clone(), [st.zeros(1, dtype=dtype) for _ in range(size)]
        dist.all_gather(parts, x)
        dist.broadcast(x, 1)
        assert list(map(bits, parts)) == list(map(bits, originals)) and bits(x) == bits(originals[1]), dtype
    module = nn.Linear(1, 1)
    module.register_buffer("empty", st.zeros(0, dtype=st.int64))
    nn.init.constant_(module.bias, -0.0 if rank else 0.0)
    assert bits(nn.parallel.DistributedDataParallel(module).module.bias) == bytes(4)


if __name__ == "__main__":
    warnings.simplefilter("error", RuntimeWarning)
    dist.init_process_group()
    for check in (check_floats, check_complex_numbers, check_integers, check_copies_keep_all_bits):
        check(dist.get_world_size())
    os.write(1, b"passed\n")
    dist.destroy_process_group()
