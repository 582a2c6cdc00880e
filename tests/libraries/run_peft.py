# SPDX-License-Identifier: AGPL-3.0-or-later
"""The examples in the README of peft: train a LoRA adapter, save it, and load one for inference."""
import sys

import torch
from peft import LoraConfig, PeftModel, TaskType, get_peft_model
from results import checkpoints, save
from transformers import AutoModelForCausalLM, AutoTokenizer

BASE = "HuggingFaceTB/SmolLM2-135M-Instruct"
inputs = AutoTokenizer.from_pretrained(BASE)("The sea at night is", return_tensors="pt")


def base():
    return AutoModelForCausalLM.from_pretrained(BASE, dtype=torch.float32)


def adapted(**options):
    config = LoraConfig(r=8, lora_alpha=16, task_type=TaskType.CAUSAL_LM, **options)
    return get_peft_model(base(), config).eval()


def logits_of(model):
    with torch.no_grad():
        return model(**inputs).logits[0, -1]


adapter = checkpoints(lambda folder: adapted(init_lora_weights=False).save_pretrained(folder))
model = PeftModel.from_pretrained(base(), adapter)
results = {"loaded": logits_of(model), "tokens": model.generate(**inputs, max_new_tokens=5).tolist()}
results["merged"] = logits_of(model.merge_and_unload())

torch.manual_seed(0)
model, losses = adapted(), []
optimizer = torch.optim.SGD([each for each in model.parameters() if each.requires_grad], lr=0.02)
for _ in range(3):
    losses.append(model(**inputs, labels=inputs.input_ids).loss)
    optimizer.zero_grad()
    losses[-1].backward()
    optimizer.step()
model.save_pretrained(sys.argv[1])
results["trained"] = logits_of(PeftModel.from_pretrained(base(), sys.argv[1]))
save({**results, "losses": torch.stack(losses)})
