# SPDX-License-Identifier: AGPL-3.0-or-later
"""What libraries such as transformers need from ``torch``. tests/python/tensor/test_as_torch.py runs this after as_torch()."""
import argparse
import io
import itertools
import pickle
import sys
import zipfile
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
import torch
from torch import nn


def test_hints_and_queries_have_their_eager_meaning():
    from torch.nn.attention import SDPBackend, sdpa_kernel

    for decorate in (torch.jit.script, torch.compiler.disable, torch.compiler.disable(recursive=False), torch._dynamo.allow_in_graph):
        assert decorate(abs) is abs
    assert not (torch.jit.is_tracing() or torch.compiler.is_compiling() or torch.is_autocast_enabled("cpu") or torch.version.cuda)
    with sdpa_kernel(SDPBackend.MATH):
        torch._check_tensor_all(torch.ones(2) > 0)
    with pytest.raises(KeyError, match="why"):
        torch._check_with(KeyError, False, lambda: "why")


def test_names_that_supported_packages_import():
    from torch.distributed.tensor import Placement, Shard
    from torch.distributed.tensor.parallel import ColwiseParallel
    from torch.utils._python_dispatch import is_traceable_wrapper_subclass

    assert is_traceable_wrapper_subclass(nn.Parameter(torch.ones(1))) is False
    assert isinstance(Shard(0), Placement) and issubclass(torch.jit.TracerWarning, Warning) and not torch.backends.mkldnn.is_available()
    assert issubclass(torch.autograd.function.InplaceFunction, torch.autograd.Function) and not torch.ones(1).is_inference()
    assert torch.equal(torch._shape_as_tensor(torch.ones(2, 3)), torch.tensor([2, 3]))
    with pytest.raises(NotImplementedError, match="ColwiseParallel"):
        ColwiseParallel()


@pytest.mark.parametrize("other", [[], [1, 1], (1, 1), {}, object(), int, ...])
def test_a_tensor_is_unequal_to_other_objects(other):
    """transformers finds the unused entries of a cache with ``entry != []``."""
    assert (torch.ones(2) == other) is False and (torch.ones(2) != other) is True


def test_masks_of_transformers_are_evaluated_on_a_grid():
    from torch._dynamo._trace_wrapped_higher_order_op import TransformGetItemToIndex

    def on_grid(function):
        for dims in (None, None, 0), (0, None, None), (None, 0, None):
            function = torch.vmap(function, in_dims=dims, out_dims=0)
        return function(torch.arange(2), torch.arange(1, 3), torch.arange(3))

    is_token = torch.tensor([[False, True, True], [True, True, True]])
    with TransformGetItemToIndex():
        mask = on_grid(lambda batch, query, key: (key <= query) & is_token[batch, key])
        assert mask.int().tolist() == [[[0, 1, 0], [1, 1, 0]], [[0, 1, 1], [1, 1, 1]]]
        assert on_grid(lambda batch, query, key: key).shape == (2, 2, 3)
        with pytest.raises(IndexError):
            on_grid(lambda batch, query, key: is_token[batch, key + 1])
        with pytest.raises(NotImplementedError, match="return one tensor"):
            on_grid(lambda batch, query, key: (query, key))
    with pytest.raises(NotImplementedError, match="torch.vmap"):
        on_grid(lambda batch, query, key: key)


AT = torch.arange(12)
FLAGS = torch.stack([AT == 2, AT == 5], 1)
EDGES = torch.tensor([3, 7, 8])


def mask_of(function):
    from torch._dynamo._trace_wrapped_higher_order_op import TransformGetItemToIndex

    with TransformGetItemToIndex():
        return torch.vmap(torch.vmap(function, in_dims=(None, 0)), in_dims=(0, None))(AT, AT)


def updates_in_place(q, k):
    mask = alias = q > 2
    mask &= k < q
    return alias


def updates_a_view(q, k):
    total = q + 1
    view = total.reshape(1)
    total += k
    return view


