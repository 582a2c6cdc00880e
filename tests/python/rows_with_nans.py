# SPDX-License-Identifier: AGPL-3.0-or-later
"""Inputs for the GPU kernels that count a row's NaNs while they select its quantiles."""

import numpy

# A rule and a row length for each way to count: bisection; the filter without a sample, with one, and in pieces; then radix select.
COUNTING = [
    ("mk: bitonic; use_2ce: 0", 37),
    ("mk: shared; use_2ce: 0", 301),
    ("mk: shared; use_2ce: 0", 6001),
    ("mk: shared; use_2ce: 0", 16411),  # too long for registers
    ("mk: shared; use_2ce: 1", 6001),
    ("mk: radix; use_2ce: 0", 301),
    ("mk: radix; use_2ce: 1", 8301),
]


def drawn_columns(length: int) -> numpy.ndarray:
    """Return the columns of the filter's samples of up to 512 draws, as sampled_place of kernels/select/filter/sample.wgsl does."""
    columns = []
    for draws in (64, 128, 256, 512):
        draw = numpy.arange(draws, dtype="u4")
        mixed = (draw + 1) * numpy.uint32(0x9E3779B9)
        mixed = (mixed ^ mixed >> 15) * numpy.uint32(0x85EBCA6B) >> 20
        columns.append(draw * length // draws + (mixed * (length // draws) >> 12))
    return numpy.concatenate(columns)


def rows_with_nans(length: int) -> numpy.ndarray:
    """Return rows of float64 with from no NaN to nothing else. Some have many ties, and one misleads the filter's sample."""
    random = numpy.random.default_rng(length)
    x = random.standard_normal((8, length))
    x[1] = 1 + random.integers(200, size=length) * 2.0**-23  # as float32, these differ only in their last digit
    x[1, -1] = -numpy.nan
    x[2] = numpy.where(random.random(length) < 0.4, numpy.nan, x[2].round())
    x[3] = numpy.sort((x[3] * 2).round())
    x[4, 3:] = numpy.nan
    x[5] = numpy.nan
    x[6, length // 3 :: 5] = numpy.nan
    x[6, drawn_columns(length)] = 99
    x[7, random.random(length) < 0.7] = numpy.inf  # shares its first digit with NaN
    return x
