# SPDX-License-Identifier: AGPL-3.0-or-later
"""st.torch: gradients by finite differences, beside torch.topk's own, through torch.compile, and in a model that learns."""
import pathlib
import re
import subprocess
import sys

import pytest

import spiraltorch as st

torch = pytest.importorskip("torch")
func = torch.func

ROOT = pathlib.Path(__file__).resolve().parents[3]
DATA = pathlib.Path("/usr/share/datasets/fashion-mnist")
SELECTIONS = {
    "topk": lambda x: st.torch.topk(x, 3)[0],
    "topk, axis 0": lambda x: st.torch.topk(x, 2, 0)[0],
    "smallest, unsorted": lambda x: st.torch.topk(x, 3, 2, False, False)[0],
    "midk": lambda x: st.torch.midk(x, 2, 0)[0],
    "rank_window": lambda x: st.torch.rank_window(x, 1, 4, -1, True)[0],
    "short rows": lambda x: st.torch.topk(x, 3, lengths=torch.tensor([[5, 2], [0, 1], [3, 5], [4, 4]]))[0],
}


def apart(*shape):
    """Numbers that differ by more than finite differences move them."""
    count = int(torch.tensor(shape).prod())
    generator = torch.Generator().manual_seed(3)
    return torch.randperm(count, generator=generator).double().reshape(shape).div(count).requires_grad_()


@pytest.mark.parametrize("name", SELECTIONS)
def test_gradients(name):
    select = SELECTIONS[name]
    x = apart(4, 2, 5)
    assert torch.autograd.gradcheck(select, (x,))
    assert torch.autograd.gradgradcheck(lambda elements: select(elements) ** 3, (x,))
    transposed = apart(5, 2, 4).detach().transpose(0, 2).requires_grad_()
    assert torch.autograd.gradcheck(select, (transposed,))


@pytest.mark.parametrize("name", SELECTIONS)
def test_forward_mode(name):
    select, x = SELECTIONS[name], apart(4, 2, 5)
    assert torch.autograd.gradcheck(select, (x,), check_forward_ad=True, check_backward_ad=False)
    jacobian = torch.autograd.functional.jacobian(select, x)
    assert jacobian.any()
    tangent = torch.randn(x.shape, dtype=x.dtype)
    for transform in (func.jacfwd, func.jacrev):
        assert torch.equal(transform(select)(x.detach()), jacobian)
    values, moved = func.jvp(select, (x.detach(),), (tangent,))
    assert torch.equal(values, select(x)) and torch.allclose(moved, torch.tensordot(jacobian, tangent, 3))


def test_transforms_of_functions():
    """Each beside what it makes of torch.topk."""
    x = torch.tensor([[3.0, 1, 2], [-5, 7, 6]])
    ours, theirs = (lambda row, topk=topk: (topk(row, 2)[0] ** 3).sum() for topk in (st.torch.topk, torch.topk))
    for transform, given in ((func.grad, x[0]), (func.hessian, x[0]), (func.hessian, x), (lambda f: func.vmap(func.grad(f)), x),
                             (lambda f: func.vmap(func.hessian(f), in_dims=1), x.T), (lambda f: func.jacfwd(func.vmap(f)), x),
                             (lambda f: func.grad(lambda rows: func.vmap(f)(rows).sum()), x)):
        wanted = transform(theirs)(given)
        assert wanted.any() and torch.equal(transform(ours)(given), wanted)


def test_recorded_selections_keep_their_derivatives():
    make_fx = pytest.importorskip("torch.fx.experimental.proxy_tensor").make_fx
    x = torch.tensor([3.0, 1, 2])
    recorded = make_fx(lambda x: st.topk(x, 2).values)(x)
    assert func.jvp(recorded, (x,), (x,))[1].tolist() == [3, 2]
    for transform in (func.jacfwd, func.jacrev):
        assert transform(recorded)(x).tolist() == [[1, 0, 0], [0, 0, 1]]


