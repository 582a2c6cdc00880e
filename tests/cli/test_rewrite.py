# SPDX-License-Identifier: AGPL-3.0-or-later
"""rewrite: a log of trials becomes rules that plans follow, and a person can take back."""
import itertools
import json
import os
import shutil
import socket
import subprocess
import time

import pytest
from cli_program import answer, error, run

CHOICE = {"mk": 2, "mkd": 4, "wg": 1, "kl": 1, "tile": 8192, "ctile": 65536}
PLAN = ("plan", "--kind", "topk", "--rows", 8, "--cols", 65536, "-k", 64, "--threads", 1)


@pytest.fixture
def home(tmp_path):
    """A state folder with a rule that misleads, and with the environment that names it."""
    (tmp_path / "heur.kdsl").write_text("soft(mk, bitonic, 9, 1)\n")
    return {"SPIRALTORCH_HOME": str(tmp_path)}


def device_key(home):
    """What rules of this machine name it by: the program's own word."""
    return run(*PLAN, "--identity", env=home, check=0).out.strip()


def pair(key, incumbent_ns, challenger_ns):
    return json.dumps({
        "schema": 1, "time": 4000000000, "device": key, "kind": "topk", "dtype": "f32", "rows": 8, "cols": 65536, "k": 64, "threads": 1,
        "incumbent": {"wg": 1, "kl": 1, "tile": 8192, "ctile": 65536}, "challenger": CHOICE,
        "incumbent_ns": incumbent_ns, "challenger_ns": challenger_ns, "first": "incumbent"}) + "\n"


def test_trials_of_unsorted_calls_give_a_rule_for_them_alone(tmp_path, home):
    (tmp_path / "other.ndjson").write_text("".join(pair(device_key(home) + " unsorted", 900000, 300000 + i) for i in range(12)))
    assert ' unsorted") && ' in run("rewrite", "--apply", tmp_path / "other.ndjson", env=home, check=0).out
    assert (answer(*PLAN, "--unsorted", env=home)["choice"]["mk"], answer(*PLAN, env=home)["choice"]["mk"]) == (2, 0)
    assert "1 thread, unsorted\n" in run("rewrite", env=home, check=0).out


def test_rules_beside_a_variable_are_listed_and_undone(tmp_path, home):
    beside = home | {"SPIRAL_HEUR_K": "soft(mk, bitonic, 8, 1)"}
    mark = "SPIRAL_HEUR 9e96e7fe"  # stored rules have it, so it must never change
    assert mark in answer(*PLAN, env=beside)["notes"][0]
    keys = (device_key(home), f"{device_key(home)} {mark}")
    (tmp_path / "observations.ndjson").write_text("".join(pair(key, 900000, 300000 + i) for key in keys for i in range(12)))

    def families():
        return [answer(*PLAN, env=environment)["choice"]["mk"] for environment in (home, beside)]

    unmarked, marked = answer("rewrite", "--apply", env=beside)["trials"]
    assert marked["written"] and not unmarked["written"] and "other programs in SPIRAL_HEUR_*" in unmarked["why"]
    assert families() == [0, 2]
    assert [trials["written"] for trials in answer("rewrite", "--apply", env=home)["trials"]] == [True, False]
    assert families() == [2, 2]

    for environment in (home, beside):
        listed = answer("rewrite", env=environment)
        assert [(rule["line"], rule["device"]) for rule in listed["rules"]] == [(2, keys[1]), (3, keys[0])]
        assert all(trials["adopted"] for trials in listed["trials"])
    assert f"1 thread, beside {mark}\n" in run("rewrite", env=home, check=0).out
    run("rewrite", "--undo", 2, env=home, check=0)
    assert families() == [2, 0]
    run("rewrite", "--undo", 3, env=beside, check=0)
    assert families() == [0, 0]


