# SPDX-License-Identifier: AGPL-3.0-or-later
"""The examples in the README of openai-whisper, with the weights of "tiny" from the model hub: transcribe, detect a language, decode."""
import re

import numpy
import torch
import whisper
from results import checkpoints, record, save

# From the names of transformers to those of this package, in this order.
RENAMED = {r"^model\.": "", "layers": "blocks", "fc1": "mlp.0", "fc2": "mlp.2", "final_layer_norm": "mlp_ln", "self_attn": "attn",
           "encoder_attn": "cross_attn", "_layer_norm": "_ln", "q_proj": "query", "k_proj": "key", "v_proj": "value", "out_proj": "out",
           r"encoder\.layer_norm": "encoder.ln_post", r"decoder\.layer_norm": "decoder.ln", "embed_tokens": "token_embedding",
           r"embed_positions\.weight": "positional_embedding"}


def create(folder):
    from huggingface_hub import hf_hub_download
    from safetensors.torch import load_file

    weights = {}
    for name, tensor in load_file(hf_hub_download("openai/whisper-tiny", "model.safetensors")).items():
        for old, new in RENAMED.items():
            name = re.sub(old, new, name)
        weights[name] = tensor.half()
    dims = {"n_mels": 80, "n_vocab": 51865, "n_audio_ctx": 1500, "n_text_ctx": 448}
    for side in "audio", "text":
        dims |= {f"n_{side}_state": 384, f"n_{side}_head": 6, f"n_{side}_layer": 4}
    torch.save({"dims": dims, "model_state_dict": weights}, folder / "tiny.pt")


time = numpy.arange(32000) / 16000
sound = numpy.sin(2 * numpy.pi * (200 + 150 * time) * time) * numpy.sin(9 * time) ** 2 / 2
audio = (sound + numpy.random.default_rng(0).normal(0, 0.01, time.shape)).astype("float32")

model = whisper.load_model(str(checkpoints(create) / "tiny.pt"))
logits = record(model.decoder, lambda output: output[:, -1])
transcript = model.transcribe(audio, sample_len=8, temperature=0, no_speech_threshold=None, word_timestamps=True)

mel = whisper.log_mel_spectrogram(whisper.pad_or_trim(audio), n_mels=model.dims.n_mels).to(model.device)
_, probabilities = model.detect_language(mel)
decoded = whisper.decode(model, mel, whisper.DecodingOptions(sample_len=4, beam_size=2, fp16=False))
words = [(word["word"], float(word["start"]), float(word["end"])) for segment in transcript["segments"] for word in segment["words"]]
save({"mel": mel, "logits": logits(), "languages": numpy.array([probabilities[name] for name in sorted(probabilities)]),
      "text": [transcript["text"], decoded.text], "words": words})
