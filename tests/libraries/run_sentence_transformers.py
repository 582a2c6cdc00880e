# SPDX-License-Identifier: AGPL-3.0-or-later
"""The examples in the README of sentence-transformers: embeddings, their similarities, reranking, and SPLADE with dense output."""
from results import save
from sentence_transformers import CrossEncoder, SentenceTransformer, SparseEncoder

sentences = ["The tide is high tonight.", "Waves reach the sea wall.", "She fixed the old bicycle."]
model = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2")
embeddings = model.encode(sentences)

splade = SparseEncoder("distilbert/distilbert-base-uncased")
weights = splade.encode(sentences, convert_to_sparse_tensor=False)

reranker = CrossEncoder("cross-encoder/ms-marco-MiniLM-L6-v2")
query = "How high is the water?"
save({"embeddings": embeddings, "similarities": model.similarity(embeddings, embeddings),
      "token weights": weights, "top tokens": [token for token, _ in splade.decode(weights[0], top_k=5)],
      "scores": reranker.predict([(query, each) for each in sentences]),
      "ranking": [int(each["corpus_id"]) for each in reranker.rank(query, sentences)]})