def test_a_log_becomes_rules_that_plans_follow(tmp_path, home):
    key = device_key(home)
    log = tmp_path / "other.ndjson"
    log.write_text("".join(pair(key, 900000, 300000 + i) for i in range(12)) + "no pair\n")
    assert answer(*PLAN, env=home)["choice"]["mk"] == 0
    (trials,) = answer("rewrite", "--dry-run", log, env=home)["trials"]
    assert (trials["outcome"], trials["pairs"], trials["wins"], trials["decided_at"], trials["written"]) == ("won", 12, 12, 9, False)
    assert answer(*PLAN, env=home)["choice"]["mk"] == 0
    done = run("rewrite", "--apply", log, env=home, check=0)
    assert "written: soft(mk, 2, " in done.out and "1 line" in done.err
    plan = answer(*PLAN, env=home)
    assert (plan["choice"]["mk"], plan["choice"]["mkd"]) == (2, 4)
    assert answer(*PLAN, "--unsorted", env=home)["choice"]["mk"] == 0  # the trials were of sorted calls
    (rule,) = answer("rewrite", env=home)["rules"]
    assert (rule["line"], rule["kind"], rule["rows_min"], rule["rows_max"], rule["undone"]) == (2, "topk", 5, 8, 0)
    assert run("kdsl", "check", tmp_path / "heur.kdsl", env=home, check=0).err == ""

    # Layout leaves it as it is, and remarks beside learned rules, or what was undone, are no program that went wrong.
    rules = tmp_path / "heur.kdsl"
    learned = rules.read_text().splitlines()[1]
    run("kdsl", "fmt", "-i", rules, env=home, check=0)
    assert rules.read_text() == f"soft(mk, bitonic, 9, 1);\n{learned}\n"
    for text in (f"# mine\n{learned}\n", f"# undone 2026-12-21T01:51:13Z {learned}\n"):
        rules.write_text(text)
        assert run(*PLAN, env=home, check=0).err == run("kdsl", "check", rules, env=home, check=0).err == ""
    rules.write_text(f"soft(mk, bitonic, 9, 1)\n{learned}\n")

    # Undone, it is a comment that bars it.
    run("rewrite", "--undo", 2, env=home, check=0)
    assert answer(*PLAN, env=home)["choice"]["mk"] == 0
    assert "it was undone" in run("rewrite", "--apply", log, env=home, check=0).out
    assert (tmp_path / "heur.kdsl").read_text().startswith("soft(mk, bitonic, 9, 1)\n# undone 20")
    events = [event["event"] for event in answer("rewrite", "--history", env=home)["events"]]
    assert events == ["learned", "undone"]
    assert "no active learned rule" in error("rewrite", "--undo", 2, env=home, status=2)


def test_a_winner_on_an_absent_device_is_not_said_to_lack_a_rule(tmp_path, home):
    (tmp_path / "observations.ndjson").write_text(pair("cuda Another GPU 0123456789abcdef", 900000, 300000) * 12)
    said = run("rewrite", env=home, check=0).out
    assert "of the log, but its device is not present" in said and "selects it" not in said and "a winner has no rule" not in said


def test_only_a_winner_with_a_rule_is_adopted(tmp_path, home):
    won = pair(device_key(home), 900000, 300000)
    changes = {"ctile": 4096}, {"mk": 1, "mkd": 6}
    rivals = [json.dumps({**json.loads(won), "challenger": {**CHOICE, **change}}) + "\n" for change in changes]
    log = tmp_path / "observations.ndjson"

    def check(*adopted):
        trials = answer("rewrite", env=home)["trials"]
        assert [(each["outcome"], each["written"], each["adopted"]) for each in trials] == [("won", False, flag) for flag in adopted]
        said = run("rewrite", env=home, check=0).out
        assert (said.count("adopted"), said.count("but no learned rule selects it")) == (adopted.count(True), adopted.count(False))
        assert ("too slow on other kinds of data" in said) == (False in adopted)

    log.write_text(won * 12)  # as after a rejection, which leaves no trace in the log
    check(False)
    assert "; adopted at pair 9" in run("rewrite", "--apply", env=home, check=0).out
    check(True)
    log.write_text(log.read_text() + "".join(rival * 15 for rival in rivals))
    check(True, False, False)
    run("rewrite", "--undo", 2, env=home, check=0)
    check(False, False, False)


def test_a_variation_of_the_fallback_overrides_a_misleading_rule(tmp_path, home):
    fallback = answer(*PLAN, env={**home, "SPIRAL_HEUR_SOFT": "0"})["choice"]
    winner = {**fallback, "ctile": 4096}
    observed = {**json.loads(pair(device_key(home), 900000, 300000)), "incumbent": answer(*PLAN, env=home)["choice"], "challenger": winner}
    (tmp_path / "other.ndjson").write_text((json.dumps(observed) + "\n") * 9)
    run("rewrite", "--apply", tmp_path / "other.ndjson", env=home, check=0)
    assert answer(*PLAN, env=home)["choice"] == winner != fallback


