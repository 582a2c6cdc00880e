# SPDX-License-Identifier: AGPL-3.0-or-later
"""An encoder and two decoders, through the calls that all supported versions of transformers share."""
import torch
import transformers
from results import checkpoints, save

TEXTS = ["The sea at night is", "A short film, and a rather dull one"]
ENCODER, DECODER = "sentence-transformers/all-MiniLM-L6-v2", "distilbert/distilgpt2"


def create(folder):
    """A random Llama, for rotary embeddings and grouped-query attention."""
    config = transformers.LlamaConfig(vocab_size=50257, hidden_size=32, intermediate_size=64, num_hidden_layers=2, num_attention_heads=4,
                                      num_key_value_heads=2, initializer_range=0.2, tie_word_embeddings=True)
    transformers.LlamaForCausalLM(config).save_pretrained(folder)


results = {}
with torch.no_grad():
    inputs = transformers.AutoTokenizer.from_pretrained(ENCODER)(TEXTS, padding=True, return_tensors="pt")
    results["bert"] = transformers.AutoModel.from_pretrained(ENCODER)(**inputs).last_hidden_state
    results["pipeline"] = transformers.pipeline("feature-extraction", ENCODER)(TEXTS[0], return_tensors=True)

    tokenizer = transformers.AutoTokenizer.from_pretrained(DECODER, padding_side="left", pad_token="<|endoftext|>")
    inputs = tokenizer(TEXTS, padding=True, return_tensors="pt")
    for name, source in ("gpt2", DECODER), ("llama", checkpoints(create)):
        model = transformers.AutoModelForCausalLM.from_pretrained(source)
        options = {"max_new_tokens": 4, "do_sample": False, "pad_token_id": tokenizer.pad_token_id}
        generated = model.generate(**inputs, **options, output_logits=True, return_dict_in_generate=True)
        results[name] = torch.stack(generated.logits)
        results[f"{name} tokens"] = generated.sequences.tolist(), model.generate(**inputs, **options, num_beams=2).tolist()
save(results)
