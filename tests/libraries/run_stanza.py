# SPDX-License-Identifier: AGPL-3.0-or-later
"""The example in the README of Stanza, with all processors of its English pipeline. PyTorch trains each for a few steps on one sentence."""
import json

import numpy
import stanza
import torch
from results import checkpoints, save

TEXT = "Ada didn't visit Turin."
# For each word: its form, lemma, tags, features, head, relation and entity.
WORDS = [line.split() for line in ("Ada Ada PROPN NNP Number=Sing 4 nsubj S-PER", "did do AUX VBD Tense=Past 4 aux O",
                                   "n't not PART RB Polarity=Neg 4 advmod O", "visit visit VERB VB VerbForm=Inf 0 root O",
                                   "Turin Turin PROPN NNP Number=Sing 4 obj S-LOC", ". . PUNCT . _ 4 punct O")]
TREE = "(ROOT (S (NP (NNP Ada)) (VP (VBD did) (RB n't) (VP (VB visit) (NP (NNP Turin)))) (. .)))"
PROCESSORS = ["tokenize", "mwt", "pos", "lemma", "constituency", "depparse", "sentiment", "ner"]


def write_corpus(folder):
    rows = ["\t".join([str(number), *word[:7], "_", "_"]) for number, word in enumerate(WORDS, 1)]
    rows.insert(1, "\t".join(["2-3", "didn't", *"_" * 8]))
    words = [word[0] for word in WORDS]
    files = {"conllu": ("\n".join(rows) + "\n\n") * 8, "txt": f"{TEXT}\n\n" * 8, "labels": "00100000030000010000012\n\n" * 8,
             "mwt": json.dumps([[["didn't", ["did", "n't"]], 8]]),
             "ner": json.dumps([[{"text": word[0], "ner": word[7]} for word in WORDS]] * 8),
             "sentiment": json.dumps([{"sentiment": str(label), "text": words[label:]} for label in range(3)] * 3)}
    for name, text in files.items():
        (folder / f"corpus.{name}").write_text(text, encoding="utf-8")
    return {name: folder / f"corpus.{name}" for name in files}


def create(folder):
    from stanza.models import charlm, classifier, constituency_parser, lemmatizer, mwt_expander, ner_tagger, parser, tagger, tokenizer
    from stanza.models.common.foundation_cache import FoundationCache
    from stanza.models.common.pretrain import Pretrain, PretrainedWordVocab
    from stanza.models.constituency import parser_training, tree_reader

    def train(module, name, options):
        module.main(f"--save_dir {folder} --save_name {name}.pt --shorthand en_test {options}".split())

    corpus = write_corpus(folder)
    vocabulary = PretrainedWordVocab([word[0].lower() for word in WORDS], lower=True)
    Pretrain(vocab=vocabulary, emb=torch.randn(len(vocabulary), 16)).save(folder / "vectors.pt")
    for direction in "forward", "backward":
        train(charlm, direction, f"--train_file {corpus['txt']} --eval_file {corpus['txt']} --direction {direction} --epochs 1 --cutoff 1 "
                                 "--eval_steps 0 --batch_size 2 --char_hidden_dim 16 --no_checkpoint")
    characters = f"--charlm_forward_file {folder}/forward.pt --charlm_backward_file {folder}/backward.pt"
    embeddings = f"--wordvec_pretrain_file {folder}/vectors.pt {characters}"
    treebank = f"--train_file {corpus['conllu']} --eval_file {corpus['conllu']} --output_file {folder}/predicted"
    steps = "--max_steps 10 --eval_interval 10 --hidden_dim 32 --charlm --charlm_shorthand en_test"
    train(tokenizer, "tokenize", f"--txt_file {corpus['txt']} --label_file {corpus['labels']} --dev_txt_file {corpus['txt']} --lang en "
                                 f"--dev_label_file {corpus['labels']} --dev_conll_gold {corpus['conllu']} --mwt_json_file {corpus['mwt']} "
                                 f"--conll_file {folder}/predicted --steps 20 --eval_steps 20 --lr0 0.01 --batch_size 4 --max_seqlen 50")
    train(mwt_expander, "mwt", f"{treebank} --gold_file {corpus['conllu']} --lang en --num_epoch 2")
    train(tagger, "pos", f"{treebank} {embeddings} {steps} --lang en --deep_biaff_hidden_dim 16 --composite_deep_biaff_hidden_dim 16")
    train(lemmatizer, "lemma", f"{treebank} {characters} --charlm --num_epoch 2 --hidden_dim 32")
    train(parser, "depparse", f"{treebank} {embeddings} {steps} --lang en --deep_biaff_hidden_dim 16")
    train(ner_tagger, "ner", f"--train_file {corpus['ner']} --eval_file {corpus['ner']} {embeddings} {steps}")
    # This parser stays untrained, because its evaluation needs Java.
    trees = tree_reader.read_trees(TREE)
    options = f"--shorthand en_test --no_retag --hidden_size 16 --no_multistage {embeddings}"
    trainer = parser_training.build_trainer(constituency_parser.parse_args(options.split()), trees, trees, [], FoundationCache(), None)[0]
    trainer.save(str(folder / "constituency.pt"), save_optimizer=False)
    train(classifier, "sentiment", f"--train_file {corpus['sentiment']} --dev_file {corpus['sentiment']} --test_file {corpus['sentiment']} "
                                   f"{embeddings} --max_epochs 1 --filter_channels 8 --fc_shapes 8 --bilstm_hidden_dim 8")
    (folder / "resources.json").write_text("{}", encoding="utf-8")


# PyTorch 2.16 reads its first format, in which Stanza saves, only without weights_only.
if "spiraltorch" not in torch.__version__:
    load = torch.load
    torch.load = lambda *arguments, **options: load(*arguments, **{**options, "weights_only": False})
folder = checkpoints(create)
options = {f"{name}_model_path": str(folder / f"{name}.pt") for name in PROCESSORS}
for name in PROCESSORS[2:]:
    options |= {f"{name}_pretrain_path": str(folder / "vectors.pt"), f"{name}_forward_charlm_path": str(folder / "forward.pt"),
                f"{name}_backward_charlm_path": str(folder / "backward.pt")}
pipeline = stanza.Pipeline("en", str(folder), processors=",".join(PROCESSORS), download_method=None, allow_unknown_language=True, **options)

# The outputs of all linear layers, among them the logits of each processor.
outputs, results = [], {}
torch.nn.modules.module.register_module_forward_hook(
    lambda layer, _, output: outputs.append(output.detach().numpy().flatten()) if type(layer).__name__.endswith("inear") else None)
document = f"{TEXT} Babbage wasn't visiting London. They're writing letters."
for name in PROCESSORS:
    outputs.clear()
    document = pipeline.processors[name].process(document)
    results[name] = numpy.concatenate(outputs)
assert pipeline(TEXT).sentences[0].dependencies
save({**results, "annotations": f"{document:C}"})