@pytest.mark.parametrize("threads, field, misled, better", [(1, "radix", 2, 4), (2, "segments", 64, 4)])
def test_transforms_learn_and_selections_do_not_hear_it(tmp_path, threads, field, misled, better):
    home = {"SPIRALTORCH_HOME": str(tmp_path)}
    rules, log = tmp_path / "heur.kdsl", tmp_path / "other.ndjson"
    rules.write_text(f"soft({field}, {misled}, 9, fft)\n")
    lines = ("plan", "--kind", "fft", "--rows", 64, "--cols", 1024, "--threads")
    slow, selection = answer(*lines, threads, env=home)["choice"], answer(*PLAN, env=home)
    fast = {**slow, field: better}
    assert slow[field] == misled
    log.write_text("".join(json.dumps({
        "schema": 1, "time": 4000000000, "device": device_key(home), "kind": "fft", "dtype": "f32", "rows": 64, "cols": 1024, "k": 0,
        "threads": threads, "incumbent": slow, "challenger": fast, "incumbent_ns": 90000, "challenger_ns": 30000 + i,
        "first": "challenger"}) + "\n" for i in range(9)))
    done = run("rewrite", "--apply", log, env=home, check=0)
    assert f"fft of 4-byte elements, rows 33 to 64, cols 513 to 1024, {threads} thread" in done.out and done.err == ""
    (rule,) = answer("rewrite", env=home)["rules"]
    assert f", fft && eb == 4 && threads == {threads} && band(r, 33, 64) && band(c, 513, 1024) && device(" in rule["rule"]
    assert (rule["kind"], rule["k_min"], rule["k_max"]) == ("fft", 0, 0)
    assert run("kdsl", "check", rules, env=home, check=0).err == ""
    assert answer(*lines, threads, env=home)["choice"] == fast
    assert "; adopted at pair" in done.out
    assert answer(*PLAN, env=home) == selection
    assert answer(*lines, 3 - threads, env=home)["choice"][field] != better
    run("rewrite", "--undo", rule["line"], env=home, check=0)
    assert answer(*lines, threads, env=home)["choice"] == slow


def test_a_log_without_reason_teaches_nothing(tmp_path, home):
    log = tmp_path / "noise.ndjson"
    log.write_text("".join(pair("cpu elsewhere 0", 300000, 300000 + (-1) ** i * 50000) for i in range(60)))
    (trials,) = answer("rewrite", "--dry-run", log, env=home)["trials"]
    assert (trials["outcome"], trials["rule"]) == ("lost", None)
    log.write_text("".join(pair("cpu elsewhere 0", 900000, 300000) for i in range(9)))
    (trials,) = answer("rewrite", "--apply", log, env=home)["trials"]
    assert trials["outcome"] == "won" and "device is not present" in trials["why"]
    assert (tmp_path / "heur.kdsl").read_text() == "soft(mk, bitonic, 9, 1)\n"


def test_a_loser_that_wins_a_later_trial_is_shown_as_the_winner(tmp_path, home):
    lost, won = pair(device_key(home), 300000, 900000), pair(device_key(home), 900000, 300000)
    log = tmp_path / "observations.ndjson"
    for wins, expected in ((8, ("lost", 3, 11, 8)), (9, ("won", 12, 9, 9))):
        log.write_text(lost * 3 + won * wins)
        (trials,) = answer("rewrite", env=home)["trials"]
        assert (trials["outcome"], trials["decided_at"], trials["pairs"], trials["wins"]) == expected


def test_a_log_may_have_thousands_of_comparisons(tmp_path, home):
    first = json.loads(pair("cpu elsewhere 0", 900000, 300000))
    shapes = itertools.product(range(1, 21), range(12), range(10, 31))
    lines = [json.dumps({**first, "threads": threads, "rows": 2**rows, "cols": 2**cols}) + "\n" for threads, rows, cols in shapes]
    (tmp_path / "observations.ndjson").write_text("".join(lines + lines[-1:]))
    assert [trials["pairs"] for trials in answer("rewrite", env=home)["trials"]] == [1] * 5039 + [2]


