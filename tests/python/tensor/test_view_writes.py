# SPDX-License-Identifier: AGPL-3.0-or-later
"""A write through a view reaches its source, also if ``view`` had to copy or if elements share memory, or else it raises."""
import gc
import os
import random
import subprocess
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
from spiraltorch import nn  # noqa: E402

pytestmark = pytest.mark.filterwarnings("error")

NAMES = {"st": st, "nn": nn, "F": nn.functional, "numpy": numpy, "t": st.tensor}
SETUP = "w = st.ones(2, 3); array = numpy.ones(3); p = st.ones(3, requires_grad=True); (p * 2).sum().backward(); h = p * -1"


def run(statements):
    names = dict(NAMES)
    exec(f"{SETUP}\n{statements}", names)
    return [names["w"].tolist(), names["array"].tolist(), names["p"].grad.tolist(), names["h"].tolist()]


@pytest.mark.parametrize("statements", [
    "w[0][1] = 5", "w[0][:] = 5", "w[0][[1]] = 5", "w[0][w[0] > 0] = 5", "w[:, 1].zero_()", "w[..., ::2].add_(1)", "w[None].zero_()",
    "w.T[0] = 5", "w.detach().mul_(.5)", "w.detach().mul_(2).add_(1)", "w.detach()[0].fill_(2)", "w.data[0].zero_()", "w[0].data.zero_()",
    "w[0].view(3, 1).zero_()", "w.diagonal().copy_(st.zeros(2))", "w.narrow(1, 0, 1).uniform_()", "w.chunk(2)[0].normal_()",
    "w.unfold(1, 1, 1).zero_()", "w[0].clamp_(max=0)", "w[0].cumsum_(0)", "w[0].index_fill_(0, st.tensor([0]), 3)",
    "w[0].masked_fill_(w[0] > 0, 2)", "st.add(w[1], 1, out=w[0])", "for row in w: row += 1", "row = w[0]; row[1] = 5",
    "nn.init.constant_(w[:1], 2)", "nn.init.xavier_uniform_(w[:1])", "nn.init.orthogonal_(w[:1])", "nn.init.eye_(w[:1])",
    "st.from_numpy(array).mul_(2)", "p.grad[0] = 7", "p.grad[:1].zero_()", "p.grad.view(1, 3).zero_()", "h[:1].add_(p[:1])",
    "F.relu(h, inplace=True)", "nn.LeakyReLU(inplace=True)(h)", "F.relu(w[0].neg_().sub_(1), inplace=True)", "h += 1", "h += 1; h *= 2",
    "w //= 2", "w **= 0.5; w -= 1", "F.batch_norm(st.eye(3), w[0], w[1], training=True)",
])
def test_a_write_takes_effect(statements):
    assert run(statements) != run("")


# ---- expand ---------------------------------------------------------------------------------------------------------------

EXPANDED = "e = base.expand(2, 3); i = t([0, 2]); mask = t([[1, 0, 0], [0, 0, 1]]).bool(); rows = t([[10.0, 11, 12], [13, 14, 15]])\n"


@pytest.mark.parametrize("statement, expected", [
    ("e.fill_(7)", [7, 7, 7]), ("e.fill_(t(7.0))", [7, 7, 7]), ("e.zero_()", [0, 0, 0]), ("e[:, 0] = 7", [7, 2, 3]),
    ("e[0] = rows[0]", [10, 11, 12]), ("e[0] += 1", [2, 3, 4]), ("e[:, i] = 7", [7, 2, 7]), ("e[:, i] = rows[:, :2]", [13, 2, 14]),
    ("e[:, i] += 1", [2, 2, 4]), ("e[t([1])] = rows[:1]", [10, 11, 12]), ("e[mask] = 7", [7, 2, 7]), ("e[mask] = t([7.0, 8])", [7, 2, 8]),
    ("e.masked_fill_(mask, 7)", [7, 2, 7]), ("e.masked_fill_(mask[0], t(7.0))", [7, 2, 3]), ("e.index_fill_(1, i, 7)", [7, 2, 7]),
    ("e.index_fill_(0, t([1]), 7)", [7, 7, 7]), ("e.index_put_((t([0, 1]), t([0, 0])), t([7.0, 8]), accumulate=True)", [16, 2, 3]),
    ("e.fill_diagonal_(7)", [7, 7, 3]), ("e.tril_()", [1, 0, 0]), ("e.triu_()", [0, 2, 3]), ("F.threshold(e, 2, 0, True)", [0, 0, 3]),
    ("e.apply_(lambda value: 7)", [7, 7, 7]), ("e.copy_(e)", [1, 2, 3]), ("e[:0].add_(1)", [1, 2, 3]), ("nn.init.ones_(e)", [1, 1, 1]),
    ("st.full((2, 3), 7.0, out=e)", [7, 7, 7]), ("e.copy_(e.detach())", [1, 2, 3]), ("e[:, 1:] = e[:, 1:]", [1, 2, 3]),
    ("m = nn.Module(); m.register_buffer('e', e); m.load_state_dict(m.state_dict())", [1, 2, 3]),
])
def test_writes_that_pytorch_accepts_reach_the_base_of_an_expanded_tensor(statement, expected):
    names = {**NAMES, "base": st.tensor([1.0, 2, 3])}
    exec(EXPANDED + statement, names)
    assert names["base"].tolist() == expected and names["e"].tolist() == [expected] * 2