BATCHED_MASKS = [
    lambda q, k: (k <= q) | FLAGS[q].any(),
    lambda q, k: (k <= q) & torch.all(~FLAGS[k]),
    lambda q, k: k < FLAGS[q].sum() + q.max() - q.sum(),
    lambda q, k: (FLAGS[q] == FLAGS[k]).all(dim=0),
    lambda q, k: ((EDGES > q) & (k >= EDGES - 2)).any(-1, keepdim=True),
    lambda q, k: FLAGS[q][k % 2] | FLAGS[k, 1] | FLAGS.T[:, q][0],
    lambda q, k: q.new_ones((), dtype=torch.bool) & (abs(q - k) < 3).to(q.device),
    lambda q, k: torch.where(k < 9, AT[k.clamp(max=8)], -1) == torch.div(q, 2, rounding_mode="trunc"),
    lambda q, k: torch.bucketize(k, EDGES) <= torch.bucketize(q, EDGES),
    lambda q, k: torch.stack([q, k]).flip(0).cumsum(0),
    lambda q, k: torch.max(q, k) + q.ndim + len(FLAGS[k].shape),
    lambda q, k: q.to(torch.uint8) * torch.tensor(100) + (torch.tensor(3) == k),
    lambda q, k: EDGES.to(torch.uint8) * (q * k),
    lambda q, k: EDGES,
    lambda q, k: k <= q if isinstance(q, torch.Tensor) else k >= 0,
    lambda q, k: torch.isin(q - k, EDGES).type_as(q) + q.dim() + FLAGS[k].size(0) * FLAGS[k].numel(),
    updates_in_place,
]
LOOPED_MASKS = [
    lambda q, k: k if FLAGS[q].any() else q,
    lambda q, k: AT[:q].sum() > k.item(),
    lambda q, k: AT.index_select(0, q.reshape(-1)) + k.add_(1),
    lambda q, k: torch.tensor([q, k]).max(0).values,
    lambda q, k: mask_of(lambda a, b: a * q > b + k).sum(),
    lambda q, k: (k <= q) | (q in EDGES),
    updates_a_view,
]


@pytest.mark.parametrize("function", BATCHED_MASKS + LOOPED_MASKS)
def test_vmap_equals_a_loop(function):
    calls = []
    found = mask_of(lambda q, k: calls.append(None) or function(q, k))
    wanted = torch.stack([torch.stack([function(q.clone(), k.clone()) for k in AT]) for q in AT])
    assert (found.dtype, found.tolist()) == (wanted.dtype, wanted.tolist())
    assert (len(calls) == 1) == (function in BATCHED_MASKS)


def test_svd_takes_the_default_driver():
    """peft passes it when it merges adapters."""
    x = torch.tensor([[3.0, 0.0], [0.0, -4.0]])
    assert torch.linalg.svd(x, driver=None).S.tolist() == torch.linalg.svdvals(x, driver=None).tolist() == [4, 3]
    for function in (torch.linalg.svd, torch.linalg.svdvals):
        with pytest.raises(RuntimeError, match="driver: 'gesvd'"):
            function(x, driver="gesvd")


def test_decorators_keep_what_they_decorate():
    attribute, operator = property(abs), torch.library.custom_op("own::half", abs, mutates_args=())
    assert torch.jit.unused(attribute) is torch.jit.ignore(attribute) is attribute and torch.fx.wrap("len") == "len"
    assert torch.library.register_fake(operator)(abs) is torch.library.register_fake("own::half", abs) is abs
    with pytest.raises(AssertionError, match="why"):
        torch._assert(False, "why")


def test_queries_return_what_was_set():
    def settings():
        return (torch.get_float32_matmul_precision(), torch.are_deterministic_algorithms_enabled(),
                torch.is_deterministic_algorithms_warn_only_enabled(), torch.get_num_interop_threads())

    assert settings() == ("highest", False, False, 1)
    torch.set_float32_matmul_precision("high")
    torch.use_deterministic_algorithms(True, warn_only=True)
    torch.set_num_interop_threads(3)
    with pytest.warns(UserWarning, match="'fast' is ignored"):
        torch.set_float32_matmul_precision("fast")
    assert settings() == ("high", True, True, 3)


