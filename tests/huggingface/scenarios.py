# SPDX-License-Identifier: AGPL-3.0-or-later
"""An ordinary transformers program, which the tests run with PyTorch and with SpiralTorch.

    python scenarios.py FOLDER MODEL... [--device NAME] [--only PART...]

For each model, it writes the results to FOLDER/MODEL.pickle, and the fine-tuned model to FOLDER/MODEL. The part "reload" instead reads
that model, and writes its logits to FOLDER/MODEL.reloaded.pickle.
"""
import argparse
import pickle
import sys
from pathlib import Path

import numpy
import PIL.Image
import torch

# transformers resizes images with torchvision if it finds it, and some pixels then differ from Pillow's. Only one side has it installed.
sys.modules["torchvision"] = None
import transformers  # noqa: E402

TEXTS = ["The sea at night is", "A short film, and a rather dull one"]
# For each model: its repository, its class and its pipeline.
MODELS = {
    "bert": ("sentence-transformers/all-MiniLM-L6-v2", "AutoModel", "feature-extraction"),
    "distilbert": ("distilbert/distilbert-base-uncased-finetuned-sst-2-english", "AutoModelForSequenceClassification",
                   "text-classification"),
    "gpt2": ("distilbert/distilgpt2", "AutoModelForCausalLM", "text-generation"),
    "llama": ("HuggingFaceTB/SmolLM2-135M-Instruct", "AutoModelForCausalLM", "text-generation"),
    "t5": ("google-t5/t5-small", "AutoModelForSeq2SeqLM", "feature-extraction"),  # transformers 5 has no pipeline that translates
    "vit": ("google/vit-base-patch16-224", "AutoModelForImageClassification", "image-classification"),
    "whisper": ("openai/whisper-tiny", "AutoModelForSpeechSeq2Seq", "automatic-speech-recognition"),
}
PARTS = ["forward", "generate", "pipeline", "train"]


def load(name, source=None):
    repository, auto_class, _ = MODELS[name]
    return getattr(transformers, auto_class).from_pretrained(source or repository, dtype=torch.float32)


def example(name):
    """Return an image, a sound or a text."""
    if name == "vit":
        y, x = numpy.mgrid[:200, :300]
        return PIL.Image.fromarray(numpy.stack([x % 256, (x * y) // 64 % 256, (y // 20 + x // 20) % 2 * 255], -1).astype("uint8"))
    if name == "whisper":
        time = numpy.arange(32000) / 16000
        return (numpy.sin(2 * numpy.pi * (200 + 150 * time) * time) * numpy.sin(9 * time) ** 2 / 2).astype("float32")
    return "translate English to German: " * (name == "t5") + TEXTS[0]


def inputs_of(name):
    """Return the inputs of `generate`, and the further ones of a forward pass with a loss."""
    repository = MODELS[name][0]
    if name == "vit":
        processor = transformers.AutoImageProcessor.from_pretrained(repository)
        return processor(example(name), return_tensors="pt"), {"labels": torch.tensor([7])}
    if name == "whisper":
        processor = transformers.AutoProcessor.from_pretrained(repository)
        return processor(example(name), sampling_rate=16000, return_tensors="pt"), \
            {"labels": processor.tokenizer(TEXTS[0], return_tensors="pt").input_ids[:, 1:]}
    tokenizer = transformers.AutoTokenizer.from_pretrained(repository, padding_side="left" if name in ("gpt2", "llama") else "right")
    tokenizer.pad_token = tokenizer.pad_token or tokenizer.eos_token
    inputs = tokenizer([example(name), TEXTS[1]], padding=True, return_tensors="pt")
    labels = torch.tensor([0, 1]) if name == "distilbert" else inputs.input_ids.masked_fill(inputs.attention_mask == 0, -100)
    return inputs, {} if name == "bert" else {"labels": labels}


def forward(model, batch):
    """Return the logits, or the last hidden state, and a loss."""
    output = model(**batch)
    return (output.logits, output.loss) if "logits" in output else (output.last_hidden_state, (output.pooler_output - 0.5).square().mean())


@torch.no_grad()
def logits_of(model, batch):
    """Return the logits. Padding on the left attends to nothing, so its logits mean nothing and are left out."""
    logits = forward(model, batch)[0]
    return (logits[batch["attention_mask"] == 1] if type(model).__name__.endswith(("CausalLM", "LMHeadModel")) else logits).cpu().numpy()


def train(model, batch):
    optimizer, losses = torch.optim.AdamW(model.parameters(), lr=1e-5), []
    for _ in range(10):
        optimizer.zero_grad()
        loss = forward(model, batch)[1]
        loss.backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        losses.append(loss.item())
    return losses


def run(name, folder, device, parts):
    inputs, labels = ({key: value.to(device) for key, value in part.items()} for part in inputs_of(name))
    batch = {**inputs, **labels}
    if "reload" in parts:
        return logits_of(load(name, folder / name), batch)
    model, results = load(name).to(device), {}  # in evaluation mode, so without dropout
    if "forward" in parts:
        results["logits"] = logits_of(model, batch)
    if "generate" in parts and model.can_generate():
        for search, beams in (("greedy", 1), ("beam", 3)):
            results[search] = model.generate(**inputs, max_new_tokens=12, do_sample=False, num_beams=beams).tolist()
    if "pipeline" in parts:
        repository, _, task = MODELS[name]
        options = {"max_new_tokens": 8, "do_sample": False}
        options = options if task == "text-generation" else {"generate_kwargs": options} if name == "whisper" else {}
        if name == "t5":
            repository, options = transformers.T5EncoderModel.from_pretrained(repository), {"tokenizer": repository}
            results["pipeline"] = transformers.pipeline(task, repository, device=device, **options)(example(name))
        else:
            results["pipeline"] = transformers.pipeline(task, repository, device=device, dtype=torch.float32)(example(name), **options)
    if "train" in parts:
        results["losses"] = train(model, batch)
        results["trained"] = logits_of(model, batch)
        model.save_pretrained(folder / name)
    return results


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=Path)
    parser.add_argument("models", nargs="+", choices=MODELS)
    parser.add_argument("--device")
    parser.add_argument("--only", nargs="+", choices=[*PARTS, "reload"], default=PARTS)
    options = parser.parse_args()
    transformers.logging.set_verbosity_error()
    transformers.logging.disable_progress_bar()
    for name in options.models:
        results = run(name, options.folder, options.device, options.only)
        (options.folder / f"{name}{'.reloaded' * ('reload' in options.only)}.pickle").write_bytes(pickle.dumps(results))


if __name__ == "__main__":
    main()
