# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random calls of tensors beside PyTorch's: values, dtypes, shapes and gradients agree. Views and empty shapes are among them.

usage: python3 tests/python/interop/random_calls.py [COUNT [SEED]]
"""
import functools
import random
import sys

import numpy
import torch

import spiraltorch

# x is a random view; y goes with it, and may have another dtype; T is the library. What stands in braces is drawn.
FLOATS = """
x / y; x / {number}; {number} / x; x ** 2; x ** 3.0; (x.abs() + 0.5) ** y; (x.abs() + 0.5) ** 0.5; 2.0 ** x; x.pow(2); 0.5 * x ** -1
x.exp(); (x.abs() + 0.1).log(); (x.abs() + 0.1).sqrt(); x.sin(); T.cos(x); x.tanh(); T.sigmoid(x); x.relu(); T.log1p(x.abs())
x.softmax({dim}); T.softmax(x, dim={dim}); x.log_softmax({dim}); x.mean(); x.mean({dim}); T.mean(x, {dim}, keepdim={flag}); x.mean({dims})
x.std(); x.std({dim}); x.var({dim}, unbiased={flag}); T.std(x, {dim}, keepdim={flag}); x.norm(); x.norm(2, {dim}); x.norm(1)
x.matmul(x.transpose(-1, -2)); x @ x.reshape(-1)[:x.shape[-1]]; T.matmul(x.transpose(-1, -2), x); x.reshape(-1, 1).mm(x.reshape(1, -1))
x.clamp(-0.5, 0.5); x.clamp(min=0.25); T.clamp(x, max=0.3); (x * y).mean().exp(); x.T @ x; T.maximum(x, y); x.relu().sum({dim}).sqrt()
"""
ALL = """
x + y; x - y; x * y; x + {number}; {number} - x; x * {number}; x * {whole}; -x; x + True; x.add(y, alpha=2); T.sub(x, y); T.mul(x, y)
x == y; x != y; x < y; x >= {number}; x.eq(y); x.gt({whole}); (x > 0) & (y > 0); (x > 0) | (y < 0); ~(x > 0); (x > y).sum(); x > 0.5
x.sum(); x.sum({dim}); T.sum(x, dim={dim}, keepdim={flag}); x.sum({dims}); x.abs(); T.minimum(x, y); x.clamp(-1, 1); (x > 0).float() * x
x.max(); x.min(); x.max({dim})[0]; x.min({dim}, keepdim={flag})[0]; T.max(x, {dim}).values; T.max(x, y); x.max({dim})[1]; x.argmax({dim})
x.reshape(-1); x.view_as(x); x.flatten(); T.flatten(x, {dim}); x.unsqueeze({dim}); x.squeeze(); x.squeeze({dim}); x.transpose({dim}, {dim2})
x.permute({order}); x.expand(2, *x.shape); x.unsqueeze(0).expand(3, *x.shape); x.repeat(2, *x.shape); x.expand_as(x); x.t()
x.flip({dim}); T.flip(x, ({dim},)); x.narrow({dim}, 0, x.size({dim}) // 2); x.split(2, {dim})[-1]; T.chunk(x, 2, {dim})[0]; x.diag()
T.cat([x, x * 2], {dim}); T.cat((x, x), dim={dim}); T.stack([x, x], {dim}); T.where(x > 0, x, y); T.where(x > y, x, {whole})
x[0]; x[-1:]; x[..., 0]; x[..., 1:]; x[None]; x[::2]; x[{index}]; x[x > 0]; x[[0]]; x[:, None]; x[0, 0]; x[:, [0, -1]]
x[None].tril(); x[..., None].triu(1); x.masked_fill(x > 0, {whole}); x.gather({dim}, x.argmax({dim}, keepdim=True))
x.new_zeros(2, 3); x.new_ones((2,)); T.zeros_like(x); T.ones_like(x); T.full_like(x, 2); x.new_tensor([1, 2]); T.eye(3) + x.sum()
T.full((2,), {whole}); T.full((2,), {number}); T.arange({whole}, 5); T.arange(0, 1, 0.25); T.tensor({number}) + x; T.tensor([{whole}]) + x
x.long(); x.bool(); x.detach().float(); x.detach().double(); x.clone(); x.contiguous(); x.all(); (x > 0).any({dim}); x.detach().data
x.type_as(y); T.equal(x, x); T.allclose(x, x); x.nelement(); x.dim(); x.size({dim}); len(x); x.tolist()
"""
# What changes x, which is compared afterwards.
CHANGES = """
x[0] = {whole}; x[..., 0] = 1; x[1:] = x[:-1].clone(); x[x > 0] = 0; x[1:] += 1; x += 1; x *= {whole}; x -= y; x[0].copy_(x[-1])
x[:] = y; x.add_(y); x[:1].zero_(); x.transpose({dim}, {dim2}).mul_(2); x.fill_({whole}); x.view(-1)[:2].fill_(3); x.detach().sub_(1)
x.copy_(y); x.unsqueeze(0).add_(1); x.permute({order}).add_(1, alpha=2); x.narrow({dim}, 0, 1).fill_(7); x.data.add_(1)
x.squeeze().mul_(3); x.clamp_(-1, 1); y.copy_(x); x.split(1)[0].zero_(); x.view_as(x)[0] = 5; x.chunk(2, {dim})[-1].add_(1)
"""
# After a write with a gradient other views of the same elements are refused.
LIMIT = "changed in place, and has the old ones"
KINDS = {"float32": 1e-4, "float64": 1e-9, "int64": 0}


def texts_of(table):
    return [text for line in table.split("\n") for text in line.split("; ") if text]


FLOATS, ALL, CHANGES = map(texts_of, (FLOATS, ALL, CHANGES))


class Case:
    """One call and what it is given, all from a seed."""

    def __init__(self, seed):
        draw = random.Random(seed)
        self.numbers = numpy.random.Generator(numpy.random.PCG64(draw.getrandbits(32)))
        kind = draw.choice(list(KINDS))
        self.changes = draw.random() < 0.15
        shape = tuple(draw.randint(0 if draw.random() < 0.05 else 1, 4) for _ in range(draw.randint(0, 3)))
        other = "float32" if kind == "float64" and draw.random() < 0.2 else "int64" if draw.random() < 0.1 else kind
        small = tuple(1 if draw.random() < 0.2 else size for size in shape)[draw.random() < 0.3:]
        self.arrays = [self.elements(*each, draw.random() < 0.3) for each in ((shape, kind), (small, other))]
        self.wants = [draw.random() < (0.4 if self.changes else 0.8) and each.dtype.kind == "f" for each in self.arrays]
        self.views = [draw.randrange(4), draw.randrange(4)]
        axes = max(len(shape), 1)
        dims, order = draw.sample(range(axes), axes), draw.sample(range(len(shape)), len(shape))
        self.text = draw.choice(CHANGES if self.changes else ALL if kind == "int64" else ALL + FLOATS).format(
            number=round(draw.gauss(0, 1), 2), whole=draw.randint(-3, 3), flag=draw.random() < 0.5, index=draw.randrange(2),
            dim=dims[0] - axes * draw.randrange(2), dim2=dims[-1], dims=tuple(dims[:2]), order=order or "()")

    def elements(self, shape, kind, has_ties):
        numbers = self.numbers.standard_normal(shape) * (1 if kind != "int64" else 3)
        return numpy.asarray(numpy.round(numbers) if has_ties else numbers).astype(kind)

    def view(self, array, how, library):
        """The same elements in another layout, as a view of a larger or turned tensor."""
        if how == 1:
            return library.tensor(numpy.ascontiguousarray(array.T)).permute(*range(array.ndim)[::-1])
        if how == 2 and array.ndim:
            return library.tensor(numpy.concatenate([array, array], -1))[..., array.shape[-1]:]
        if how == 3 and array.ndim:
            return library.from_numpy(numpy.repeat(array, 2, 0))[::2]
        return library.tensor(array)

    def run(self, library):
        """What comes out, and the gradients."""
        leaves = [self.view(array, how, library) for array, how in zip(self.arrays, self.views, strict=True)]
        for leaf, wanted in zip(leaves, self.wants, strict=True):
            leaf.requires_grad_(wanted)
        names = {"x": leaves[0], "y": leaves[1], "T": library}
        if self.changes:
            names["x"] = leaves[0] * 1 if self.wants[0] else leaves[0]  # what wants a gradient itself is not written to
            exec(self.text, names)
        found = names["x"] if self.changes else eval(self.text, names)
        if not isinstance(found, library.Tensor) or not found.requires_grad:
            return found, [None] * 2
        found.backward(library.tensor(numpy.cos(numpy.arange(found.numel()), dtype=str(found.dtype).split(".")[1]).reshape(found.shape)))
        return found, [leaf.grad for leaf in leaves]

    def __str__(self):
        x, y = (f"{each.dtype}{list(each.shape)}" for each in self.arrays)
        return f"{self.text}  with x {x}, y {y}, gradients {self.wants}, views {self.views}"


def compare(ours, theirs, tolerance, what):
    if not isinstance(theirs, torch.Tensor):
        assert type(ours) is type(theirs), f"{what} is {ours!r}, PyTorch's {theirs!r}"
        numpy.testing.assert_allclose(ours, theirs, tolerance, tolerance)
        return
    assert str(ours.dtype).split(".")[1] == str(theirs.dtype).split(".")[1], f"{what} has {ours.dtype}, PyTorch's {theirs.dtype}"
    assert tuple(ours.shape) == tuple(theirs.shape), f"{what} has shape {ours.shape}, PyTorch's {tuple(theirs.shape)}"
    own, other = ours.detach().numpy(), theirs.detach().numpy()
    if not numpy.array_equal(own, other):
        numpy.testing.assert_allclose(own, other, tolerance, tolerance, err_msg=what)


@functools.cache
def passes_at_bounds():
    """Whether clamp has a slope of 1 at its bounds, as here and in PyTorch 1.13. In 2.16 it is 0."""
    x = torch.ones(1, requires_grad=True)
    x.clamp(-1, 1).backward()
    return x.grad.item() == 1


def check(seed):
    """What is wrong with a case, as a text; "" where nothing is, None where PyTorch refuses the call, LIMIT where we alone do."""
    case = Case(seed)
    try:
        theirs = case.run(torch)
    except (RuntimeError, IndexError, TypeError, ValueError, AttributeError):
        return None
    tolerance = max(KINDS[each.dtype.name] for each in case.arrays) or 1e-4
    if getattr(theirs[0], "dtype", None) is torch.float32:  # which a single float64 does not widen
        tolerance = KINDS["float32"]
    if "clamp" in case.text and not passes_at_bounds() and (abs(case.arrays[0]) == 1).any():
        theirs = theirs[0], [None] * 2
    try:
        ours = case.run(spiraltorch)
        compare(ours[0], theirs[0], tolerance, "the result")
        for name, own, other in zip("xy", ours[1], theirs[1], strict=True):
            # The gradients of NaN differ between PyTorch's releases. Where it has zeros there may be no gradient.
            if other is not None and torch.isfinite(theirs[0]).all() and not (own is None and not other.any()):
                compare(own, other, tolerance * 10, f"the gradient by {name}")
    except Exception as error:
        return LIMIT if LIMIT in str(error) else f"seed {seed}: {case}\n{type(error).__name__}: {error}"
    return ""


def main(count=2000, seed=0):
    numpy.seterr(all="ignore")
    found = [check(each) for each in range(seed, seed + count)]
    wrong = [each for each in found if each and each != LIMIT]
    print("\n\n".join(wrong[:20]))
    print(f"{count} calls, {found.count(None)} refused by PyTorch, {found.count(LIMIT)} refused here alone, {len(wrong)} differ")
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
