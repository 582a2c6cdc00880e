# SPDX-License-Identifier: AGPL-3.0-or-later
"""Small configurations and inputs for any architecture of transformers, guessed from the names of its settings and arguments."""
import inspect
import re

import numpy

VOCABULARY, TOKENS = 160, 12
LAYERS = re.compile(r"(num_|n_)?(hidden_|encoder_|decoder_|text_|vision_)?layers?|depth|num_blocks")
HEADS = re.compile(r"(num_|n_)?(encoder_|decoder_)?(attention_|key_value_|kv_)?heads?")
WIDTH = re.compile(r"hidden_size|d_model|n_embd|embed_dim|emb_dim|dim|embedding_size|cross_attention_hidden_size|encoder_hidden_size")
LIMITS = [(re.compile(pattern), limit) for pattern, limit in {
    r"\w*(intermediate_size|intermediate_dim|ffn_dim|ffn_hidden_size|mlp_dim)\w*|d_ff|dff|d_inner|n_inner": 64,
    r"\w*vocab_size\w*": VOCABULARY,
    r"(num|n|moe_num)_(local_|routed_)?experts": 4,
    r"num_experts_per_tok(en)?|moe_topk|moe_k|top_k_experts": 2,
    r"n_group|topk_group|first_k_dense_replace|num_dense_layers": 1,
    r"(q|kv|o)_lora_rank|projection_dim": 32,
    r"max_position_embeddings|n_positions": 2048,
}.items()]


def _count(settings, pattern):
    return max((value for name, value in settings.items() if pattern.fullmatch(name) and type(value) is int), default=None)


def _first_kinds(values, count):
    """The first `count` entries of a list by layer, changed to include as many different ones as fit."""
    kinds = [value for number, value in enumerate(values) if value not in values[:number]]
    return (kinds + kinds[-1:] * count)[:count] if isinstance(values[0], str) else values[:count]


def shrunk(settings, narrows, depth):
    """Return a configuration's dict with `depth` layers. With `narrows`, it has two attention heads, which keep their size."""
    layers, heads, width = (_count(settings, pattern) for pattern in (LAYERS, HEADS, WIDTH))
    result, tokens = {}, {}
    for name, value in settings.items():
        if isinstance(value, dict) and name.endswith(("config", "encoder", "decoder")):
            value = shrunk(value, narrows, depth)
        elif isinstance(value, list) and value and name == "depths":
            value = [min(item, depth) for item in value]
        elif isinstance(value, list) and layers and len(value) == layers > depth:
            value = _first_kinds(value, depth)
        elif re.search("token_(id|index)$|_idx$", name) and isinstance(value, (int, list)):
            ids = [item if item < VOCABULARY - 20 else tokens.setdefault(item, VOCABULARY - 1 - len(tokens))
                   for item in (value if isinstance(value, list) else [value])]
            value = ids if isinstance(value, list) else ids[0]
        elif type(value) is int and LAYERS.fullmatch(name):
            value = min(value, depth)
        elif type(value) is int and narrows and heads and HEADS.fullmatch(name):
            value = min(value, 2)
        elif type(value) is int and narrows and heads and width and WIDTH.fullmatch(name) and value == width:
            value = min(value, 2 * min(settings.get("head_dim") or width // heads, width // heads) + 7 & ~7)
        elif type(value) is int and narrows and name == "image_size" and type(settings.get("patch_size")) is int and heads:
            value = min(value, 4 * settings["patch_size"])
        elif type(value) is int:
            value = min([value, *(limit for pattern, limit in LIMITS if pattern.fullmatch(name))])
        result[name] = value
    return result


def _setting(config, names, default):
    parts = [getattr(config, part, None) for part in ("vision_config", "audio_config", "encoder_config")]
    return next((value for part in (*parts, config) for name in names.split() if (value := getattr(part, name, None))), default)


def candidate_inputs(model):
    """Yield dicts of arrays that the model's forward pass may accept, the most complete first."""
    config, random = model.config, numpy.random.default_rng(0)
    arguments = inspect.signature(model.forward).parameters
    size = _setting(config, "image_size", 64)
    image = (_setting(config, "num_channels", 3), *(size[-2:] if isinstance(size, (list, tuple)) else (size, size)))
    bins = _setting(config, "num_mel_bins input_feat_per_channel feature_projection_input_dim", 80)
    frames = _setting(config, "num_frames", 2)

    def normal(*shape):
        return random.standard_normal(shape, "float32")

    ids, mask = random.integers(3, 24, (2, TOKENS)), numpy.arange(TOKENS) < numpy.array([[TOKENS], [TOKENS - 3]])
    text = {"input_ids": ids, "attention_mask": mask.astype("int64")} if "input_ids" in arguments else {}
    text = {name: value for name, value in text.items() if name in arguments}
    decoder = {"decoder_input_ids": ids[:, :5]} if "decoder_input_ids" in arguments else {}
    others = {"pixel_values": [(2, *image), (2, frames, *image)], "pixel_values_videos": [(2, frames, *image)],
              "input_values": [(2, 4000), (2, 1, 4000), (2, _setting(config, "max_length", 100), bins)],
              "input_features": [(2, bins, 2 * _setting(config, "max_source_positions", 50)), (2, 100, bins)]}
    for name, shapes in others.items():
        for shape in shapes if name in arguments else ():
            if numpy.prod(shape) < 4e6:
                yield {**text, **decoder, name: normal(*shape)}
    if text:
        yield {**text, **decoder}
        yield {"input_ids": ids, **decoder}