def test_inference_mode_belongs_to_its_thread():
    query = torch.is_inference_mode_enabled
    with torch.inference_mode(), ThreadPoolExecutor(1) as pool:
        assert query() and torch.no_grad(query)() and not torch.inference_mode(False)(query)() and not pool.submit(query).result()
        assert query()
    assert not query() and not torch.no_grad(query)() and torch.inference_mode()(query)()


def test_placeholders_that_would_change_a_result_raise():
    from torch.distributed.tensor import DTensor
    from torch.nn.attention.flex_attention import flex_attention

    assert not isinstance(torch.ones(1), (DTensor, torch.fx.Proxy))
    for function in (DTensor, flex_attention, torch.vmap, torch.jit.trace, torch.library.custom_op("own::twice", mutates_args=())(abs)):
        with pytest.raises(NotImplementedError, match=r"^torch\.[\w.]+: SpiralTorch does not implement"):
            function(abs)


def test_layers_use_patched_initializers(monkeypatch):
    """transformers replaces them, so that it can initialize a layer without overwriting the weights that it has loaded."""
    layers = [nn.Linear(2, 2), nn.Conv1d(1, 1, 1), nn.LayerNorm(2), nn.PReLU(), nn.LSTM(1, 1), nn.Embedding(2, 2),
              nn.MultiheadAttention(2, 1)]
    for name in ("uniform_", "normal_", "constant_", "ones_", "zeros_", "xavier_uniform_"):
        monkeypatch.setattr(sys.modules["torch.nn.init"], name, lambda *args, **keywords: None)
    for layer in layers:
        nn.utils.vector_to_parameters(torch.full((sum(x.numel() for x in layer.parameters()),), 7.0), layer.parameters())
        (getattr(layer, "reset_parameters", None) or layer._reset_parameters)()
        assert all((x == 7).all() for x in layer.parameters()), layer


def test_grouped_mm():
    def waves(*shape):
        return torch.arange(numpy.prod(shape)).sin().reshape(shape).requires_grad_()

    grouped_mm, offs = nn.functional.grouped_mm, torch.tensor([2, 2, 5], dtype=torch.int32)
    rows, matrices, columns = waves(6, 4), waves(3, 4, 4), waves(4, 6)
    found = grouped_mm(rows, matrices, offs=offs)
    assert torch.allclose(found, torch.cat([rows[:2] @ matrices[0], rows[2:5] @ matrices[2], torch.zeros(1, 4)]))
    found.sum().backward()
    assert not matrices.grad[1].any() and torch.allclose(matrices.grad[0, :, 0], rows[:2].sum(0))
    assert torch.allclose(grouped_mm(matrices, columns, offs=offs)[:, 2:5], matrices[2] @ columns[:, 2:5], atol=1e-6)
    assert torch.allclose(grouped_mm(columns, rows, offs=offs)[2], columns[:, 2:5] @ rows[2:5])
    assert torch.equal(grouped_mm(matrices, matrices), matrices @ matrices)
    for wrong in (None, offs[:2], offs.flip(0), offs + 2):
        with pytest.raises(ValueError, match="offs: "):
            grouped_mm(rows, matrices, offs=wrong)


def test_requires_grad_of_a_result_can_be_confirmed():
    assert not (torch.ones(1, requires_grad=True) * 2).requires_grad_().is_leaf


