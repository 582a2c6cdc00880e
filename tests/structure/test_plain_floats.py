# SPDX-License-Identifier: AGPL-3.0-or-later
"""Each public function that calculates begins with ST_PLAIN_FLOATS; src/core/base/fp_env.h says why."""
import re

from project_paths import ROOT

LINE = "ST_PLAIN_FLOATS;"

# Public functions that calculate nothing: what they do instead, and a pattern of whole names. Functions of one statement need no place
# here where they give a member, or hand all on to a function that has the line.
NEED_NONE = {
    "fills in defaults": r"\w+_init(_bounds)?|st_fft_request_invert|st_caps_(cpu|wgpu|cuda|hip|mps|with_\w+)|st_topos_bound_tape"
                         r"|st_trace_begin|st_set_buffer_poisoning|st_moving_request_set_float_times",
    "frees": r"\w+_(destroy|close|free|discard|release|clear|forget|forget_gradient)",
    "finds something, or gives what an object holds":
        r"\w+_(at|find|name|info|status|counts?|dtype)|st_value_(hold|read|gradient|changed|want_gradient|is_leaf)"
        r"|st_tape_(borrow|on_fallback|use_threads_of)|st_value_(data|device|fingerprint|share|share_gradient|view|lend|node|node_\w+)"
        r"|st_delimited_(text|line|rewind)|st_fft_choice|st_tensor_(size|view)|st_table_unknown|st_gpu_address|st_features"
        r"|st_gpu_allow_tuning",
    "goes by integers": r"st_view_(check|index)|st_topos_guard_(depth|volume)|st_(fft|spiralk)_workspace|st_stream_ready|st_fresh_seed"
                        r"|st_race_most_measurements|st_result_type|st_process_memory|st_agent_(sender|message_size)|st_key_encoder_\w+"
                        r"|st_grouping_open",
    "moves bytes": r"st_(array|npy|file)_\w+|st_index_(open|get|get_many|ids|snapshot)"
                   r"|st_table_(installed_path|check_install|remove_installed)",
    "only links values, or copies their elements":
        r"st_tape_(create_shared|at_fork|set_\w+)|st_value_(expand|flip|diagonal|unfold|as_strided|reinterpret|storage|write|rebase)"
        r"|st_value_(copy_gradient|callback|callback_output|add_hook|redirect|relocate|visit_callbacks)",
    "notes names": r"st_trace_(end|note_path)",
    "hands a lock over": r"st_index_(suspend|resume)",
    "leaves numbers to st_format_element": r"st_json_\w+",
    "calls public functions alone": r"st_pure_\w+|st_(topk|midk|bottomk)|st_sketch_add_omitting_nan",
}
# In templates names are PUBLIC(add), which each includer makes a public one.
FUNCTION = re.compile(r"^\w[^;{}()=\n]*?\b(PUBLIC\(\w+\)|\w+)\([^;{}]*?\) \{(?: ([^\n]*) \}|\n(.*?)^\})$", re.M | re.S)


def without_comments(text):
    return re.sub(r"/\*.*?\*/", "", text, flags=re.S)


def declared(tree):
    text = "".join(without_comments(path.read_text(encoding="utf-8")) for path in sorted((tree / "include/spiraltorch").glob("*.h")))
    return set(re.findall(r"^ST_API\b[^;]*?\b(st_\w+)\s*\(", text, re.M))


def defined(path):
    """The functions of a file, and their bodies; of two by one name, for different builds, the first."""
    found = {}
    for name, short, long in FUNCTION.findall(without_comments(path.read_text(encoding="utf-8"))):
        found.setdefault(name, (short or long).strip())
    return found


def is_plain(body, functions, public):
    """Whether a body begins with the line, or is one statement that calls nothing but functions that do."""
    if body.startswith(LINE):
        return True
    called = set(re.findall(r"\b(\w+)\(", re.sub(r'"(?:\\.|[^"\\])*"', "", body))) - {"st_fail", "sizeof"}
    return body.count(";") == 1 and all(name in public or functions.get(name, "").startswith(LINE) for name in called)


def lacking(tree, public):
    """Public functions without the line, those of NEED_NONE left out; and those whose definition is not found."""
    need_none = re.compile("|".join(NEED_NONE.values()) or "-")
    found, lacks = set(), set()
    for path in sorted(path for path in (tree / "src").rglob("*") if path.suffix in {".c", ".inc"}):
        functions = defined(path)
        for name in functions:
            operation = re.fullmatch(r"PUBLIC\((\w+)\)", name)
            names = {one for one in public if re.fullmatch(rf"st_[a-z]+_{operation[1]}_f(32|64)", one)} if operation else {name} & public
            found |= names
            if names and not need_none.fullmatch(name) and not is_plain(functions[name], functions, public):
                lacks.add(name)
    return lacks, public - found


def test_each_begins_with_it():
    public = declared(ROOT)
    assert len(public) > 500
    assert lacking(ROOT, public) == (set(), set())


def test_one_without_it_is_found(tmp_path):
    def write(name, text):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")

    public = {"st_sum", "st_mean", "st_size", "st_log", "st_row_add_f32", "st_row_add_f64", "st_lost", "st_sum_init"}
    write("src/core/base/sum.c", "static int sum(int *a) {\n    ST_PLAIN_FLOATS;\n    return *a;\n}\n\n"
                            "int st_sum(int *a) { return sum(a); }\n/* st_lost(1) { } */\n"
                            "int st_size(int *a) { return a == NULL ? 0 : *a; }\n"
                            "void st_sum_init(int *a) {\n    *a = 1;\n    a[1] = 2;\n}\n")
    assert lacking(tmp_path, public - {"st_lost", "st_mean", "st_log", "st_row_add_f32", "st_row_add_f64"}) == (set(), set())
    write("src/core/rank/mean.c", "int st_mean(int *a) {\n    a++;\n    return sum(a);\n}\n\nint st_log(int a) { return log(a); }\n")
    write("src/core/rank/row.inc", "int PUBLIC(add)(int *a) {\n    a++;\n    return *a;\n}\n")
    assert lacking(tmp_path, public) == ({"st_mean", "st_log", "PUBLIC(add)"}, {"st_lost"})
