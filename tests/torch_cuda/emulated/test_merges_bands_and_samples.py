# SPDX-License-Identifier: AGPL-3.0-or-later
"""The other functions that read PyTorch's CUDA tensors give the CPU's results."""

import itertools
import random

import pytest
from cuda_without_gpu import pytorch_kernels_on_cpu

import spiraltorch as st

CALLS = {
    "merge": lambda x: st.merge([st.topk(x[:, :2000], 5), st.topk(x[:, 2000:], 5)], 5, offsets=[0, 2000]),
    "band_compact": lambda x: st.band_compact(x, 2, 3),
    "sample": lambda x: [st.sample(x, top_k=20, seed=[1, 2]).tokens],
}


@pytest.mark.parametrize("name", CALLS)
def test_results_are_those_of_the_cpu(torch, name):
    x = torch.randn(2, 5000, generator=torch.Generator().manual_seed(0))
    with pytorch_kernels_on_cpu():
        for found, expected in zip(CALLS[name](x.cuda()), CALLS[name](x), strict=True):
            assert found.is_cuda and found.cpu().equal(expected)


LAYOUTS = [
    lambda x: x,
    lambda x: x.new_empty(*x.shape[:-1], x.shape[-1] + 3)[..., 1:-2].copy_(x),
    lambda x: x.new_empty(*x.shape[:-1], 2 * x.shape[-1])[..., ::2].copy_(x),
    lambda x: x.new_empty(x.shape[1], x.shape[0], x.shape[2]).transpose(0, 1).copy_(x),
]


@pytest.mark.parametrize("seed", range(6))
def test_parts_of_any_layout_are_merged(torch, seed):
    draw, largest = random.Random(seed), seed % 2 == 0
    x = torch.randint(9, (2, 3, 60), generator=torch.Generator().manual_seed(seed)).to(torch.float32 if seed < 4 else torch.float16)
    edges = [0, *sorted(draw.choices(range(60), k=seed)), 60]
    parts = [st.topk(x[..., start:end], min(7, end - start), largest=largest) for start, end in itertools.pairwise(edges)]
    with pytorch_kernels_on_cpu():
        there = []
        for values, indices in parts:
            layouts = draw.choices(LAYOUTS, k=2) if seed % 3 == 0 else [draw.choice(LAYOUTS)] * 2
            there.append((layouts[0](values.cuda()), layouts[1](indices.to(draw.choice([torch.int32, torch.int64])).cuda())))
        for k in (3, 7):
            found, expected = st.merge(there, k, largest, offsets=edges[:-1]), st.topk(x, k, largest=largest)
            assert found.values.cpu().equal(expected.values) and found.indices.cpu().equal(expected.indices)


def test_parts_with_many_axes(torch):
    x = torch.randn(2, 1, 1, 1, 1, 1, 1, 3, 40, generator=torch.Generator().manual_seed(0))
    with pytorch_kernels_on_cpu():
        parts = [st.topk(half, 4) for half in x.cuda().split(20, -1)]
        assert st.merge(parts, 4, offsets=[0, 20]).indices.cpu().equal(x.topk(4).indices)
        with pytest.raises(ValueError, match=r"parts\[1\]: .* only in the last axis"):
            st.merge([parts[0], [each.transpose(0, 1) for each in parts[1]]], 4)


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
@pytest.mark.parametrize("filters", [{"top_k": 20}, {"top_p": 0.9}])
def test_penalties_biases_and_masks(torch, dtype, filters):
    generator = torch.Generator().manual_seed(1)
    x = (4 * torch.randn(3, 2, 5000, generator=generator)).to(getattr(torch, dtype))[:, -1]
    tokens, mask = x.topk(60).indices[:, ::2], torch.rand(x.shape, generator=generator) < 0.5

    def sample(move):
        options = {"repetition_penalty": 1.3, "logit_bias": [{7: 30.0}, None, {}], "seed": 2, **filters}
        return st.sample(move(x), generated=move(tokens), leave_out=move(mask), **options)

    with pytorch_kernels_on_cpu():
        for found, expected in zip(sample(torch.Tensor.cuda), sample(torch.Tensor.cpu), strict=True):
            assert found.is_cuda and found.cpu().equal(expected)
