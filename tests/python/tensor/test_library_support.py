# SPDX-License-Identifier: AGPL-3.0-or-later
"""Utilities that libraries built on PyTorch use. tests/libraries runs the libraries themselves."""
import collections

import pytest

pytest.importorskip("numpy")
import spiraltorch as torch  # noqa: E402
from spiraltorch import nn  # noqa: E402
from spiraltorch.nn.utils import prune  # noqa: E402
from spiraltorch.utils import _pytree as pytree  # noqa: E402
from spiraltorch.utils.flop_counter import FlopCounterMode  # noqa: E402

Point = collections.namedtuple("Point", "x y")


def test_trees_keep_their_containers():
    tree = [Point(1, (2,)), collections.OrderedDict(b=3, a=None), collections.defaultdict(list, c=4), collections.deque([5], 3), {}]
    leaves, spec = pytree.tree_flatten(tree)
    assert leaves == [1, 2, 3, None, 4, 5] and repr(pytree.tree_unflatten(leaves, spec)) == repr(tree)
    assert spec == pytree.tree_structure(tree) != pytree.tree_structure(tree[1:]) and isinstance(pytree.tree_structure(1), pytree.LeafSpec)
    assert pytree.tree_map(max, {"a": 1, "b": [5]}, {"b": [2], "a": 3}) == {"a": 3, "b": [5]}
    assert pytree.tree_map_only(str, str.upper, ["a", 1]) == ["A", 1]
    with pytest.raises(ValueError, match="leaves: has 5 items, but the structure has 6"):
        pytree.tree_unflatten(leaves[1:], spec)
    with pytest.raises(ValueError, match="tree: a dict differs"):
        pytree.tree_map(max, {"a": 1}, {"b": 1})


@pytest.mark.parametrize(("layer", "shape", "products"), [
    (lambda: nn.Linear(4, 3), (5, 2, 4), 10 * 4 * 3),
    (lambda: nn.Conv2d(4, 6, 3, stride=(1, 2), groups=2), (2, 4, 7, 7), 2 * 6 * 5 * 3 * 18),
    (lambda: nn.Conv2d(1, 2, 2, dilation=2), (1, 1, 5, 5), 2 * 9 * 4),
    (lambda: nn.Conv3d(2, 3, 2), (1, 2, 3, 3, 3), 3 * 8 * 16),
    (lambda: nn.ConvTranspose2d(2, 3, 2, stride=2), (1, 2, 4, 4), 2 * 16 * 12),
    (lambda: nn.GRU(4, 3), (5, 2, 4), 10 * 9 * (4 + 3)),
    (lambda: nn.LSTM(4, 3), (5, 2, 4), 10 * 12 * (4 + 3)),
    (lambda: nn.TransformerEncoderLayer(8, 2, 16, dropout=0), (5, 2, 8), 10 * (4 * 64 + 2 * 128) + 2 * 2 * 25 * 8),
    (lambda: nn.TransformerEncoderLayer(8, 2, 16, dropout=0.5), (5, 2, 8), 10 * (4 * 64 + 2 * 128) + 2 * 2 * 25 * 8),
])
def test_flops_of_layers(layer, shape, products):
    with FlopCounterMode(display=False) as counter:
        layer()(torch.ones(shape))
    assert counter.get_total_flops() == 2 * products


def test_flops_by_module(capsys):
    model, x = nn.Sequential(nn.Linear(4, 3), nn.Sequential(nn.Linear(3, 2))), torch.ones(1, 4)
    with FlopCounterMode() as counter:
        loss = model(x) @ torch.ones(2)
        for backward in loss.backward, lambda: torch.autograd.grad(loss, model[0].weight):
            with pytest.raises(NotImplementedError, match="cannot count a backward pass"):
                backward()
    loss.backward()
    model(x)
    totals = {name: sum(counts.values()) for name, counts in counter.get_flop_counts().items()}
    assert totals == {"Global": 40, "Sequential": 36, "Sequential.0": 24, "Sequential.1": 12, "Sequential.1.0": 12}
    assert capsys.readouterr().out.split()[::3] == ["Global", "Sequential", "Sequential.0", "Sequential.1"]


def test_flop_counters_may_end_in_any_order():
    """As they do in different threads."""
    layer, x, backward = nn.Linear(4, 4), torch.ones(2, 4), torch.Tensor._backward
    first, second = FlopCounterMode(display=False), FlopCounterMode(display=False)
    first.__enter__()
    with second:
        layer(x)
        first.__exit__()
        layer(x)
        assert first.get_total_flops() == 64
        with first:
            layer(x)
    layer(x).sum().backward()
    assert (first.get_total_flops(), second.get_total_flops()) == (64, 192) and torch.Tensor._backward is backward