@pytest.mark.parametrize("requires_grad", [False, True])
@pytest.mark.parametrize("statement", [
    "e += 1", "e[:, 1:].add_(10)", "e.data.mul_(2)", "e.copy_(rows)", "e.copy_(rows[0])", "e[:] = rows", "e[:, 0] = rows[:, 0]",
    "e.relu_()", "F.leaky_relu(e, inplace=True)", "e.cumsum_(1)", "e.data.uniform_()", "e.data.normal_()", "e.masked_scatter_(mask, rows)",
    "e.index_add_(1, i, rows[:, :2])", "e.scatter_(1, i[:, None], 7)", "e.put_(i, rows[0, :2])", "st.add(rows, 1, out=e)",
    "e.view(6)[0] = 7", "base.unfold(0, 2, 1).view(4)[1] = 7", "e.view(6).view(2, 3).t().view(6).zero_()",
    "st.topk(numpy.arange(9, dtype='f4'), 6, out=(e.view(6).data, None))",
    "e.view(6).data.uniform_()", "e[:, :2] = e[:, 1:]", "st.sum(rows, 1, out=e[:, 0])",
])
def test_other_writes_to_elements_that_share_memory_raise(statement, requires_grad):
    base = st.tensor([1.0, 2, 3], requires_grad=requires_grad) * 1
    with pytest.raises(RuntimeError, match=r"expand; clone\(\)"):
        exec(EXPANDED + statement, {**NAMES, "base": base})
    assert base.tolist() == [1, 2, 3]


@pytest.mark.parametrize("size", [2, 3, 5])
@pytest.mark.parametrize("step", [1, 2, 3, 4, 5, 6])
def test_a_write_to_flattened_windows_raises_exactly_if_they_overlap(size, step):
    base = st.zeros(size + 2 * step)
    flat = base.unfold(0, size, step).view(-1)
    if step < size:
        with pytest.raises(RuntimeError, match="share memory"):
            flat[size] = 7
    else:
        flat[size] = 7
    assert base.nonzero().tolist() == ([] if step < size else [[step]])


@pytest.mark.parametrize("statement, expected", [
    ("e.fill_(w)", "w.expand(3)"), ("e.masked_fill_(mask[0], w)", "base.where(~mask[0], w)"),
    ("e.index_fill_(0, t([0, 1]), w)", "w.expand(3)"), ("e[mask] = w * i", "st.stack([0 * w, base[1], 2 * w])"),
])
def test_gradients_of_writes_to_an_expanded_tensor(statement, expected):
    gradients = []
    for program in f"{statement}; result = e", f"result = ({expected}).expand(2, 3)":
        x, w = st.tensor([1.0, 2, 3], requires_grad=True), st.tensor(5.0, requires_grad=True)
        names = {**NAMES, "base": x * 2, "w": w}
        exec(EXPANDED + program, names)
        found = st.autograd.grad((names["result"] * names["rows"]).sum(), [x, w], materialize_grads=True)
        gradients.append([each.tolist() for each in found])
    assert gradients[0] == gradients[1]


def test_meta_tensors_can_be_written_to():
    x = st.empty(2, 3, device="meta")
    assert st.add(x, 1, out=x) is x and nn.functional.relu(x, inplace=True) is x and x.masked_fill_(x > 0, 1) is x


# ---- view -----------------------------------------------------------------------------------------------------------------


def source_of(x, needs_copy):
    """Return 2 * x.t(), with row-major strides, or with those that PyTorch gives it."""
    return x.t() * 2 if needs_copy else (x * 2).t()


