# SPDX-License-Identifier: AGPL-3.0-or-later
"""A search service with a deadline, on the loopback interface, and a load generator for it.

    deadline_service.py --rate 40 --trace slowest.json    send requests to it, and print a summary
    deadline_service.py --serve 8000                      then: curl 'http://127.0.0.1:8000/search?q=retrun+the+median'

It searches docstrings of Python's standard library. Two sources are queried in parallel: one for exact words, which is required, and one
that tolerates typos. An optional reranker orders the merged hits. Sleeps stand in for the network, and every 50th fuzzy search hangs.
"""
import argparse
import collections
import concurrent.futures
import difflib
import heapq
import http.client
import http.server
import importlib
import itertools
import json
import math
import pathlib
import random
import re
import threading
import time
import typing
import urllib.parse

from spiraltorch import causal

HOST, HITS = "127.0.0.1", 10
MODULES = ("base64", "calendar", "heapq", "inspect", "math", "os", "random", "re", "shutil", "statistics", "textwrap")


def words(text: str) -> list[str]:
    return re.findall(r"[a-z]+", text.lower())


def trigrams(text: str) -> list[str]:
    return [f" {word} "[i:i + 3] for word in words(text) for i in range(len(word))]


def read_documents() -> dict[str, str]:
    """Map the name of each function to the first line of its docstring."""
    names = {}
    for module in MODULES:
        for name, member in vars(importlib.import_module(module)).items():
            if callable(member) and not name.startswith("_") and member.__doc__:
                names[" ".join(words(member.__doc__.strip().splitlines()[0]))] = f"{module}.{name}"
    return {name: text for text, name in names.items() if len(text.split()) >= 5}


class Index:
    """An inverted index that scores documents by the inverse document frequency of the terms that they share with a query."""

    def __init__(self, documents: dict[str, str], terms: typing.Callable[[str], list[str]]) -> None:
        self.terms, self.size = terms, len(documents)
        self.postings: dict[str, list[str]] = {}
        for name, text in documents.items():
            for term in set(terms(text)):
                self.postings.setdefault(term, []).append(name)

    def search(self, query: str) -> list[str]:
        scores: dict[str, float] = collections.defaultdict(float)
        for term in sorted(self.postings.keys() & self.terms(query)):
            weight = math.log(self.size / len(self.postings[term]))
            for name in self.postings[term]:
                scores[name] += weight
        return heapq.nlargest(HITS, scores, key=scores.__getitem__)


def network_delay(median: float) -> None:
    time.sleep(median * random.lognormvariate(0, 0.3))


def build_graph(documents: dict[str, str]) -> causal.Graph:
    by_words, by_trigrams, fuzzy_calls = Index(documents, words), Index(documents, trigrams), itertools.count(1)
    graph = causal.Graph("query", parallel=True)

    @graph.stage(must=True, expected=0.02)
    def exact(query: str) -> list[str]:
        network_delay(0.02)
        return by_words.search(query)

    @graph.stage(effect=0.2, expected=0.03)
    def fuzzy(query: str) -> list[str]:
        network_delay(1 if next(fuzzy_calls) % 50 == 0 else 0.03)
        return by_trigrams.search(query)

    @graph.stage(must=True, expected=0.001)
    def merged(exact: list[str], fuzzy: typing.Sequence[str] = ()) -> list[str]:
        """Reciprocal rank fusion."""
        scores: dict[str, float] = collections.defaultdict(float)
        for rank, name in [*enumerate(exact), *enumerate(fuzzy)]:
            scores[name] += 1 / (60 + rank)
        return heapq.nlargest(HITS, scores, key=scores.__getitem__)

    @graph.stage(effect=0.3, expected=0.04, otherwise="merged")
    def reranked(query: str, merged: list[str]) -> list[str]:
        network_delay(0.03)
        return sorted(merged, key=lambda name: -difflib.SequenceMatcher(None, query, documents[name]).ratio())

    @graph.stage(must=True, expected=0.001)
    def hits(reranked: list[str]) -> list[dict[str, str]]:
        return [{"name": name, "text": documents[name]} for name in reranked[:3]]

    return graph


