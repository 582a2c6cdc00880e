#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""An example of a semantic search service with reranking and streamed answers. Clients add and delete notes while others search.
    python3 examples/python/search_server.py notes &
    curl -X PUT localhost:8000/notes/cat -d 'Our cat is called Miso. She sleeps by the stove.'
    curl 'localhost:8000/search?q=pets&k=3'
    curl -N 'localhost:8000/answer?q=What+is+the+name+of+our+cat'
    curl -X DELETE localhost:8000/notes/cat

An embedding model finds candidates, a cross-encoder orders them, and a chat model answers from the best ones in server-sent events. The
texts are stored in the SQLite database notes.db, and their vectors in notes.index, under the same names. A change goes to the database
first, and a start repairs what a crash kept from reaching the index. Several servers with one embedding model can share these files.
There is no authentication or TLS.

The models, 450 MB, are downloaded once. Needs: pip install numpy huggingface_hub tokenizers jinja2, and spiraltorch.
"""
import argparse
import hashlib
import json
import sqlite3
import threading
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Iterator, NamedTuple
from urllib.parse import SplitResult, parse_qs, unquote, urlsplit

import spiraltorch as st

MOST_BYTES = 1 << 20
CANDIDATES = 20  # the minimum number of notes to rerank
SOURCES, SOURCE_CHARACTERS, ANSWER_TOKENS = 3, 1000, 200
CONCURRENT_ANSWERS = 4


class Models(NamedTuple):
    """All threads share these."""

    embedder: Any
    reranker: Any
    generator: Any


def digest(text: str) -> bytes:
    return hashlib.sha256(text.encode()).digest()


class Notes:
    """Texts by name, and an index of their vectors."""

    def __init__(self, path: str, models: Models) -> None:
        self.table, self.path, self.models = path + ".db", path + ".index", models
        with closing(self.connect()) as table, table:
            table.execute("CREATE TABLE IF NOT EXISTS notes (name TEXT PRIMARY KEY, text TEXT)")
            table.execute("CREATE TABLE IF NOT EXISTS indexed (name TEXT PRIMARY KEY, digest BLOB)")  # the texts whose vectors are saved
            table.execute("BEGIN IMMEDIATE")  # so that only one of the servers that start together replaces the index
            self.index = st.Index.open(self.path, "cosine")
            if self.is_from_another_model(table):
                self.index = st.Index(metric="cosine")
                self.index.save(self.path)
        self.repair()
        self.reader = st.Index.load(self.path)  # refreshing self.index would wait for its transactions, and so for other servers

    def connect(self) -> sqlite3.Connection:
        return sqlite3.connect(self.table, timeout=60)

    @contextmanager
    def changing(self) -> Iterator[sqlite3.Connection]:
        """Lock the index against other threads and servers. At the end, save the index, and then commit the database."""
        with closing(self.connect()) as table, table, self.index.transaction():
            yield table

    def indexed_texts(self, table: sqlite3.Connection) -> Iterator[tuple[str, str]]:
        rows = table.execute("SELECT name, text, digest FROM notes JOIN indexed USING (name)").fetchall()
        return ((name, text) for name, text, saved in rows if saved == digest(text) and name in self.index)

    def is_from_another_model(self, table: sqlite3.Connection) -> bool:
        name, text = next(self.indexed_texts(table), (None, "any text"))
        vector = self.models.embedder.embed(text)
        if self.index.dim not in (None, len(vector)):
            return True
        return name is not None and not self.index.search(vector, 1, search=[name]).values[0] > 0.999

    def repair(self) -> None:
        """Make the index agree with the texts."""
        with self.changing() as table:
            table.execute("BEGIN IMMEDIATE")  # waits for the commit that follows the last save
            current = dict(self.indexed_texts(table))
            missing = {name: text for name, text in table.execute("SELECT name, text FROM notes") if name not in current}
            self.index.remove([name for name in self.index if name not in current])
            if missing:
                self.index.add(self.models.embedder.embed(list(missing.values()), progress=True), list(missing))
            table.executemany("INSERT OR REPLACE INTO indexed VALUES (?, ?)", ((name, digest(text)) for name, text in missing.items()))

    def put(self, name: str, text: str) -> None:
        vector = self.models.embedder.embed(text)
        with self.changing() as table:
            table.execute("INSERT OR REPLACE INTO notes VALUES (?, ?)", (name, text))
            table.execute("DELETE FROM indexed WHERE name = ?", (name,))
            table.commit()
            self.index.add(vector, name, replace=True)
            table.execute("INSERT INTO indexed VALUES (?, ?)", (name, digest(text)))

    def delete(self, name: str) -> bool:
        with self.changing() as table:
            existed = table.execute("DELETE FROM notes WHERE name = ?", (name,)).rowcount > 0
            table.execute("DELETE FROM indexed WHERE name = ?", (name,))
            table.commit()
            self.index.remove(name)
        return existed

    def search(self, query: str, k: int) -> list[dict[str, Any]]:
        self.reader.refresh()
        found = []
        similarities, names = self.reader.search(self.models.embedder.embed(query), max(k, CANDIDATES))
        with closing(self.connect()) as table:
            for similarity, name in zip(similarities, names, strict=True):
                row = table.execute("SELECT text FROM notes WHERE name = ?", (name,)).fetchone()
                if row is not None:  # there are fewer notes, or it was just removed
                    found.append({"name": name, "similarity": round(float(similarity), 4), "text": row[0]})
        scores = self.models.reranker.rerank(query, [note["text"] for note in found])
        best = st.topk(scores, min(k, len(found))).indices if found else []
        return [{**found[row], "score": round(float(scores[row]), 4)} for row in best]

    def answer(self, question: str, sources: list[dict[str, Any]]) -> Iterator[str]:
        context = "\n".join(note["text"][:SOURCE_CHARACTERS] for note in sources)
        content = f"{context}\n\nAnswer briefly from the text above: {question[:SOURCE_CHARACTERS]}"
        messages = [{"role": "user", "content": content}]
        pieces: Iterator[str] = self.models.generator.chat(messages, ANSWER_TOKENS, stream=True, temperature=0)
        return pieces


class Handler(BaseHTTPRequestHandler):
    notes: Notes
    answering: threading.Semaphore
    timeout = 60  # seconds that a stalled client may occupy a thread

    def reply(self, status: int, content: object) -> None:
        body = json.dumps(content).encode() + b"\n"
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def event(self, kind: str, content: object) -> None:
        self.wfile.write(f"event: {kind}\ndata: {json.dumps(content)}\n\n".encode())

    def stream_answer(self, question: str) -> None:
        sources = self.notes.search(question, SOURCES)
        try:
            pieces = self.notes.answer(question, sources)
        except ValueError as error:  # the prompt exceeds the model's context
            return self.reply(400, {"error": str(error)})
        with suppress(ConnectionError):  # generation stops when the client leaves
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream")
            self.end_headers()
            self.event("sources", [note["name"] for note in sources])
            for piece in pieces:
                self.event("text", piece)
            self.event("done", None)

    def url(self) -> SplitResult:
        """http.server decodes the request as Latin-1, but clients such as curl send unescaped UTF-8."""
        return urlsplit(self.path.encode("latin-1").decode(errors="replace"))

    def name(self) -> str:
        """The note that a path such as /notes/cats is about."""
        folder, _, name = unquote(self.url().path).lstrip("/").partition("/")
        return name if folder == "notes" and "\0" not in name else ""

    def do_GET(self) -> None:
        url = self.url()
        words = parse_qs(url.query)
        k = words.get("k", ["10"])[0]
        if url.path not in ("/search", "/answer") or "q" not in words or not (k.isascii() and k.isdigit() and len(k) < 4):
            return self.reply(404, {"error": "request /search?q=WORDS&k=10, with k up to 999, or /answer?q=QUESTION"})
        if url.path == "/search":
            return self.reply(200, self.notes.search(words["q"][0], int(k)))
        if not self.answering.acquire(blocking=False):
            return self.reply(503, {"error": "too many answers are being generated; try again"})
        try:
            return self.stream_answer(words["q"][0])
        finally:
            self.answering.release()

    def do_PUT(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not self.name() or not length.isdecimal() or int(length) > MOST_BYTES:
            return self.reply(400, {"error": f"put up to {MOST_BYTES} bytes of text to /notes/NAME"})
        self.notes.put(self.name(), self.rfile.read(int(length)).decode(errors="replace"))
        return self.reply(200, {"notes": len(self.notes.index)})

    def do_DELETE(self) -> None:
        is_there = bool(self.name()) and self.notes.delete(self.name())
        return self.reply(200 if is_there else 404, {"notes": len(self.notes.index)})

    def log_message(self, format: str, *arguments: object) -> None:
        """Disable the access log."""


def make_server(path: str, port: int, models: Models) -> ThreadingHTTPServer:
    """A server that accepts only local connections."""
    state = {"notes": Notes(path, models), "answering": threading.Semaphore(CONCURRENT_ANSWERS)}
    return ThreadingHTTPServer(("127.0.0.1", port), type("Handler", (Handler,), state))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("notes", help="where the notes are kept: NOTES.db and NOTES.index")
    parser.add_argument("--port", type=int, default=8000)
    parser.add_argument("--embedder", default="all-MiniLM-L6-v2", help="a name on huggingface.co, or a folder")
    parser.add_argument("--reranker", default="cross-encoder/ms-marco-MiniLM-L6-v2")
    parser.add_argument("--generator", default="HuggingFaceTB/SmolLM2-135M-Instruct")
    options = parser.parse_args()
    models = Models(st.models.load(options.embedder), st.models.load(options.reranker), st.models.load(options.generator, dtype="bfloat16"))
    with make_server(options.notes, options.port, models) as server:
        print(f"http://127.0.0.1:{server.server_port}", flush=True)
        try:
            server.serve_forever()
        except KeyboardInterrupt:
            pass


if __name__ == "__main__":
    main()
