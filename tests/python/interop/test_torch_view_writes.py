# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random programs that write to a tensor and its views give PyTorch's results, also where ``view`` has to copy here."""
import functools
import random

import numpy
import pytest

import spiraltorch as st

pytestmark = [pytest.mark.torch, pytest.mark.filterwarnings("ignore:grad and param do not obey")]
torch = pytest.importorskip("torch")

# y is row-major here, and column-major in PyTorch. So `flat` and `other` are copies of it here, and `nested` is a copy of a copy.
SETUP = """
y = T.arange(1, 33, dtype=T.float64).view(4, 8).t() * 1
flat, other = y.t().view(32), y.t().view(2, 16)
nested = flat.view(4, 8).t()
nested = nested.t().view(32) if T.__name__ == "torch" else nested.view(32).view(8, 4).t().view(32)
"""
HELPERS = """
nn, F, init = T.nn, T.nn.functional, T.nn.init
k = T.tensor([3, -1, 4, 2], dtype=T.float64)
rows = T.stack([k, 5 - k * k, k.flip(0) / 4])
array = lambda x: x if T.__name__ == "torch" else x.numpy()
places, mask, seen = T.tensor([2, 0]), k > 2, []
"""
# Each has four elements.
PIECES = [
    *(f"y[{row}]" for row in range(8)), "y[:4, 0]", "y[4:, 2]",
    *(f"{name}[{first}:{first + 4}]" for name in ("flat", "nested", "y.t().view(-1)") for first in range(0, 32, 4)),
    *(f"flat[{first}::8]" for first in range(8)), *(f"other[{row}, {first}::4]" for row in range(2) for first in range(4)),
]
ALIASES = ["{}", "{}", "{}.data", "{}.detach()", "{}.view(2, 2).view(4)"]
OPTIMIZERS = {"SGD({}, 0.1, momentum=0.5)": ["momentum_buffer"], "Adam({}, 0.1)": ["exp_avg", "exp_avg_sq"],
              "AdamW({}, 0.1)": ["exp_avg", "exp_avg_sq"], "RMSprop({}, 0.1)": ["square_avg"], "Adagrad({}, 0.1)": ["sum"]}

# a, b and c are disjoint pieces, and so are p, q, their gradients and their state.
WRITES = [
    "a.add_(b)", "a += 1", "a.mul_(-0.5)", "a.copy_(b)", "a.fill_(7)", "a.zero_()", "a.clamp_(2, 9)", "a.lerp_(b, 0.25)", "a.cumsum_(0)",
    "a.addcmul_(b, k, value=0.1)", "a.masked_fill_(mask, 5)", "a.index_add_(0, places, b[:2])", "a.scatter_(0, places, b)", "a.sin_()",
    "a.index_copy_(0, places, b[2:])", "a.put_(places, k[:2])", "a.masked_scatter_(mask, k)", "a.view(2, 2).tril_()",
    "a.addmv_(T.eye(4, dtype=T.float64), b)", "a.apply_(lambda x: x + 1)", "F.relu(a, inplace=True)", "y.neg_()", "flat.add_(1)",
    "other.mul_(0.5)", "nested.sub_(2)",
    "a[1] = 6", "a[::2] = b[:2]", "a[places] = b[1:3]", "a[mask] = 8", "a[places] += 1", "a[...] = b",
    "T.add(b, c, out=a)", "T.sum(rows, 0, out=a)", "T.cat([b[:2], c[2:]], out=a)", "T.mv(rows.t(), b[:3], out=a)",
    "T.aminmax(rows, dim=0, out=(a, b))",
    *(f"i = b.view(T.int64); T.{call}, out=(a, i)); b.copy_(i.double())"
      for call in ("sort(k", "max(rows, 0", "topk(k, 4", "topk(array(k), 4", "topk(array(k), 4, largest=False")),
    "F.batch_norm(rows, a, b, training=True)", "F.batch_norm(rows, a, k.abs(), b, c, training=True)",
    "F.instance_norm(rows.t()[None], a, b)", "norm.train()(rows)", "norm.reset_running_stats()",
    "norm.load_state_dict({**norm.state_dict(), 'running_mean': k, 'running_var': k * k})",
    "init.constant_(a, 3)", "init.eye_(a.view(2, 2))", "init.uniform_(a)", "init.normal_(a)", "init.zeros_(p)", "a.random_(9)",
    "T._foreach_add_([a, b], [c, k])", "T._foreach_mul_([a, b, c], 0.5)", "T._foreach_zero_([a, b])", "T._foreach_copy_([a, b], [k, c])",
    "p.data.add_(1)", "q.data.copy_(k)", "p.grad.mul_(0.5)", "q.grad.data[1] = 2", "optimizer.zero_grad(set_to_none=False)",
    "nn.utils.clip_grad_norm_([p, q], 3)", "nn.utils.clip_grad_norm_([p, q], 3, 1)", "nn.utils.clip_grad_value_([p, q], 3)",
    *["(p.sin() * k + q.cos()).sum().backward()", "[each.abs_() for each in squares]; optimizer.step()"] * 5,
    *["seen.append(a.clone())", "seen.append(p.grad + q)"] * 3,
]