def test_nothing_learned_yet(tmp_path):
    done = run("rewrite", env={"SPIRALTORCH_HOME": str(tmp_path / "none")}, check=0)
    assert "no learned rules" in done.out and "ST_SELF_REWRITE=1" in done.out
    assert not (tmp_path / "none").exists()
    assert "give one of them" in error("rewrite", "--history", "--dry-run", status=2)


def test_a_log_comes_by_a_pipe_and_broken_rules_are_told(tmp_path, home):
    text = pair(device_key(home), 900000, 300000)
    reader, writer = os.pipe()
    os.write(writer, text.encode())
    os.close(writer)
    (trials,) = answer("rewrite", "--dry-run", f"/dev/fd/{reader}", env=home, pass_fds=[reader])["trials"]
    os.close(reader)
    assert trials["pairs"] == 1
    (tmp_path / "heur.kdsl").write_text("mk: (\n")
    assert "rules ignored" in run("rewrite", env=home, check=0).err


# ---- what machines tell each other ---------------------------------------------------------------------------------------

def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def say(port, *words):
    """One command, as Redis reads it; the first line of the answer."""
    parts = [str(word).encode() for word in words]
    with socket.create_connection(("127.0.0.1", port), timeout=900) as server:
        server.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))
        return server.makefile("rb").readline().decode()


@pytest.fixture
def redis(tmp_path):
    """A server of this test's own; its port. Debian's redis-tools has it under another name."""
    program = shutil.which("redis-server") or shutil.which("redis-check-rdb")
    if program is None:
        pytest.skip("no redis-server is installed (Debian: redis-tools)")
    if "hiredis: no" in run("version").out:
        pytest.skip("this build has no hiredis")
    port = free_port()
    with subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--dir", tmp_path, "--save", ""],
                          executable=program, stdout=subprocess.DEVNULL) as server:
        for _ in range(30000):
            try:
                say(port, "PING")
                break
            except OSError:
                time.sleep(0.02)
        yield port
        server.kill()


BUCKET = "1,4,1,3,16,6"


def choice_name(tile):
    return f"2,4,0,1,1,0,{tile},65536,0,0,0,0,0"


def run_fields(tile, runs, mean):
    name = f"{BUCKET},{choice_name(tile)}"
    return [f"{name}:n", runs, f"{name}:s", runs * mean << 20, f"{name}:q", runs * mean * mean << 20]


def pair_fields(tile, rival, pairs, wins, gain):
    """Pairs between two tiles, the lower one first; wins and the mean gain are the first one's."""
    name = f"{BUCKET},{choice_name(tile)},{choice_name(rival)}"
    return [f"{name}:n", pairs, f"{name}:s", round(pairs * gain * 2**20), f"{name}:w", wins]


def test_only_pairs_recommend(redis, home):
    home["REDIS_URL"] = f"redis://127.0.0.1:{redis}"
    key = "spiraltorch:1:" + device_key(home)

    def wished(*comparisons):
        """The tiles with a weight, where the totals of single runs speak for 4096."""
        fields = run_fields(8192, 96, -1) + run_fields(4096, 32, -2) + [word for one in comparisons for word in pair_fields(*one)]
        say(redis, "DEL", key)
        say(redis, "HSET", key, *fields)
        return [shown["choice"]["tile"] for shown in answer("rewrite", "--shared", env=home)["times"] if shown["weight"] > 0]

    assert wished() == []
    assert wished((4096, 8192, 16, 0, -0.3)) == [8192]  # it lost its trials
    assert wished((4096, 8192, 8, 8, 0.3)) == wished((4096, 8192, 99, 99, 0.01)) == wished((4096, 8192, 100, 55, 0.3)) == []
    assert wished((4096, 8192, 2**40, 2**39, 0)) == []
    assert wished((4096, 8192, 2**30, 2**30, 0.3)) == [4096]
    assert wished((1024, 4096, 16, 0, -0.9), (4096, 8192, 7, 0, -0.3)) == []  # it beat one, and lost against another
    assert wished((1024, 4096, 16, 0, -0.9), (4096, 8192, 7, 0, -0.04)) == [4096]  # that loss is too small for an adoption
    assert wished((1024, 4096, 9, 0, -0.9), (2048, 4096, 3, 0, -0.5), (4096, 8192, 3, 3, 0.5)) == [4096]  # later trials raise no bar
    assert wished((1024, 8192, 16, 16, 0.2), (4096, 8192, 16, 16, 0.4)) == [4096]
    assert wished((1024, 4096, 16, 16, 0.1), (4096, 8192, 16, 16, 0.4)) == [1024]
    assert "no timing; a hint of weight 0.025" in run("rewrite", "--shared", env=home, check=0).out


