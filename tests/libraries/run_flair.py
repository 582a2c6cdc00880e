# SPDX-License-Identifier: AGPL-3.0-or-later
"""The examples in the README of Flair: named entities and sentiment. The models have the published architectures, with random heads."""
import numpy
import torch
from flair.data import Dictionary, Sentence
from flair.embeddings import FlairEmbeddings, StackedEmbeddings, TransformerDocumentEmbeddings, WordEmbeddings
from flair.models import LanguageModel, SequenceTagger, TextClassifier
from flair.nn import Classifier
from results import checkpoints, record, save

TEXT = "Ada Lovelace loved London and Turin ."


def dictionary(items, add_unk=False):
    result = Dictionary(add_unk)
    for item in items:
        result.add_item(item)
    return result


def create(folder):
    characters = [FlairEmbeddings(LanguageModel(dictionary(f"\n{TEXT}", True), is_forward, 32, 1), name=f"characters {is_forward}")
                  for is_forward in (True, False)]
    words = WordEmbeddings(None, vocab={word: index for index, word in enumerate(TEXT.split())}, embedding_length=16, name="words")
    tagger = SequenceTagger(StackedEmbeddings([words, *characters]), dictionary(["PER", "LOC"]), "ner", hidden_size=32)
    for parameter in tagger.parameters():
        if parameter.min() > -100:  # the transitions of the CRF forbid some tags
            torch.nn.init.normal_(parameter, std=0.3)
    tagger.save(folder / "ner.pt")
    # Models of earlier releases, among them published ones, have pickled modules, in PyTorch's first format.
    state = {**tagger._get_state_dict(), "embeddings": tagger.embeddings}
    torch.save(state, folder / "pickled-ner.pt", pickle_protocol=4, _use_new_zipfile_serialization=False)
    documents = TransformerDocumentEmbeddings("sentence-transformers/all-MiniLM-L6-v2")
    TextClassifier(documents, "sentiment", label_dictionary=dictionary(["POSITIVE", "NEGATIVE"])).save(folder / "sentiment.pt")


folder, results = checkpoints(create), {}
for name in "ner", "pickled-ner", "sentiment":
    sentence, model = Sentence(TEXT), Classifier.load(folder / f"{name}.pt")
    logits = record(model.decoder if name == "sentiment" else model.linear)
    model.predict(sentence)
    labels = sentence.get_labels()
    results |= {f"{name} logits": logits(), f"{name} labels": [(each.data_point.text, each.value) for each in labels],
                f"{name} scores": numpy.array([each.score for each in labels])}
save(results)
