# SPDX-License-Identifier: AGPL-3.0-or-later
"""The example in the README of GLiNER. The model has the published architecture, on a small random DeBERTa."""
import torch
import transformers
from results import checkpoints, record, save

# PyTorch 2.16 has removed this decorator, which DeBERTa uses in the newest transformers that GLiNER accepts.
if "spiraltorch" not in torch.__version__:
    torch.jit.script = lambda function: function
from gliner import GLiNER, GLiNERConfig  # noqa: E402


def create(folder):
    tokenizer = transformers.AutoTokenizer.from_pretrained("sentence-transformers/all-MiniLM-L6-v2")
    tokenizer.save_pretrained(folder / "backbone")
    transformers.DebertaV2Config(
        vocab_size=len(tokenizer), hidden_size=64, num_hidden_layers=2, num_attention_heads=4, intermediate_size=128, initializer_range=0.2,
        relative_attention=True, position_buckets=16, pos_att_type=["p2c", "c2p"], share_att_key=True, norm_rel_ebd="layer_norm",
        position_biased_input=False).save_pretrained(folder / "backbone")
    model = GLiNER.from_config(GLiNERConfig(model_name=str(folder / "backbone"), hidden_size=48), backbone_from_pretrained=False)
    for name, parameter in model.named_parameters():
        if "rep_layer" in name and "token_rep_layer" not in name:
            torch.nn.init.normal_(parameter, std=0.15)
    model.save_pretrained(folder / "model")


model = GLiNER.from_pretrained(checkpoints(create) / "model")
logits = record(model.model, lambda output: output.logits)
text = "Ada Lovelace, born in London on 10 December 1815, published her notes on the Analytical Engine in Scientific Memoirs."
entities = model.predict_entities(text, ["person", "date", "organization", "location"], threshold=0.5)
save({"logits": logits(), "entities": [(each["text"], each["label"]) for each in entities]})