def test_x_may_be_written_to_before_the_gradient():
    x = torch.tensor([3.0, 1, 2], requires_grad=True)
    doubled = x * 2
    values = st.torch.topk(doubled, 2).values
    doubled.zero_()
    values.sum().backward()
    assert values.tolist() == [6, 4] and x.grad.tolist() == [2, 0, 2]


def test_rows_of_vmap():
    x, lengths = apart(4, 3, 5).detach(), torch.tensor([[5, 2, 0], [1, 3, 5], [4, 4, 1], [2, 5, 3]])

    def select(x, lengths=None):
        return tuple(st.torch.topk(x, 2, 1, lengths=lengths))

    for found, wanted in ((func.vmap(select)(x, lengths), st.topk(x, 2, 2, lengths=lengths)),
                          (func.vmap(select, in_dims=(1, 1))(x, lengths), st.topk(x.transpose(0, 1), 2, 2, lengths=lengths.T)),
                          (func.vmap(select, in_dims=(0, None))(x, lengths[0]), st.topk(x, 2, 2, lengths=lengths[:1].expand(4, 3))),
                          (func.vmap(select, in_dims=(None, 0))(x[0], lengths), st.topk(x[:1].expand(4, 3, 5), 2, 2, lengths=lengths))):
        assert torch.equal(found[0], wanted[0]) and torch.equal(found[1], wanted[1])
    with pytest.raises(Exception, match="dim"):
        func.vmap(lambda row: st.torch.topk(row, 1, 1)[0])(x[0])


def test_plain_selections_under_transforms_name_the_way_out():
    x = torch.tensor([3.0, 1, 2])
    for transform in (func.jacfwd, func.jacrev):
        with pytest.raises(ValueError, match=r"x: .* does not propagate.*spiraltorch\.torch"):
            transform(lambda x: st.topk(x, 2).values)(x)
    rows = torch.stack([x, -x])
    moved = func.jvp(func.vmap(lambda x: st.torch.topk(x, 2).values), (rows,), (rows,))[1]
    assert moved.tolist() == [[3, 2], [-1, -2]]


def test_midk_names_what_it_was_given():
    for k in (10, -1):
        with pytest.raises(ValueError, match=f"k: {k} is not in 0 to 9"):
            st.torch.midk(apart(9), k)


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64, torch.bfloat16])
def test_the_gradient_is_torch_topks(dtype):
    generator = torch.Generator().manual_seed(5)
    for shape, dim, k, largest in [((7,), 0, 3, True), ((6, 40), 1, 40, False), ((3, 4, 5), -2, 2, True), ((2, 9), 1, 0, True)]:
        count = int(torch.tensor(shape).prod())
        x = torch.randperm(count, generator=generator).reshape(shape).to(dtype)
        weights = torch.rand(*[k if axis == dim % len(shape) else size for axis, size in enumerate(shape)],
                             generator=generator).to(dtype)
        gradients = []
        for select in (st.torch.topk, torch.topk):
            x.requires_grad_().grad = None
            values, indices = select(x, k, dim, largest)
            assert not indices.requires_grad
            (values * weights).sum().backward()
            gradients.append(x.grad)
        assert torch.equal(*gradients)


def test_without_a_gradient():
    x = torch.tensor([3, 1, 2], dtype=torch.int16)
    found = st.torch.topk(x, 2)
    assert found.values.tolist() == [3, 2] and found.indices.tolist() == [0, 2]
    with torch.no_grad():
        assert not st.torch.midk(apart(9), 1).values.requires_grad


def test_errors_are_spiraltorchs():
    with pytest.raises(ValueError, match="k"):
        st.torch.topk(apart(4), 5)
    with pytest.raises(ValueError, match="nan"):
        st.torch.topk(apart(4), 2, nan="first")


