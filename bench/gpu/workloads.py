# SPDX-License-Identifier: AGPL-3.0-or-later
"""The shapes that are measured on GPUs. This is the only list of them."""

from __future__ import annotations

import dataclasses

SAMPLING, DECODING, PREFILL, ROUTING, NEIGHBORS, HUGE_ROW, MEDIANS, OTHER_DATA = (
    "sampling", "decoding", "prefill", "routing", "neighbors", "huge-row", "medians", "other-data")
ELEMENT_BYTES = {"float32": 4, "bfloat16": 2}


@dataclasses.dataclass(frozen=True)
class Workload:
    """A top-k of each row, or with k = 0 its lower median."""

    use: str
    rows: int
    cols: int
    k: int
    dtype: str = "float32"
    data: str = "normal"  # a key of inputs.GENERATORS
    layout: str = "dense"  # "ragged" and "causal" rows have lengths; in a "stack", the rows run along axis 0

    @property
    def name(self) -> str:
        return f"{self.use}/{self.rows}x{self.cols}/k{self.k}/{self.dtype}/{self.data}/{self.layout}"

    @classmethod
    def from_name(cls, name: str) -> Workload:
        """The dtype, the data and the layout may be left out, from the end."""
        use, shape, k, *rest = name.split("/")
        rows, cols = shape.split("x")
        return cls(use, int(rows), int(cols), int(k[1:]), *rest)

    @property
    def is_median(self) -> bool:
        return self.k == 0

    @property
    def is_sorted(self) -> bool:
        """Sparse attention wants only int32 indices, in any order. Other uses want values and indices, in descending order."""
        return self.use not in (DECODING, PREFILL)

    @property
    def bytes(self) -> int:
        return self.rows * self.cols * ELEMENT_BYTES[self.dtype]


def _sampling() -> list[Workload]:
    """The vocabularies of Llama 2, Llama 3, Qwen and Gemma."""
    shapes = [(rows, 128256, 50, dtype) for rows in (1, 8, 64, 256) for dtype in ELEMENT_BYTES]
    shapes += [(rows, cols, k, "float32") for rows in (1, 64)
               for cols, k in ((32000, 50), (151936, 20), (262144, 50), (128256, 1), (128256, 1000))]
    return [Workload(SAMPLING, *shape, data="logits") for shape in shapes]


def _sparse_attention() -> list[Workload]:
    found = [Workload(DECODING, rows, cols, k) for rows in (1, 8, 64, 256) for cols, k in ((16384, 2048), (32768, 512), (131072, 2048))]
    found += [Workload(DECODING, rows, 65536, 2048, layout="ragged") for rows in (8, 64, 256)]
    found += [Workload(DECODING, 64, 65536, 512, "bfloat16")]
    found += [Workload(PREFILL, 4096, cols, 2048, layout=layout) for cols in (4096, 16384, 65536) for layout in ("dense", "causal")]
    return [*found, Workload(PREFILL, 8192, 16384, 512), Workload(PREFILL, 4096, 16384, 512, "bfloat16")]


def _routing() -> list[Workload]:
    """The experts of Mixtral, DeepSeek-V2-Lite, Qwen3 and DeepSeek-V3."""
    found = [Workload(ROUTING, rows, cols, k) for rows in (16, 4096, 32768) for cols, k in ((8, 2), (64, 6), (128, 8), (256, 8))]
    return found + [Workload(ROUTING, rows, 128, 8, "bfloat16") for rows in (4096, 131072)]


def _neighbors() -> list[Workload]:
    shapes = [(100, 102400), (100, 1024000), (1000, 10240), (1000, 102400), (10000, 10240)]
    found = [Workload(NEIGHBORS, *shape, k) for shape in shapes for k in (10, 100, 1000)]
    return found + [Workload(NEIGHBORS, rows, 65536, 1024) for rows in (8, 1024)]


def _huge_rows() -> list[Workload]:
    return [Workload(HUGE_ROW, 1, 1 << power, k) for power in (20, 24, 28) for k in (100, 10000, 1000000) if 4 * k < 1 << power]


def _medians() -> list[Workload]:
    shapes = [(1 << 21, 9), (1280, 1024), (32768, 1024), (16384, 4096), (1024, 65536), (64, 1 << 18), (1, 1 << 20), (1, 1 << 24),
              (1, 1 << 28)]
    return [Workload(MEDIANS, *shape, 0) for shape in shapes] + [Workload(MEDIANS, 1 << 22, 25, 0, layout="stack")]


def _other_data() -> list[Workload]:
    """Data that can defeat a sample or a threshold, with normal data for comparison."""
    return [Workload(OTHER_DATA, *shape, data=data) for shape in ((8, 128256, 50), (256, 65536, 2048), (32768, 256, 8))
            for data in ("normal", "rounded", "ascending", "masked", "softmax")]


ALL = _sampling() + _sparse_attention() + _routing() + _neighbors() + _huge_rows() + _medians() + _other_data()

# The default of instructions/run.py: batches whose speed depends on their instruction counts, then greedy and top-k sampling.
COUNTED = [Workload(MEDIANS, 32768, 1024, 0), Workload(MEDIANS, 16384, 4096, 0),
           Workload(ROUTING, 131072, 256, 8), Workload(ROUTING, 131072, 128, 8, "bfloat16"),
           Workload(PREFILL, 4096, 4096, 2048), Workload(PREFILL, 4096, 16384, 2048),
           Workload(SAMPLING, 64, 128256, 1, data="logits"), Workload(SAMPLING, 64, 128256, 50, data="logits")]