@functools.cache
def elements_of(piece):
    names = {"T": torch}
    exec(SETUP, names)
    return frozenset(eval(piece, names).tolist())


def disjoint_pieces(draw, count):
    """Return expressions for pieces without common elements, or for tensors of their own once there are no more."""
    pieces, taken = [], set()
    for piece in draw.sample(PIECES, len(PIECES)):
        if taken.isdisjoint(elements_of(piece)):
            pieces.append(draw.choice(ALIASES).format(piece))
            taken |= elements_of(piece)
    return (pieces + ["k.clone()"] * count)[:count]


def draw_program(seed):
    draw = random.Random(seed)
    call, averages = draw.choice(list(OPTIMIZERS.items()))

    # Any one view copy takes a step off its fused kernel, so some programs have few or none.
    share, pieces = draw.random(), disjoint_pieces(draw, 8)
    p, q, p_grad, q_grad, *state = (each if draw.random() < share else "k.clone()" for each in draw.sample(pieces, 8))
    lines = [
        f"T.manual_seed({seed})", f"p, q = nn.Parameter({p}), nn.Parameter(k.clone()); q.data = {q}",
        f"p.grad = {p_grad}; q.grad = k.clone(); q.grad.data = {q_grad}", f"optimizer = T.optim.{call.format('[p, q]')}; squares = []",
        "norm = nn.BatchNorm1d(4).double(); norm.running_mean, norm.running_var = {}, {}".format(*disjoint_pieces(draw, 2)),
    ]
    for parameter in draw.sample("pq", draw.randrange(3)):
        entry = ", ".join(f"{name!r}: {state.pop()}" for name in averages)
        lines.append(f"optimizer.state[{parameter}] = entry = {{{entry}}}; squares.append(entry[{averages[-1]!r}])")
        if not call.startswith("SGD"):
            lines.append("entry['step'] = T.tensor(1.0)")

    for step in range(12):
        if step == 0 or draw.random() < 0.5:
            lines.append("a, b, c = " + ", ".join(disjoint_pieces(draw, 3)))
        lines.append(draw.choice(WRITES))

    # The order of reading matters, because a copy is updated when it is used.
    results = draw.sample(["y", "flat", "other", "nested", "a", "p", "q", "p.grad", "q.grad", "norm.running_var", "*squares"], 11)
    return "\n".join([*lines, f"seen += [{', '.join(results)}]"])


def run(library, program):
    names = {"T": library}
    exec(SETUP + HELPERS + program, names)
    return [number for each in names["seen"] for number in each.flatten().tolist()]


@pytest.mark.parametrize("first", range(0, 200, 50))
def test_random_writers(first):
    for seed in range(first, first + 50):
        program = draw_program(seed)
        numpy.testing.assert_allclose(run(st, program), run(torch, program), rtol=1e-5, atol=1e-5, err_msg=program)
