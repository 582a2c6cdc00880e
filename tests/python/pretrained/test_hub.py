# SPDX-License-Identifier: AGPL-3.0-or-later
"""Loading a model by name, against a mock of the Hugging Face Hub on the loopback interface."""
import contextlib
import hashlib
import http.server
import io
import json
import pathlib
import socket
import threading
import warnings

import pytest

import spiraltorch as st

hub = pytest.importorskip("huggingface_hub", reason="huggingface_hub is not installed")

from huggingface_hub import constants  # noqa: E402

NAME, OLD, NEW = "someone/tiny", "a" * 40, "b" * 40
CONFIG = {"model_type": "bert", "hidden_size": 8, "num_attention_heads": 2, "num_hidden_layers": 1, "intermediate_size": 8,
          "max_position_embeddings": 12, "vocab_size": 10}
POOLING = "1_Pooling/config.json"
MODULES = [{"type": "sentence_transformers.models.Transformer", "path": ""},
           {"type": "sentence_transformers.models.Pooling", "path": "1_Pooling"}]
PLAIN = ["config.json", "model.safetensors"]
OPTIONAL = [POOLING, "modules.json", "sentence_bert_config.json", "config_sentence_transformers.json", "tokenizer_config.json",
            "tokenizer.json"]


def model_files(pooling, max_tokens):
    weights = io.BytesIO()
    st.save(st.models.Bert(CONFIG).state_dict(), weights, format="safetensors")
    documents = {"config.json": CONFIG, "modules.json": MODULES, POOLING: {"pooling_mode": pooling}, "tokenizer.json": {},
                 "sentence_bert_config.json": {"max_seq_length": max_tokens}, "config_sentence_transformers.json": {}}
    return {name: json.dumps(each).encode() for name, each in documents.items()} | {"model.safetensors": weights.getvalue()}


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves /NAME/resolve/<revision>/<file>."""

    def do_GET(self):
        server = self.server
        name, _, rest = self.path[1:].partition("/resolve/")
        revision, _, file = rest.partition("/")
        commit = server.main if revision == "main" else revision
        content = server.commits.get(commit, {}).get(file)
        server.requests.append((revision, file))
        if server.silence is not None:
            server.silence.wait(60)
        elif file in server.failures:
            self.respond(*server.failures[file])
        elif name != server.name:
            self.respond(401, {"X-Error-Code": "RepoNotFound"})
        elif content is None:
            self.respond(404, {} if server.is_mirror else {"X-Error-Code": "EntryNotFound", "X-Repo-Commit": commit})
        else:
            self.respond(200, {"X-Repo-Commit": commit, "ETag": f'"{hashlib.sha256(content).hexdigest()}"'}, content)
            server.main = server.next_main or server.main

    do_HEAD = do_GET

    def respond(self, status, headers, content=b""):
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(content)}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content)

    def log_message(self, *arguments):
        pass


def use_port(monkeypatch, port):
    monkeypatch.setattr(constants, "ENDPOINT", f"http://127.0.0.1:{port}")
    monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", f"http://127.0.0.1:{port}/{{repo_id}}/resolve/{{revision}}/{{filename}}")


@pytest.fixture
def waits(monkeypatch):
    """The pauses between the retries of huggingface_hub, which are recorded instead of taken."""
    seconds = []
    monkeypatch.setattr("time.sleep", seconds.append)
    return seconds


@pytest.fixture
def server(monkeypatch, tmp_path, waits):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as mock:
        mock.commits = {OLD: model_files("cls", 5), NEW: model_files("max", 7)}
        mock.main, mock.next_main, mock.is_mirror, mock.failures, mock.requests = OLD, None, False, {}, []
        mock.name, mock.silence = NAME, None
        use_port(monkeypatch, mock.server_port)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path))
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        monkeypatch.setattr(constants, "HF_HUB_DISABLE_IMPLICIT_TOKEN", True)
        monkeypatch.setattr(constants, "HF_HUB_ETAG_TIMEOUT", 600)  # seconds; the shell may have set any value
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        hub.close_session()  # a session reads the proxy settings when it opens
        thread = threading.Thread(target=mock.serve_forever, args=(0.01,))
        thread.start()
        yield mock
        mock.shutdown()
        thread.join()
        hub.close_session()


@pytest.fixture(params=["HF_HUB_OFFLINE", "connection refused", "outage"])
def go_offline(request, server, monkeypatch):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # bound but not listening
        yield {"HF_HUB_OFFLINE": lambda: monkeypatch.setattr(constants, "HF_HUB_OFFLINE", True),
               "connection refused": lambda: use_port(monkeypatch, closed.getsockname()[1]),
               "outage": lambda: server.failures.update(dict.fromkeys([*server.commits[OLD], *OPTIONAL], (503, {})))}[request.param]


def load(**options):
    """Returns the pooling and the token limit; a warning is an error."""
    with warnings.catch_warnings():
        warnings.simplefilter("error", UserWarning)
        model = st.models.load(NAME, **options)
    return model.pooling, model.max_tokens


def test_all_files_come_from_one_commit(server):
    server.next_main = NEW
    assert load() == ("cls", 5)
    assert {revision for revision, file in server.requests if file in server.commits[OLD] and file != "config.json"} == {OLD}
    assert load() == ("max", 7) and load(revision=OLD) == ("cls", 5)


@pytest.mark.parametrize("is_mirror", [False, True])
def test_404_means_absent(server, is_mirror):
    server.is_mirror = is_mirror
    server.commits[OLD] = {name: each for name, each in server.commits[OLD].items() if name not in OPTIONAL}
    assert load() == load() == ("mean", 12)


@pytest.mark.parametrize("file", [*OPTIONAL, "model.safetensors"])
@pytest.mark.parametrize("status, headers, error", [(401, {}, PermissionError), (403, {}, PermissionError), (500, {}, ConnectionError),
                                                    (404, {"X-Error-Code": "RepoNotFound"}, ConnectionError)])
def test_no_other_failure_means_absent(server, file, status, headers, error):
    server.failures[file] = status, headers
    for _ in range(2):  # the second attempt finds a partly filled cache
        with pytest.raises(error, match=f"{file}.*{status}"):
            load()
    server.failures.clear()
    assert load() == ("cls", 5)


@pytest.mark.parametrize("status", [401, 403, 404])
def test_an_unknown_name(server, status):
    server.failures["config.json"] = status, {}
    with pytest.raises(FileNotFoundError, match="spelling"):
        load()


def test_a_cached_model_loads_offline(server, go_offline):
    assert load() == ("cls", 5)
    go_offline()
    assert load() == ("cls", 5)


@pytest.mark.parametrize("is_mirror", [False, True])
def test_a_cached_model_waits_once_for_a_silent_hub(server, monkeypatch, is_mirror):
    server.is_mirror = is_mirror  # whose 404 the cache does not record
    del server.commits[OLD]["tokenizer.json"]
    load()
    server.silence, server.requests = threading.Event(), []
    monkeypatch.setattr(constants, "HF_HUB_ETAG_TIMEOUT", 0.1)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore" if is_mirror else "error")
        assert st.models.load(NAME).pooling == "cls"
    server.silence.set()
    assert server.requests in ([], [("main", "config.json")])  # none yet, if the server's thread is slow


@pytest.mark.parametrize("name", ["tiny", "sentence-transformers/tiny"])
def test_a_short_name(server, go_offline, name):
    server.name = name
    assert st.models.load("tiny").pooling == "cls"
    with pytest.raises(FileNotFoundError, match="spelling"):
        st.models.load("other")
    go_offline()
    assert st.models.load("tiny").pooling == "cls"


def test_an_uncached_model_does_not_load_offline(server, go_offline):
    go_offline()
    with pytest.raises(ConnectionError, match="config.json is not cached"):
        load()


def fill_cache_as_release_3(skipped=()):
    for file in ["config.json", "model.safetensors", "tokenizer.json", "sentence_bert_config.json", "modules.json", POOLING]:
        if file not in skipped:
            hub.hf_hub_download(NAME, file)


def test_a_cache_of_release_3_loads_offline_without_waiting(server, go_offline, waits):
    fill_cache_as_release_3()
    go_offline()
    with pytest.warns(UserWarning, match="is not cached") as caught:
        model = st.models.load(NAME)
    assert [str(each.message).split()[1] for each in caught] == ["config_sentence_transformers.json", "tokenizer_config.json"]
    assert (model.pooling, model.max_tokens, model([[1, 2]]).shape, waits) == ("cls", 5, (1, 2, 8), [])


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("left_out", ["sentence_bert_config.json", "config_sentence_transformers.json", "tokenizer_config.json"])
def test_embed_does_not_guess_that_a_file_is_absent(server, go_offline, left_out):
    server.commits[OLD] |= {"tokenizer_config.json": b"{}", "config_sentence_transformers.json": b"{}"}
    download(server, [file for file in server.commits[OLD] if file != left_out], has_listing=False)
    go_offline()
    with pytest.raises(ConnectionError, match=f"^embed: .*{left_out}.*once online, or pass its folder"):
        st.models.load(NAME).embed([[1, 2]])


def test_a_cache_of_release_3_is_completed_online(server):
    server.commits[OLD]["config_sentence_transformers.json"] = b'{"truncate_dim": 3}'
    fill_cache_as_release_3()
    assert st.models.load(NAME).embed([[1, 2]]).shape == (1, 3)


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("skipped", [[POOLING], ["modules.json"], ["modules.json", POOLING]])
def test_pooling_is_not_guessed_offline(server, go_offline, skipped):
    fill_cache_as_release_3(skipped)
    go_offline()
    model = st.models.load(NAME)
    assert model([[1, 2]]).shape == (1, 2, 8)
    with pytest.raises(ConnectionError, match=f"{skipped[0]}.*once online, or pass its folder"):
        model.embed([[1, 2]])


def download(server, files, has_listing):
    """Fill the cache as `hf download` does, which records no absent files."""
    for file in files:
        path = pathlib.Path(hub.hf_hub_download(NAME, file))
    if has_listing:
        (trees := path.parents[2] / "trees").mkdir()
        (trees / f"{OLD}.json").write_text(json.dumps({"format_version": 1, "files": dict.fromkeys(server.commits[OLD], {})}))


@pytest.mark.parametrize("evidence", ["listing", ".gitattributes", "an earlier load", "an earlier load from a mirror"])
def test_a_model_without_pooling_files_embeds_offline(server, go_offline, evidence):
    files = server.commits[OLD] = {".gitattributes": b"*", **{name: server.commits[OLD][name] for name in PLAIN}}
    if "load" in evidence:
        server.is_mirror = "mirror" in evidence
        load()
    else:
        download(server, PLAIN if evidence == "listing" else files, evidence == "listing")
    go_offline()
    assert load() == ("mean", 12) and st.models.load(NAME).embed([[1, 2]]).shape == (1, 8)


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("left_out", ["modules.json", "sentence_bert_config.json", "config_sentence_transformers.json",
                                      "tokenizer_config.json", POOLING])
def test_the_listing_shows_a_partial_download(server, go_offline, left_out):
    server.commits[OLD] = {".gitattributes": b"*", "tokenizer_config.json": b"{}", **server.commits[OLD]}
    if left_out == POOLING:
        del server.commits[OLD]["modules.json"]  # so that only the listing tells of the file
    download(server, [file for file in server.commits[OLD] if file != left_out], has_listing=True)
    go_offline()
    with pytest.raises(ConnectionError, match=left_out):
        st.models.load(NAME).embed([[1, 2]])


def add_head(server, **config):
    weights, head = io.BytesIO(), {"pooler.dense": st.nn.Linear(8, 8), "classifier": st.nn.Linear(8, 1)}
    state = {f"{layer}.{name}": weight for layer in head for name, weight in head[layer].state_dict().items()}
    st.save({**st.models.Bert(CONFIG).state_dict(), **state}, weights, format="safetensors")
    server.commits[OLD]["model.safetensors"] = weights.getvalue()
    server.commits[OLD]["config.json"] = json.dumps({**CONFIG, "architectures": ["BertForSequenceClassification"], **config}).encode()
    server.commits[OLD]["tokenizer_config.json"] = b"{}"


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("has_listing", [True, False])
@pytest.mark.parametrize("left_out", ["sentence_bert_config.json", "config_sentence_transformers.json", "tokenizer_config.json"])
def test_a_cross_encoder_does_not_guess_its_settings(server, go_offline, left_out, has_listing):
    add_head(server)
    download(server, [file for file in server.commits[OLD] if file != left_out], has_listing)
    go_offline()
    model = st.models.load(NAME)
    with pytest.raises(ConnectionError, match=f"^rerank: .*{left_out}"):
        model.rerank("query", ["document"])

    is_refused = has_listing or left_out == "tokenizer_config.json"  # transformers asks for no other of these files
    with pytest.raises(ConnectionError, match=f"^classify: .*{left_out}") if is_refused else contextlib.nullcontext():
        assert model.classify([[1, 2]]).shape == (1, 1)


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("config", [{"sbert_ce_default_activation_function": "Identity"}, {}], ids=["activation", "no modules"])
def test_a_cross_encoder_need_not_guess_what_the_cache_settles(server, go_offline, config):
    pytest.importorskip("tokenizers", reason="tokenizers is not installed")
    add_head(server, **config)
    files = server.commits[OLD] = {name: server.commits[OLD][name] for name in [*PLAIN, "tokenizer_config.json"]}
    files["vocab.txt"] = b"[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\ncat"
    download(server, files, has_listing=False)
    if not config:
        with pytest.raises(hub.utils.EntryNotFoundError):
            hub.hf_hub_download(NAME, "modules.json")
    go_offline()
    assert st.models.load(NAME).rerank("cat", ["cat"]).shape == (1,)


@pytest.mark.parametrize("has_base", [True, False])
def test_an_adapter_is_refused(server, has_base):
    server.commits[OLD] = {**(server.commits[OLD] if has_base else {}), "adapter_config.json": b"{}"}
    with pytest.raises(ValueError, match=r"adapter_config.json.*merge_and_unload\(\)"):
        load()


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("is_cached", [True, False])
def test_only_a_cached_adapter_counts_offline(server, go_offline, is_cached):
    server.commits[OLD]["adapter_config.json"] = b"{}"
    fill_cache_as_release_3()
    if is_cached:
        hub.hf_hub_download(NAME, "adapter_config.json")
    go_offline()
    with pytest.raises(ValueError, match="merge_and_unload") if is_cached else contextlib.nullcontext():
        assert st.models.load(NAME).pooling == "cls"


def test_a_cached_bin_file_is_used_only_until_the_shards_are_reachable(server):
    files, stale = server.commits[OLD], io.BytesIO()
    state = st.models.Bert(CONFIG).state_dict()
    st.save({name: st.zeros_like(weight) for name, weight in state.items()}, stale, format="pt")
    files["pytorch_model.bin"] = stale.getvalue()
    shard = files.pop("model.safetensors")
    server.is_mirror = True  # so that the cache does not record the shards as absent
    assert not st.models.load(NAME).embeddings.LayerNorm.weight.any()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(constants, "HF_HUB_OFFLINE", True)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # about other files that the mirror lacks
            assert not st.models.load(NAME).embeddings.LayerNorm.weight.any()

    files["1.safetensors"] = shard
    files["model.safetensors.index.json"] = json.dumps({"weight_map": dict.fromkeys(state, "1.safetensors")}).encode()
    assert st.models.load(NAME).embeddings.LayerNorm.weight.all()


def serve_decoder(server, family):
    config, weights = {**CONFIG, "model_type": family, "n_embd": 8, "n_head": 2, "n_layer": 1}, io.BytesIO()
    st.save((st.models.GPT2 if family == "gpt2" else st.models.Llama)(config).state_dict(), weights, format="safetensors")
    server.commits[OLD] = {"config.json": json.dumps(config).encode(), "model.safetensors": weights.getvalue(), "tokenizer.json": b"{}"}


def use_decoder(use):
    model, messages = st.models.load(NAME), [{"role": "user", "content": "Hello"}]
    assert model([[1, 2]]).shape == (1, 2, 10)
    return {"generate": lambda: model.generate([1, 2], 3), "tokenizer": lambda: model.generate("Hello", 3),
            "chat": lambda: model.chat_prompt(messages), "tools": lambda: model.chat_prompt(messages, {"tools": []})}[use]()


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("use, left_out, has_listing", [
    ("generate", "generation_config.json", True), ("generate", "generation_config.json", False),
    ("tokenizer", "tokenizer_config.json", True), ("tokenizer", "tokenizer_config.json", False), ("chat", "tokenizer_config.json", False),
    ("tokenizer", "special_tokens_map.json", True), ("tokenizer", "added_tokens.json", True),
    ("chat", "chat_template.jinja", True), ("tools", "additional_chat_templates/tool_use.jinja", True)])
def test_a_decoder_does_not_guess_its_settings(server, go_offline, use, left_out, has_listing):
    serve_decoder(server, "llama")
    server.commits[OLD] |= {"generation_config.json": b"{}", "tokenizer_config.json": b'{"chat_template": "old"}', left_out: b"{}"}
    download(server, [file for file in server.commits[OLD] if file != left_out], has_listing)
    go_offline()
    with pytest.raises(ConnectionError, match=f"^{use}: .*{left_out}.*once online, or pass its folder"):
        use_decoder(use)
    if use != "generate":
        assert use_decoder("generate")[:2] == [1, 2]


@pytest.mark.filterwarnings("ignore:.*is not cached")
@pytest.mark.parametrize("is_mirror", [False, True])
def test_one_load_online_ends_the_guess_of_a_decoder(server, go_offline, is_mirror):
    server.is_mirror = is_mirror
    serve_decoder(server, "llama")
    st.models.load(NAME)
    go_offline()
    assert use_decoder("generate")[:2] == [1, 2]


def fill_decoder_cache_as_0_3_0(server, family):
    """Request the files that 0.3.0 read."""
    serve_decoder(server, family)
    for file in [*server.commits[OLD], "tokenizer_config.json", "chat_template.jinja", *["generation_config.json"] * (family != "gpt2")]:
        with contextlib.suppress(hub.utils.EntryNotFoundError):
            hub.hf_hub_download(NAME, file)


@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize("family", ["gpt2", "llama"])
def test_a_decoder_that_0_3_0_cached_loads_offline(server, go_offline, family):
    fill_decoder_cache_as_0_3_0(server, family)
    go_offline()
    assert use_decoder("generate")[:2] == [1, 2]


@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize("family", ["gpt2", "llama"])
def test_a_gated_decoder_that_0_3_0_cached_loads_without_a_login(server, family):
    fill_decoder_cache_as_0_3_0(server, family)
    server.name = "someone/else"  # every request for the model now gets HTTP 401
    assert st.models.load(NAME)([[1, 2]]).shape == (1, 2, 10)