@pytest.mark.parametrize("requires_grad", [False, True])
@pytest.mark.parametrize("statements", [
    "v[0] = 0", "v.zero_()", "v[1:3].add_(w[0, :2])", "v += 1; v *= w.view(6)", "v.relu_()", "v.data.neg_()", "v.detach()[2:].zero_()",
    "y.t().view_as(st.ones(3, 2)).mul_(2)", "st.add(v.data, 1, out=v.data)", "with st.no_grad(): v[::2] = 7",
    "v.unsqueeze_(0).mul_(3)", "u = y.t().view(3, 2); u.t_(); u[0] = w[1]", "v.view(st.int32).zero_()",
    "y.t().data.view(st.uint8)[0].zero_()", "st.view_as_complex(y.t().view(3, 2)).mul_(2j)",
    "F.batch_norm(st.eye(6), v.data, st.ones(6), training=True)", "F.batch_norm(st.eye(2), y.data[0], st.ones(2), training=True)",
    "F.batch_norm(st.eye(3), v.data[:3], y.data.t().view(6)[3:], training=True)",
    "F.batch_norm(st.eye(3), v.data[:3], y.data.t()[1], training=True)", "array = y.data.numpy(); array[0] = 7; v.data[5:].uniform_(2, 2)",
    "st.topk(numpy.arange(9, dtype='f4'), 6, out=(v.data, None))", "st.topk(numpy.eye(3, dtype='f4'), 2, out=(y.data, None))",
    "v.data.div_(100); p = nn.Parameter(v.view(2, 3)); p.grad = st.ones(2, 3); st.optim.Hypergrad([p], lr=0.1).step()",
    "v.index_fill_(0, t([1]), 7)", "v[t([0, 4])] = w[0, :2]",
    "y[0] = 7", "y *= w.t()", "y.data.mul_(3)", "with st.no_grad(): y.add_(1)", "part = v[2:]; y[1] = w[1, 1]; v = part",
    "v = v.data; y += 1", "other = y.t().view(1, 6); other[0, 1] = w[0, 0]; y[0] += 1", "y = y.detach(); v.neg_()",
    "y.t_(); v[0] = w[1, 1]", "y += 1; y = w", "y.data = w.data.t().clone(); v += 1", "v.data = w.data.flatten().clone(); y += 1",
    "with st.no_grad(): u = y.t().view(6)\nu[0] = 7", "total = (v * v).sum(); y *= w.t(); v = v + total",
    "array = y.data.numpy(); array[0] = 7; v[5] = 0", "p = nn.Parameter(st.ones(6)); p.data = v; p.data[0] = 7",
    "p = nn.Parameter(v); p.grad = st.ones(6); y.data.add_(1); st.optim.SGD([p], 0.5).step()",
])
def test_a_copy_that_view_made_behaves_like_a_view(statements, requires_grad):
    results = []
    for needs_copy in True, False:
        w = st.tensor([[1.0, -2, 3], [4, 5, -6]], requires_grad=requires_grad)
        names = {**NAMES, "w": w, "y": source_of(w, needs_copy)}
        exec(f"v = y.t().view(6)\n{statements}", names)
        y, v = names["y"], names["v"]
        loss = (y * y).sum() + (v * v * v).sum()
        results.append([each.tolist() for each in (y, v, *(st.autograd.grad(loss, w) if loss.requires_grad else ()))])
    assert results[0] == results[1]


