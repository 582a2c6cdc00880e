# SPDX-License-Identifier: AGPL-3.0-or-later
"""The examples in the README of KeyBERT: keywords and key phrases, with both ways to diversify them."""
from keybert import KeyBERT
from results import save

document = """Tides are the rise and fall of the sea, caused by the gravity of the moon and the sun. Harbors publish tide tables, so that
ships can avoid shallow water. Tidal power stations turn the current into electricity."""
model = KeyBERT()
keywords = [*model.extract_keywords(document),
            *model.extract_keywords(document, keyphrase_ngram_range=(1, 2), use_mmr=True, diversity=0.7),
            *model.extract_keywords(document, use_maxsum=True, nr_candidates=8, top_n=3)]
of_document, of_words = model.extract_embeddings(document)
save({"document": of_document, "words": of_words, "keywords": [word for word, _ in keywords]})