def test_what_machines_share(redis, home):
    home["REDIS_URL"] = f"redis://127.0.0.1:{redis}"
    assert answer("rewrite", "--shared", env=home) == {"times": [], "publishers": 0}
    fields = run_fields(8192, 96, -1) + run_fields(4096, 32, -2) + pair_fields(4096, 8192, 16, 16, 0.3)
    key = "spiraltorch:1:" + device_key(home)
    assert say(redis, "HSET", key, "p:0123", 1, "p:4567", 9, "else", "where", *fields) == ":12\r\n"
    shared = answer("rewrite", "--shared", env=home)
    assert shared["publishers"] == 2
    best, other = shared["times"]
    assert (best["choice"]["tile"], best["runs"], best["weight"], best["rows_min"], best["cols_max"]) == (4096, 32, 0.025, 5, 65536)
    assert (other["choice"]["tile"], other["runs"], other["weight"]) == (8192, 96, 0)
    assert best["element_ns"] == pytest.approx(0.1353, abs=1e-4)
    text = run("rewrite", "--shared", env=home, check=0).out
    assert "0.135 ns per element in 32 runs; a hint of weight 0.025" in text and "2 publishers" in text
    assert text.count(f"\n    on {device_key(home)}\n") == 2
    say(redis, "SET", key, "something else")
    refusal = error("rewrite", "--shared", env=home, status=1)
    assert "WRONGTYPE" in refusal and f'key "{key}"' in refusal


UNUSABLE = ["rediss://:secret@127.0.0.1:1/0", "unix:///nowhere/redis.sock", "redis://127.0.0.1:1/0?ssl_cert_reqs=none"]


def warnings_of(environment):
    return run("topk", "-k", 1, "-", input="1\n", env=environment, check=0).err


@pytest.mark.parametrize("url", UNUSABLE)
def test_an_applications_url_gives_no_warning(home, url):
    assert warnings_of(home | {"REDIS_URL": url}) == warnings_of(home | {"REDIS_URL": url, "ST_SR_MAX_LINES": "many"}) == warnings_of(home)
    assert warnings_of(home | {"REDIS_URL": url, "ST_SELF_REWRITE": "1", "ST_KV_BROADCAST": "0"}) == warnings_of(home)
    assert error("rewrite", "--shared", env=home | {"REDIS_URL": url}, status=1).count("REDIS_URL") == 1


@pytest.mark.parametrize("asking", [{"ST_KV_BROADCAST": "1"}, {"ST_KV_TTL_SEC": "60"}, {"ST_REDIS_URL": "rediss:"}])
def test_a_program_that_asks_for_sharing_is_warned(home, asking):
    environment = home | {"REDIS_URL": UNUSABLE[0]} | asking
    variable = "ST_REDIS_URL" if "ST_REDIS_URL" in asking else "REDIS_URL"
    assert f"not shared: {variable} asks for rediss:, and TLS is not supported; ST_REDIS_URL=none switches" in warnings_of(environment)
    assert warnings_of(environment | {"ST_REDIS_URL": "none"}) == warnings_of(home)


def test_the_librarys_own_variable_takes_precedence(redis, home):
    url = f"redis://127.0.0.1:{redis}"
    assert answer("rewrite", "--shared", env=home | {"ST_REDIS_URL": url, "REDIS_URL": UNUSABLE[0]})["publishers"] == 0
    assert answer("rewrite", "--shared", env=home | {"ST_REDIS_URL": "", "REDIS_URL": url})["publishers"] == 0
    assert "ST_REDIS_URL is none" in error("rewrite", "--shared", env=home | {"ST_REDIS_URL": "none", "REDIS_URL": url}, status=1)


def test_nobody_to_share_with(home):
    assert "REDIS_URL is not set" in error("rewrite", "--shared", env=home | {"REDIS_URL": ""}, status=1)
    for url in (f"redis://me:secret@127.0.0.1:{free_port()}", "rediss://:secret@127.0.0.1", "redis://secret@127.0.0.1"):
        done = run("rewrite", "--shared", "--json", env=home | {"REDIS_URL": url}, check=1)
        assert done.out == "" and "secret" not in done.err and done.err.count("\n") == 1