def random_writes(seed, needs_copy):
    st.manual_seed(seed)
    draw, w = random.Random(seed), st.randn(3, 4, dtype=st.float64, requires_grad=seed % 2 == 1)
    base = w.t() * 2 if needs_copy else w * 2
    source = base[:] if needs_copy else base.t()
    held, total = [source, source.t().view(-1)], w.sum()
    for _ in range(8):
        x, operand, step = draw.choice(held), draw.choice([w[0, 1], 0.5]), draw.randrange(7)
        if step == 0:
            held.append(source.t().view(2, 6))
        elif step == 1:
            held.append(x[len(x) // 3:])
        elif step == 2:
            x *= operand
        elif step == 3:
            x[draw.randrange(len(x))] = operand
        elif step == 4:
            x.data.add_(1)
        elif step == 5 and len(held) > 1:
            held.pop()
        else:
            total = total + (x + 1).sin().sum()
    total = total + sum(each.cos().sum() for each in held)
    gradients = st.autograd.grad(total, [w, base]) if w.requires_grad else ()
    gradients = [each.t() if each.shape != w.shape else each for each in gradients]
    return st.cat([each.detach().flatten() for each in (*held, total, *gradients)])


def test_random_writes():
    assert [seed for seed in range(200) if not random_writes(seed, True).allclose(random_writes(seed, False))] == []


def test_a_copy_of_a_copy_reaches_the_first_source():
    x = st.arange(6.0).view(2, 3)
    second = x.t().view(2, 3).t().view(6)
    assert second.tolist() == [0, 4, 3, 2, 1, 5]
    second[1] = 7
    x[0, 0] = 8
    assert x.tolist() == [[8, 1, 2], [3, 7, 5]] and second.tolist() == [8, 7, 3, 2, 1, 5]


def test_a_copy_of_a_parameter_is_guarded_and_follows_its_steps():
    weight = nn.Parameter(st.ones(2, 3))
    flat, optimizer = weight.t().view(6), st.optim.SGD([weight], 0.25)
    with pytest.raises(RuntimeError, match="view of a tensor that requires a gradient"):
        flat[0] = 0
    for _ in range(2):
        optimizer.zero_grad()
        (flat * flat).sum().backward()
        optimizer.step()
    assert flat.tolist() == [0.25] * 6


@pytest.mark.parametrize("optimizer", [st.optim.SGD, st.optim.Adam, st.optim.RMSprop])
@pytest.mark.parametrize("parts", ["y.t().view(6)[:3], y.t().view(6)[3:]", "y.t().view(6).split(3)", "y.t().view(6), y.t().view(6)"])
def test_a_step_reaches_all_parameters_in_copies_of_one_source(parts, optimizer):
    results = []
    for needs_copy in True, False:
        y = source_of(st.arange(6.0).view(2, 3), needs_copy)
        parameters = [nn.Parameter(part) for part in eval(parts, {"y": y})]
        stepper = optimizer(parameters, 0.25)
        for _ in range(2):
            sum(each.sum() for each in parameters).backward()
            stepper.step()
        results.append(st.cat([y.flatten(), *parameters]).tolist())
    assert results[0] == pytest.approx(results[1], abs=1e-5)


@pytest.mark.parametrize("parts", ["y.t().view(6).split(3)", "y.t().view(6)[:3], y.t().view(6)[3:]", "y.t().view(6)[:3], y.t()[1]",
                                   "y.t()"])
def test_a_step_reaches_the_source_of_its_state(parts):
    results = []
    for needs_copy in True, False:
        y, parameter = source_of(st.arange(6.0).view(2, 3), needs_copy), nn.Parameter(st.ones(3))
        stepper, (mean, square) = st.optim.Adam([parameter], 0.25), eval(parts, {"y": y})
        stepper.state[parameter] = {"step": st.tensor(1.0), "exp_avg": mean, "exp_avg_sq": square}
        for _ in range(2):
            parameter.sum().backward()
            stepper.step()
            y *= 2
        results.append(st.cat([y.flatten(), parameter]).tolist())
    assert results[0] == pytest.approx(results[1], abs=1e-5)


def test_a_step_replaces_expanded_state():
    parameter = nn.Parameter(st.zeros(3))
    stepper = st.optim.SGD([parameter], 1, momentum=0.5)
    stepper.state[parameter]["momentum_buffer"], parameter.grad = st.ones(1).expand(3), st.arange(3.0)
    stepper.step()
    assert parameter.tolist() == [-0.5, -1.5, -2.5]


@pytest.mark.parametrize("write", [
    "part.add_(ones)", "part.copy_(part + ones)", "part[:] = part + ones", "part.index_add_(0, places, ones)"])
def test_threads_write_to_separate_parts_of_copies(write):
    y, half = st.zeros(1000, 1000), 500_000
    names = {"ones": st.ones(half), "places": st.arange(half)}

    def work(part):
        for _ in range(30):
            exec(write, {**names, "part": part})

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(work, [y.t().view(-1)[:half], y.t().view(-1)[half:]]))
    assert y.min().item() == y.max().item() == 30


@pytest.mark.parametrize("write", ["part.copy_(ones)", "part._store(ones, None)"])
def test_no_thread_gets_between_a_write_to_a_copy_and_its_writing_back(write):
    y, may_start = st.zeros(1000, 1000), threading.Event()
    names, last = {"part": y.t().view(-1)[:-1], "ones": st.ones(y.numel() - 1)}, y.t().view(-1)[-1:]
    thread, interval = threading.Thread(target=lambda: may_start.wait() and last.fill_(1)), sys.getswitchinterval()
    sys.setswitchinterval(100)  # so the thread runs only when this one releases the GIL
    try:
        thread.start()
        may_start.set()
        for _ in range(50):
            exec(write, names)
    finally:
        sys.setswitchinterval(interval)
    thread.join()
    assert y.min().item() == 1


def test_a_copy_notices_a_write_that_ends_while_it_is_read():
    y = st.zeros(1000, 1000)
    flat = y.t().view(-1)
    with ThreadPoolExecutor(1) as pool:
        for _ in range(60):
            writing = pool.submit(lambda: y.add_(1).log_().exp_())
            while not writing.done():
                flat[0].item()
            assert flat.equal(y.t().reshape(-1))


@pytest.mark.parametrize("parts", ["v[:2], v[4:]", "v[:2], y.t().view(6)[4:]", "v[:2], y[2]", "y[2], v[:2]"])
@pytest.mark.parametrize("is_exported", [False, True])
def test_a_selection_from_an_array_fills_two_outputs_of_one_source(parts, is_exported):
    y = st.zeros(3, 2, dtype=st.int64)
    v = y.t().view(6)
    if is_exported:
        v.numpy()
    values, indices = eval(parts)
    found = st.topk(numpy.array([5, 9, 7, 8]), 2, out=(values, indices))
    assert found.values is values and found.indices is indices
    assert (values.tolist(), indices.tolist(), y.sum().item()) == ([9, 8], [1, 3], 21)


def test_the_graph_of_a_copy_outlasts_backward_and_unrecorded_writes():
    weight, seen = nn.Parameter(st.ones(2, 3)), []
    flat = weight.t().view(6)
    flat.register_hook(seen.append)
    for _ in range(2):
        flat.sum().backward()
        flat.sum().backward()
        with st.no_grad():
            weight += 1
    assert len(seen) == 4 and weight.grad.tolist() == [[4] * 3] * 2


WRITER_AND_READER = """
import sys, threading, spiraltorch as st
sys.setswitchinterval(1e-5)
weight = st.ones(192, 192, requires_grad=True)
flat = weight.t().view(-1)
columns, is_done = flat.view(192, 192).t(), threading.Event()

def write():
    with st.no_grad():
        while not is_done.is_set():
            weight.mul_(1)

writer = threading.Thread(target=write, daemon=True)
writer.start()
for _ in range(3000):
    st.cat([flat, flat, *(columns[0] for _ in range(3)), *[flat[:1]] * 200])
is_done.set()
writer.join()
"""


def test_a_copy_can_be_read_while_another_thread_writes_to_its_source():
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    assert subprocess.run([sys.executable, "-c", WRITER_AND_READER], env=environment, timeout=300).returncode == 0


def test_backward_rejects_a_selection_from_an_array_into_a_saved_tensor():
    x, w = st.ones(2), st.ones(2, requires_grad=True)
    loss = (x * w).sum()
    st.topk(numpy.arange(4, dtype="f4"), 2, out=(x, None))
    with pytest.raises(RuntimeError, match="in place"):
        loss.backward()


GRADIENTS = """
p, q = (nn.Parameter(st.arange(3.0) + start) for start in (1, 4))
def backward(**options): ((p * p).sum() + (p * q).sum()).backward(**options)
"""


@pytest.mark.parametrize("assignment", [
    "p.grad, q.grad = y.t().view(6).split(3)", "p.grad = y.t().view(6)[:3]; q.grad = y.t().view(6)[3:]",
    "p.requires_grad_(False); v = y.t().view(6); p.grad = g = v[::2]; p.requires_grad_()",
    "backward(); p.grad.data = y.t().view(6)[1:4]", "p.grad = g = st.ones(3); p.grad.data = y.t().view(6)[1:4]",
])
@pytest.mark.parametrize("statements", [
    "backward(); backward()", "y.zero_(); backward()", "backward(); y *= 2", "y += 1; backward(inputs=[p])", "p.grad.mul_(3)",
    "p.grad.data[0] = 7", "backward(); st.optim.SGD([p, q], 1).zero_grad(set_to_none=False)", "y += 1; st.optim.SGD([p, q], 0.5).step()",
    "y += 1; nn.utils.clip_grad_norm_([p, q], 1)", "y += 1; nn.utils.clip_grad_value_([p, q], 3)", "p.grad = None; backward(); y += 1",
    "p.grad = st.ones(3); y += 1; backward()", "backward(create_graph=True)", "p.data = st.ones(3); backward()",
    "p.register_hook(lambda _: y.add_(1).sum() * st.ones(3)); backward()", "st.autograd.grad(p.sum(), p)",
    "p.register_post_accumulate_grad_hook(lambda _: y.mul_(2)); backward()", "q = None; y = y.detach(); p.sum().backward()",
    "st.utils.checkpoint.checkpoint(lambda: p * q).sum().backward()",
])
def test_a_gradient_in_a_copy_that_view_made_behaves_like_one_in_a_view(assignment, statements):
    results = []
    for needs_copy in True, False:
        names = {**NAMES, "y": source_of(st.tensor([[1.0, -2, 3], [4, 5, -6]]), needs_copy)}
        exec(f"import spiraltorch.utils.checkpoint{GRADIENTS}{assignment}\n{statements}", names)
        results.append(st.cat([names["y"].flatten(), names["p"], names["p"].grad]).tolist())
    assert results[0] == pytest.approx(results[1], abs=1e-5)


@pytest.mark.parametrize("order", [1, -1])
def test_backward_fills_one_gradient_in_a_source_and_one_in_its_copy(order):
    y, (p, q) = st.zeros(2, 2), [nn.Parameter(st.ones(2)) for _ in range(2)][::order]
    p.grad, q.grad = y[0], y.t().view(4)[1::2]
    (p * 2 + q * 3).sum().backward()
    assert y.tolist() == [[2, 2], [3, 3]]


def test_a_gradient_in_a_copy_lets_go_of_the_source_with_its_leaf():
    leaf, source = st.ones(6, requires_grad=True), st.zeros(3, 2)
    leaf.grad = source.t().view(6)
    reference = weakref.ref(source)
    del leaf, source
    assert reference() is None


def test_assigning_the_data_of_an_assigned_gradient_replaces_the_gradient():
    leaf = st.zeros(2, requires_grad=True)
    leaf.grad = gradient = st.ones(2)
    leaf.grad.data = st.full((2,), 5.0)
    leaf.sum().backward()
    assert leaf.grad is gradient and gradient.tolist() == [6, 6]


def test_a_gradient_stays_the_same_object_when_its_module_is_converted():
    layer = nn.Linear(2, 2)
    layer(st.ones(2)).sum().backward()
    gradient = layer.weight.grad
    assert layer.double().weight.grad is gradient and layer.half().weight.grad is gradient and gradient.dtype is st.float16


@pytest.mark.parametrize("write, is_rejected", [
    ("x.add_(1)", True), ("v.add_(1)", True), ("x.data.add_(1)", False), ("v.data.add_(1)", False)])
@pytest.mark.parametrize("requires_grad", [False, True])
def test_backward_rejects_the_same_writes_as_for_a_view(write, is_rejected, requires_grad):
    x, w = st.ones(2, 3, requires_grad=requires_grad), st.ones((), requires_grad=True)
    v = x.t().view(6)
    losses = (x * w).sum(), (v * w).sum()
    with st.no_grad():
        exec(write)
    assert x.sum().item() == v.sum().item() == 12
    for loss in losses:
        if is_rejected:
            with pytest.raises(RuntimeError, match="in place"):
                loss.backward()
        else:
            assert st.autograd.grad(loss, w)[0].item() == 12


@pytest.mark.parametrize("requires_grad", [False, True])
def test_a_copy_lets_go_of_a_source_that_nothing_else_holds(requires_grad):
    y = st.ones(2, 3, requires_grad=requires_grad) * 2
    source, flat = weakref.ref(y), y.t().view(6)
    flat.sum()
    del y
    assert source() is not None
    flat.sum()
    assert source() is None


def test_a_source_that_holds_its_copy_is_collected():
    x = st.ones(2, 3)
    x.flat = x.t().view(6)
    x.part = x.flat[1:]
    source = weakref.ref(x)
    del x
    gc.collect()
    assert source() is None


def test_a_long_chain_of_copies():
    x = st.ones(2, 2)
    for _ in range(5000):
        x = x.t().view(4).view(2, 2)
    assert x.sum().item() == 4


def test_reshape_stays_a_copy():
    x = st.ones(2, 3)
    x.t().reshape(6).zero_()
    assert x.sum().item() == 6