def test_arguments_are_read_as_by_the_plain_functions():
    x = torch.tensor([[3.0, 1, 2], [4, 6, 5]])
    for select in (st.torch.topk, st.torch.midk, lambda x, k, *more, **words: st.torch.rank_window(x, 0, k, *more, **words)):
        for k in (2.0, None, "2"):
            with pytest.raises(TypeError, match=r"^(k|hi): expected an integer, got"):
                select(x, k)
        with pytest.raises(TypeError, match="^x: expected a PyTorch tensor, got .*ndarray.*spiraltorch"):
            select(x.numpy(), 1)
        for words in ({"dim": 2}, {"axis": -3}):
            with pytest.raises(ValueError, match="^dim: .* is not an axis of x, which has 2; give -2 to 1"):
                select(x, 1, **words)
        with pytest.raises(ValueError, match="^axis: 0, but dim is 1"):
            select(x, 1, 1, axis=0)
        with pytest.raises(ValueError, match="^x: is a single element.*dim=None"):
            select(x[0, 0], 1)
        assert torch.equal(select(x, x.numpy().ndim, axis=0)[0], select(x, 2, 0)[0])
        for found in (select(x, 2, None), select(x, 2, axis=None)):
            assert torch.equal(found[1], select(x.reshape(-1), 2)[1])
        with pytest.raises(TypeError, match="^nan: 3 is not one of greatest"):
            select(x, 1, nan=3)
    assert st.torch.topk(x, 3, lengths=[1, 2]).indices.tolist() == [[0, -1, -1], [1, 0, -1]]
    assert st.torch.topk(x[0], 3, lengths=[2]).indices.tolist() == st.topk(x[0], 3, lengths=[2]).indices.tolist() == [0, 1, -1]


def test_compile_keeps_it_in_one_graph():
    operator = torch.ops.spiraltorch.select
    torch.library.opcheck(operator, (apart(4, 6), 0, 2, 1, True, True, "greatest", None))
    torch.library.opcheck(operator, (apart(3, 6), 2, 5, 0 - 1, False, False, "last", None))

    def loss(elements):
        values, indices = st.torch.topk(elements * 2, 3, 0)
        return (values * (indices + 1)).sum() + st.torch.midk(elements, 1).values.sum()

    for dynamic in (False, True):
        compiled = torch.compile(loss, fullgraph=True, dynamic=dynamic, backend="aot_eager")
        for width in (5, 8):
            x = apart(9, width)
            wanted, = torch.autograd.grad(loss(x), x)
            assert torch.equal(compiled(x), loss(x))
            assert torch.equal(torch.autograd.grad(compiled(x), x)[0], wanted)


def test_compiled_transforms():
    x = torch.tensor([3.0, 1, 2])
    for transform in (func.jacfwd, func.jacrev):
        transformed = transform(lambda x: st.torch.topk(x, 2)[0])
        compiled = torch.compile(transformed, fullgraph=True, backend="aot_eager")
        assert compiled(x).tolist() == [[1, 0, 0], [0, 0, 1]]


@pytest.mark.long
def test_a_model_learns_through_it():
    if not DATA.is_dir():
        pytest.skip(f"{DATA} is missing (Debian: dataset-fashion-mnist)")
    done = subprocess.run([sys.executable, str(ROOT / "examples/python/gated_experts.py")], capture_output=True, text=True,
                          timeout=900)
    assert done.returncode == 0, done.stderr
    losses = [float(loss) for loss in re.findall(r"loss (\d+\.\d+)$", done.stdout, re.M)]
    right = float(re.search(r"^(\d+\.\d) % of 10000 test images", done.stdout, re.M).group(1))
    assert len(losses) >= 3 and losses[-1] < 0.75 * losses[0], done.stdout
    assert right > 70, done.stdout


def test_an_eager_call_needs_neither_the_compiler_nor_its_input():
    code = """if True:
        import sys, torch, spiraltorch as st
        leaf = torch.tensor([1.0, 5.0, 3.0], requires_grad=True)
        for rows in (1, 2):
            x = leaf.repeat(rows, 1)
            values = st.torch.topk(x, 2).values.mul_(2)
            x.zero_()
            values.sum().backward()
        print(leaf.grad.tolist(), "torch._dynamo" in sys.modules)
    """
    assert subprocess.check_output([sys.executable, "-c", code], text=True, timeout=900) == "[0.0, 6.0, 6.0] False\n"
