# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the public classes and pickled states that version 0.4.0 added, in the format of samples.py. Only record.py reads them."""
from samples import LAYER

LINEAR = "filled(st.nn.Linear(4, 2))"


def imported(module):
    """An expression for a module that needs an import of its own, or that a function of the same name hides."""
    return f"__import__('importlib').import_module('spiraltorch.{module}')"


SAMPLES = {
    "Clipped": ("st.sigma_clip(np.float32([1, 2, 3, 2, 1, 2, 90]), 2)", "it"),
    "Matches": ("st.Index(grid(3, 4).numpy()).within(grid(4).numpy(), 2)", "it"),
    "Generator.twister": ("st.Generator().set_state(st.load(STORED / 'torch_semantics.pt')['random'])", "st.randperm(8, generator=it)"),
    "Tensor.attributes": ("(x := grid(2), setattr(x, 'unit', 'm'))[0]", "it.unit, it * 2"),
    "accelerator.Replay": ("st.accelerator.Replay(st.tanh)", LAYER),
    "amp.GradScaler.enabled": ("st.amp.GradScaler('cpu', growth_interval=7)", "it.state_dict()"),
    "models.Reply": ("st.models.Reply('text', 'length')", "str(it), it.finish_reason"),
    "models.ReplyStream": ("st.models.ReplyStream(piece for piece in 'ab')", "list(it)"),
    "nn.utils.SpectralNorm": (f"{imported('nn.utils.spectral_norm')}.SpectralNorm('weight', 2)", "it.n_power_iterations"),
    "nn.utils.WeightNorm": (f"{imported('nn.utils.weight_norm')}.WeightNorm('weight', 0)",
                            f"it.compute_weight(st.nn.utils.weight_norm({LINEAR}))"),
    "nn.utils.weight_norm": (f"st.nn.utils.weight_norm({LINEAR})", LAYER),
    "utils.flop_counter.FlopCounterMode": (f"{imported('utils.flop_counter')}.FlopCounterMode(display=False)",
                                           "(it.__enter__(), grid(2, 4) @ grid(4, 3), it.__exit__(None, None, None)) "
                                           "and it.get_total_flops()"),
}