def test_the_safetensors_package(tmp_path):
    safetensors = pytest.importorskip("safetensors.torch")
    saved = {"odd": torch.arange(3, dtype=torch.uint8), "half": torch.arange(3).bfloat16(), "empty": torch.zeros(0), "w": torch.eye(2)}
    torch.save(saved, tmp_path / "own.safetensors")
    header = (b'{"odd": {"dtype": "U8", "shape": [1], "data_offsets": [0, 1]}, '
              b'"w": {"dtype": "F32", "shape": [1], "data_offsets": [1, 5]}}').ljust(128)
    (tmp_path / "unaligned.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + b"\7\0\0\x80\x3f")
    for load in (safetensors.load_file, torch.load):
        assert {name: x.tolist() for name, x in load(tmp_path / "unaligned.safetensors").items()} == {"odd": [7], "w": [1]}
    safetensors.save_file(saved, tmp_path / "x.safetensors")
    for found in (safetensors.load_file(tmp_path / "own.safetensors"), safetensors.load(safetensors.save(saved)),
                  torch.load(tmp_path / "x.safetensors")):
        assert {name: (x.dtype, x.tolist()) for name, x in found.items()} == {name: (x.dtype, x.tolist()) for name, x in saved.items()}
    with pytest.raises(RuntimeError, match="share memory"):
        safetensors.save({"w": saved["w"], "row": saved["w"][1]})


def test_fork_rng():
    with torch.random.fork_rng():
        first = torch.rand(2)
    assert torch.equal(first, torch.rand(2))


def test_classes_that_are_declared_safe(tmp_path):
    torch.save([Summed([torch.arange(4)]), numpy.arange(2, dtype="u4"), numpy.uint32(5)], tmp_path / "x.pt")
    of_arrays = [numpy.empty(0).__reduce__()[0], numpy.ndarray, numpy.dtype, type(numpy.dtype("u4"))]
    with torch.serialization.safe_globals([Summed, *of_arrays]):
        summed, array, number = torch.load(tmp_path / "x.pt")
    assert (summed.total, array.tolist(), number) == (6, [0, 1], 5) and torch.serialization.get_safe_globals() == []
    for allowed in ([Summed], of_arrays, [Summed, *of_arrays[:3]]):
        with torch.serialization.safe_globals(allowed), pytest.raises(ValueError, match="nothing in a file is run|changes a"):
            torch.load(tmp_path / "x.pt")


def test_safe_globals_with_other_names_are_listed_as_pairs():
    allowed = [Summed, (argparse.Namespace, "old.Options")]
    with torch.serialization.safe_globals(allowed):
        assert torch.serialization.get_safe_globals() == allowed


def reloaded(saved, **options):
    file = io.BytesIO()
    torch.save(saved, file)
    file.seek(0)
    return torch.load(file, **options)


def load_pickle(program, **options):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("a/data.pkl", program)
    file.seek(0)
    return torch.load(file, **options)


class Settings(dict):
    """Like many such classes, it raises KeyError for a missing attribute."""

    def __getattr__(self, name):
        return object.__getattribute__(self, name) if name.startswith("__") else self[name]


def test_map_location_reaches_every_tensor():
    model = nn.BatchNorm1d(2)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    found = reloaded([model, argparse.Namespace(x=torch.ones(1)), model.state_dict()], weights_only=False, map_location="meta")
    assert isinstance(found[0].weight, nn.Parameter) and found[0].weight.is_meta and found[0].running_mean.is_meta and found[1].x.is_meta
    assert found[2]["bias"].is_meta and found[2]._metadata == {"": {"version": 2}}
    assert reloaded(optimizer, weights_only=False, map_location="meta").param_groups[0]["params"][0].is_meta


def test_a_class_that_is_not_allowed_raises_pytorchs_error():
    for options in ({}, {"pickle_module": pickle}):
        with pytest.raises(pickle.UnpicklingError, match="argparse.Namespace"):
            reloaded(argparse.Namespace(), **options)


def test_a_dict_with_attribute_access_loads():
    assert reloaded([Settings(rate=2), argparse.Namespace()], weights_only=False)[0].rate == 2


def test_a_size_stays_a_size():
    shape = torch.ones(2, 3).shape
    assert reloaded([shape])[0].numel() == reloaded(argparse.Namespace(shape=shape), weights_only=False).shape.numel() == 6


def test_strings_of_python_2():
    assert load_pickle(b"\x80\x02U\x01\xe9.", weights_only=False, encoding="latin1") == "é"
    assert load_pickle(b"\x80\x02U\x01\xe9.", weights_only=False, encoding="bytes") == b"\xe9"


@pytest.mark.parametrize("weights_only", [True, False])
def test_what_no_option_loads(weights_only):
    with pytest.raises(ValueError, match="save dense tensors instead$"):
        load_pickle(b"ctorch._utils\n_rebuild_qtensor\n.", weights_only=weights_only)
    with pytest.raises(ValueError, match="FloatStorage by itself"):
        load_pickle(b"ctorch\nFloatStorage\n.", weights_only=weights_only)


def test_squeeze_takes_separate_axes():
    """Sampling with an assistant model in transformers does this."""
    x = torch.ones(1, 1, 2, 1)
    assert x.squeeze(0, 1).shape == (2, 1) and x.squeeze_(0, 2, -1).shape == (1, 2)


@pytest.mark.parametrize("dtype", [torch.int32, torch.int64, torch.bool, torch.complex64])
def test_embedding_of_any_table(dtype):
    """The stop strings of transformers are matched with a table of integers."""
    table, indices = torch.arange(6).view(3, 2).to(dtype), torch.tensor([[2, 0], [1, 2]])
    found = nn.functional.embedding(indices, table)
    assert found.dtype is dtype and torch.equal(found, table[indices])
    for wrong in (3, -2):
        with pytest.raises(ValueError, match="the table has 3 rows"):
            nn.functional.embedding(torch.tensor([wrong]), table)


def test_a_loader_starts_a_stream_once():
    """Like the chunked pipelines of transformers, this dataset is its own iterator, and ``__iter__`` rewinds it."""
    class Stream(torch.utils.data.IterableDataset):
        def __iter__(self):
            self.numbers = iter(range(5))
            return self

        def __next__(self):
            return next(self.numbers)

    batches = itertools.islice(torch.utils.data.DataLoader(Stream(), 2), 4)
    assert [batch.tolist() for batch in batches] == [[0, 1], [2, 3], [4]]


def test_data_takes_another_shape_and_dtype():
    weight = nn.Parameter(torch.ones(2))
    weight.sum().backward()
    weight.data = torch.ones(3, dtype=torch.float64)
    assert isinstance(weight, nn.Parameter) and weight.is_leaf and weight.grad.tolist() == [1, 1]
    (weight * 2).sum().backward()
    assert weight.grad.tolist() == [2, 2, 2] and weight.grad.dtype is torch.float64


def test_an_optimizer_follows_new_data():
    weight = nn.Parameter(torch.ones(2))
    optimizer = torch.optim.SGD([weight], lr=0.25, momentum=0.5)
    for _ in range(2):
        optimizer.zero_grad()
        weight.sum().backward()
        optimizer.step()
        weight.data = weight.data.double()
    assert weight.tolist() == [0.375, 0.375]


class Summed:
    """Reads a tensor while it is unpickled."""

    def __init__(self, parts):
        self.parts = parts

    def __setstate__(self, state):
        self.total = sum(part.sum().item() for part in state["parts"])


@pytest.mark.parametrize("protocol", [2, 4])
def test_any_object_is_saved_but_loads_only_on_request(protocol, tmp_path):
    model = nn.Sequential(nn.Linear(2, 2), nn.Linear(2, 2)).half()
    model[1].weight = model[0].weight
    saved = {"model": model, "array": numpy.arange(3), "summed": Summed([torch.arange(4), torch.ones(2)]), "dtype": torch.int8}
    torch.save(saved, tmp_path / "x.pt", pickle_protocol=protocol)
    for options in ({}, {"weights_only": True}):
        with pytest.raises(ValueError, match="nothing in a file is run.*weights_only=False"):
            torch.load(tmp_path / "x.pt", **options)
    found = torch.load(tmp_path / "x.pt", weights_only=False)
    assert found["array"].tolist() == [0, 1, 2] and found["summed"].total == 8 and found["dtype"] is torch.int8
    assert found["model"][0].weight is found["model"][1].weight and len(list(found["model"].parameters())) == 3
    assert torch.equal(found["model"](torch.ones(2).half()), model(torch.ones(2).half()))
    with pytest.raises(Exception, match="pickle"):
        torch.save(lambda: 0, tmp_path / "y.pt")
    assert not (tmp_path / "y.pt").exists()
