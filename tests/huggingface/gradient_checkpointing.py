# SPDX-License-Identifier: AGPL-3.0-or-later
"""Checks that tiny transformers models get the same gradients with gradient checkpointing as without, and no warning.

    python -m spiraltorch gradient_checkpointing.py
"""
import itertools
import sys
import warnings

import torch

sys.modules["torchvision"] = None
import transformers  # noqa: E402

SIZES = {"vocab_size": 50, "hidden_size": 16, "intermediate_size": 24, "num_hidden_layers": 3, "num_attention_heads": 2}
DECODER = {**SIZES, "num_key_value_heads": 1, "attention_dropout": 0.2, "use_cache": False}
MODELS = [
    (transformers.BertForMaskedLM, SIZES),
    (transformers.LlamaForCausalLM, DECODER),
    (transformers.MixtralForCausalLM, {**DECODER, "num_local_experts": 4, "router_jitter_noise": 0.1, "output_router_logits": True}),
    (transformers.T5ForConditionalGeneration, {"vocab_size": 50, "d_model": 16, "d_kv": 8, "d_ff": 24, "num_layers": 3, "num_heads": 2,
                                               "decoder_start_token_id": 0, "use_cache": False}),
]


def gradients(model_class, settings, frozen, stores_activations, checkpointing):
    """Return the gradients of the parameters, and of the stored activations, after one training step with dropout."""
    torch.manual_seed(0)
    model = model_class(model_class.config_class(**settings)).train()
    for name, parameter in model.named_parameters():
        parameter.requires_grad_(not any(part in name for part in frozen))
    if checkpointing is not None:
        model.gradient_checkpointing_enable(checkpointing)
        model.disable_input_require_grads()

    activations = []
    layers = [each for name, each in model.named_modules() if ".2." in name and isinstance(each, torch.nn.Linear)]
    handles = [each.register_forward_hook(lambda module, args, output: activations.append(output)) for each in layers if stores_activations]
    tokens = torch.randint(1, 50, (2, 7))
    loss = model(input_ids=tokens, labels=tokens).loss
    for handle in handles:
        handle.remove()
    for each in activations:
        each.retain_grad()
    loss.backward()
    return [each.grad for each in (*model.parameters(), *activations)]


def main():
    warnings.simplefilter("error")
    warnings.filterwarnings("ignore", "`gradient_checkpointing_enable` is deprecated")  # only renamed
    for (model_class, settings), frozen, stores in itertools.product(MODELS, [(), ("embed", "shared", ".0."), (".1.",)], [False, True]):
        expected = gradients(model_class, settings, frozen, stores, None)
        for is_reentrant in False, True:
            found = gradients(model_class, settings, frozen, stores, {"use_reentrant": is_reentrant})
            for own, other in zip(found, expected, strict=True):
                assert own is other is None or torch.allclose(own, other, atol=1e-6), (model_class.__name__, frozen, stores)
        print(model_class.__name__, frozen, stores, sum(each is not None for each in expected), "gradients agree")


main()