def test_flop_counters_may_overlap_indefinitely():
    counter = FlopCounterMode(display=False).__enter__()
    for _ in range(1000):
        previous, counter = counter, FlopCounterMode(display=False).__enter__()
        previous.__exit__()
    try:
        torch.ones(2, 2) @ torch.ones(2, 2)
    finally:
        counter.__exit__()
    assert counter.get_total_flops() == 16


def test_compiled_operators_that_are_absent_raise_when_called():
    operator = torch.ops.aten.add.default
    with pytest.raises(NotImplementedError, match=r"torch\.ops\.aten\.add\.default"):
        operator(1, 2)
    with pytest.raises(OSError, match="is compiled against PyTorch"):
        torch.ops.load_library("torch_scatter/_C.so")


def test_the_gradient_of_position_sensitive_pooling_at_the_edge():
    """torchvision's own backward pass clips regions differently from its forward pass."""
    x, rois = torch.arange(36.0, dtype=torch.float64).reshape(1, 4, 3, 3).requires_grad_(), torch.tensor([[0, 0, 0, 5, 4]]).double()
    assert torch.autograd.gradcheck(lambda x: torch.ops.torchvision.ps_roi_pool(x, rois, 1, 2, 2)[0], x)


def test_bad_input_of_torchvisions_operators():
    x, ops = torch.ones(1, 3, 4, 4), torch.ops.torchvision
    for call, message in [(lambda: ops.nms(torch.ones(2, 4), torch.ones(3), 0.5), "boxes, scores: have the shapes"),
                          (lambda: ops.roi_pool(x, torch.tensor([[1.0, 0, 0, 2, 2]]), 1, 2, 2), "index of one of the 1 images"),
                          (lambda: ops.roi_pool(x, torch.tensor([[0, 0, 0, torch.inf, 2]]), 1, 2, 2), "finite coordinates"),
                          (lambda: ops.ps_roi_align(x, torch.zeros(1, 5), 1, 2, 2, 1), "input: has 3 channels")]:
        with pytest.raises(RuntimeError, match=message):
            call()


def test_a_damaged_image():
    pytest.importorskip("PIL")
    content = torch.ops.image.encode_png(torch.arange(192, dtype=torch.uint8).reshape(3, 8, 8), 0)
    image = torch.ops.image.decode_image(content, 0)
    assert image.dtype is torch.uint8 and image.flatten().tolist() == list(range(192))
    for damaged in content[:0], content[:10], content[:100]:
        with pytest.raises(RuntimeError, match="data: cannot be decoded as PNG"):
            torch.ops.image.decode_png(damaged, 0)


def test_bytes_are_resized_in_fixed_point():
    x = torch.tensor([[[[0, 255, 10, 200, 30]]]], dtype=torch.uint8)
    resized = [nn.functional.interpolate(x, (1, size), mode=mode, antialias=size < 5).flatten().tolist()
               for size, mode in ((2, "bilinear"), (7, "bicubic"))]
    assert resized == [[116, 105], [0, 174, 210, 10, 158, 149, 17]]  # PyTorch's
    for other in x.to("meta"), x[:0]:
        assert nn.functional.interpolate(other, (2, 3), mode="bilinear").shape == (len(other), 1, 2, 3)
    same = nn.functional.interpolate(x, (1, 5), mode="bilinear")
    assert same.dtype is torch.uint8 and same.equal(x) and same.data_ptr() != x.data_ptr()


def test_a_module_list_collapses_repetitions():
    layers = [nn.ReLU(), nn.Sequential(nn.Tanh()), nn.Sequential(nn.Tanh()), nn.ReLU()]
    assert repr(nn.ModuleList(layers)) == "ModuleList(\n  (0): ReLU()\n  (1-2): 2 x Sequential(\n    (0): Tanh()\n  )\n  (3): ReLU()\n)"
    assert "(2): Sequential" in repr(nn.Sequential(*layers))


def test_a_dict_of_members_can_be_copied_through_its_type():
    members = nn.Linear(1, 1)._parameters
    assert type(copy := type(members)(members.items())) is dict and list(copy) == ["weight", "bias"]


def test_a_pruning_hook_makes_its_mask_permanent():
    """Lightning calls this method, and deletes the hook itself."""
    layer = prune.custom_from_mask(nn.Linear(2, 1), "weight", torch.tensor([[0, 1]]))
    (key, hook), = layer._forward_pre_hooks.items()
    hook.remove(layer)
    del layer._forward_pre_hooks[key]
    assert (layer.weight != 0).tolist() == [[False, True]] and list(layer.state_dict()) == ["bias", "weight"]