class Service(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, port: int, graph: causal.Graph, ceiling: float) -> None:
        super().__init__((HOST, port), Handler)
        self.graph, self.ceiling = graph, ceiling
        self.slowest: tuple[float, typing.Optional[causal.Plan]] = (0.0, None)
        self.lock = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Service

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        query = urllib.parse.parse_qs(url.query).get("q", [""])[0]
        if url.path != "/search" or not 0 < len(query) <= 200:
            self.send_error(400, "Use /search?q=QUERY, with up to 200 characters")
            return
        plan = self.server.graph.compile(self.server.ceiling)  # graph(query, ceiling=...) is enough if you need no plan or trace
        answer = plan.run(query)
        with self.server.lock:
            if answer.seconds > self.server.slowest[0]:
                self.server.slowest = (answer.seconds, plan)
        body = json.dumps({"hits": answer.value, "late": answer.late, "skipped": plan.skipped, "abandoned": answer.left_behind}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: typing.Any, **__: typing.Any) -> None:
        """Keep the access log out of the summary."""


def misspelled(text: str) -> str:
    """Swap two letters in every word that has at least four."""
    return " ".join(word[0] + word[2] + word[1] + word[3:] if len(word) > 3 else word for word in text.split())[:200]


def request(port: int, query: str) -> typing.Any:
    connection = http.client.HTTPConnection(HOST, port, timeout=100)
    try:
        connection.request("GET", f"/search?{urllib.parse.urlencode({'q': query})}")
        return json.load(connection.getresponse())
    finally:
        connection.close()


def generate_load(port: int, documents: dict[str, str], requests: int, rate: float) -> None:
    """Send requests at random (Poisson) times, without waiting for replies, and print a summary."""
    draw = random.Random(0)
    wanted, futures = draw.choices(sorted(documents), k=requests), []
    with concurrent.futures.ThreadPoolExecutor(100) as clients:
        for name in wanted:
            futures.append(clients.submit(request, port, misspelled(documents[name])))
            time.sleep(draw.expovariate(rate))
    replies = [future.result() for future in futures]
    print("requests:", len(replies))
    print("on time:", sum(not reply["late"] for reply in replies))
    print("with all stages:", sum(not reply["skipped"] and not reply["abandoned"] for reply in replies))
    print("right first hit:", sum(hit["name"] == name for reply, name in zip(replies, wanted, strict=True) for hit in reply["hits"][:1]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--serve", type=int, metavar="PORT", help="serve until Ctrl-C, instead of generating load")
    parser.add_argument("--ceiling-ms", type=float, default=150, help="the deadline of a request (default: 150)")
    parser.add_argument("--requests", type=int, default=200, help="how many requests to send (default: 200)")
    parser.add_argument("--rate", type=float, default=20, help="requests per second (default: 20)")
    parser.add_argument("--trace", type=pathlib.Path, metavar="FILE", help="write the slowest request's trace, for Perfetto")
    options = parser.parse_args()
    if not options.rate > 0 or options.requests < 1:
        parser.error("--rate and --requests must be positive")
    if options.trace is not None and not options.trace.parent.is_dir():
        parser.error(f"--trace: there is no directory {options.trace.parent}")
    documents = read_documents()
    graph = build_graph(documents)
    try:
        service = Service(options.serve or 0, graph, options.ceiling_ms / 1000)
    except (OSError, OverflowError) as error:
        parser.error(f"--serve: cannot listen on port {options.serve or 0}: {error}")
    with service:
        threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
        try:
            if options.serve is None:
                generate_load(service.server_port, documents, options.requests, options.rate)
            else:
                print(f"serving on http://{HOST}:{service.server_port}/search?q=", flush=True)
                threading.Event().wait()
        except KeyboardInterrupt:
            pass
        service.shutdown()
    graph.close()
    print(f"\n{graph}")
    if (slowest := service.slowest[1]) is not None:
        print(f"\nThe slowest request:\n{slowest}")
        if options.trace is not None:
            options.trace.write_text(slowest.to_trace(), encoding="utf-8")


if __name__ == "__main__":
    main()
