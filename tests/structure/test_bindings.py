# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every public function is called by the Python extension, or listed here with the reason why it is not."""
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# What Python has other ways for, or no use: a pattern of names, and why.
NOT_BOUND = {
    r"st_(topk|midk|bottomk|plan_rank)": "short forms of st_plan_request and st_execute_rank, which are called",
    r"st_value_dropout": "counts its draws itself; those of st_value_dropout_with follow from manual_seed",
    r"st_value_(add|subtract|multiply|divide|maximum|minimum|pow|where|scale|exp|log|sqrt|tanh|sigmoid|relu|gelu|gelu_tanh|silu|abs|sin|cos"
    r"|clamp|less|less_equal|equal|sum|mean|max|argmax|gather|concatenate|cast)": "special cases of the primitives, which are called",
    r"st_value_conv(_transpose)?2d": "their grouped forms with one group, which are called",
    r"st_value_(log_)?softmax": "st_value_softmax_along with the last axis",
    r"st_value_max_pool2d": "is st_value_max_pool2d_padded with a padding of 0",
    r"st_value_(set_gradient|set_elements|copy_gradient)": "tensors share memory, as in PyTorch, where these copy",
    r"st_model_to": "Module.to moves each tensor with st_value_to",
    r"st_quantile(_of)?|st_median(_filter)?": "short forms of st_quantiles and st_quantile_filter, which are called",
    r"st_tune": "a survey of one cell; tune() runs the steps itself, for several k, its report and install=False",
    r"st_order_statistics(_request_init)?": "values at ranks: Python has quantile and rank_window",
    r"st_moving_request_init_bounds": "the extension sets the same fields after st_moving_request_init",
    r"st_rolling_(request_init|quantiles)": "a special case of st_moving_quantiles, which is called",
    r"st_key_encoder_\w+": "by= encodes whole columns, on the threads of a context",
    r"st_context_create|st_table_read_file": "the same with a parser of JSON, which are called",
    r"st_context_reload": "needs all other calls to rest; the extension makes a new context in its place",
    r"st_(array|text|delimited|npy)_\w+": "files: Python has numpy.load, and mmap for the buffer protocol",
    r"st_file_read_text": "rule programs are passed as strings",
    r"st_file_write": "short form of st_file_write_parts, which is called",
    r"st_json_\w+|st_format_(exact|date)|st_parse_element": "text: Python's own",
    r"st_dtype_name": "short names of dtypes; Python has NumPy's",
    r"st_stream_ready": "a stream that is asked for more than it has is refused by st_stream_pushed",
    r"st_passes_\w+": "windows with indices, for the CLI and MPI; stream_quantile calls st_quantile_stream_*",
    r"st_execute_rank_on": "memory on a device: arrays there keep their own, and wait on streams",
    r"st_fft_(request_in(it|vert)|workspace|choice|run_on)": "transforms: the extension fills requests itself, and runs on the host",
    r"st_view_(?!init$)\w+": "strided views: NumPy has them, and their indices",
    r"st_embedding_(open|next|points|close)": "a training an epoch at a time, for pictures; embed() has its own progress",
    r"st_dispatch\w+": "dispatches for a GPU that the program drives itself, which is for browsers",
    r"st_wgpu_\w+": "a program's own WebGPU device, which Python has no handle of",
    r"st_device_record_verdict": "for the CLI's check; the table that tune() installs counts by itself",
    r"st_register_backend": "an executor of one's own is written in C",
    r"st_context_set_table|st_survey_make_table|st_table_(read_text|merge|count|at|unknown|report|json|header|check_install|add_installed|read_installed|remove_installed|installed_path)|st_choose(_midk)?":
        "looking at tables: the program's work; tune() writes and installs them",
    r"st_race|st_race_most_measurements": "st_tuner_measure runs the race of a cell",
    r"st_kernel_case_at": "the cases of spiraltorch check",
    r"st_rank_candidates|st_set_buffer_poisoning": "trying other plans: st_tuner_measure does",
    r"st_plan_(explain|identity|families|rules_cost)|st_context_set_rules":
        "plans for other hardware and by rules that are tried: the program's work",
    r"st_rank_workspace": "the engine allocates what a call needs",
    r"st_trial_\w+|st_unit_\w+|st_process_memory": "for benchmarks of one's own, which Python has other means for",
    r"st_complex_tensor_(?!(cols|data|destroy)$)\w+|st_tensor_(?!(view|data|rows|cols|row_stride|destroy|size|dtype|dtype_size|dtype_from_name|dtype_name|axes|count|elements)$)\w+|st_linear_model_\w+|st_mean_squared_error":
        "matrices of the pure stack, which is for programs without NumPy",
    r"st_fractal_envelope_\w+|st_fractal_fold_coherence|st_palette_colours":
        "a fold without a ring, and one into a new tensor: fold() gives an array; a canvas shows the colours",
    r"st_(model|layer|parameter)_\w+|st_tape_(input|variable|use)|st_value_(apply|matmul|select|topk)|st_optimiser_(create|step|forget|set_step|set_rate|save|load)":
        "parameters by name, for programs in C: spiraltorch.nn keeps them as attributes",
    r"st_topos_(curvature|tolerance|saturation|max_depth|max_volume|(guard|rewrite)_tensor)|st_wave_encoder_(curvature|temperature)":
        "what zspace.Topos and WaveEncoder were made with, which they have as attributes; arrays are guarded as slices",
    r"st_poincare_midpoint_f32|st_hypergrad_accumulate_complex_wave": "poincare.midpoint works in double; a complex wave is viewed as pairs",
    r"st_tape_(create|options_init)|st_value_gradient":
        "tapes for one thread: tensors are on a shared tape, and use st_value_copy_gradient",
    r"st_hypergrad_step|st_topos_bound_tape": "what optimisers and tapes of C borrow: optim.Hypergrad goes without",
    r"st_pure_\w+": "the pure stack for ctypes: tools/python/pure_bridge.py",
    r"st_learn(ed|ing)_\w+": "looking at what was learned: the program's work, spiraltorch rewrite",
    r"st_index_(search|refresh)": "short forms of st_index_search_with and st_index_refresh_with, which are called",
    r"st_nearest|st_sample|st_candidates": "short forms of st_nearest_with, st_sample_changed and st_candidates_changed, which are called",
    r"st_(sparse_)?product_topk": "short forms of st_nearest_with and st_sparse_product_topk_with, which are called",
    r"st_nearest_(open|open_with|add|finish|close)": "a database in blocks: numpy.memmap is searched in place",
    r"st_nearest_metric_from_name": "one metric's number; the extension goes through all names",
    r"st_bilevel_\w+": "for models of C: spiraltorch.bilevel has the same methods for tensors and modules",
    r"st_mesh_\w+|st_agent_(create|create_for|step|add|value)": "a simulated network, and tensors of C: spiraltorch.mesh shares arrays",
    r"st_causal_(run|plan_run|time_left|extend|observe)": "spiraltorch.causal runs stages itself, in Python's threads and event loops",
    r"st_version_number": "Python has the version as text, in __version__",
    r"st_caps_(recommended|preferred|prefers)_\w+": "hints for those who write backends",
}
FUNCTION = re.compile(r"^ST_API\b[^;]*?\b(st_\w+)\s*\(", re.M)


def declared():
    text = "".join(path.read_text(encoding="utf-8") for path in sorted((ROOT / "include/spiraltorch").glob("*.h")))
    return set(FUNCTION.findall(re.sub(r"/\*.*?\*/", "", text, flags=re.S)))


def called():
    paths = sorted((ROOT / "bindings/python/src").rglob("*.c"))  # the function table only hands pointers to other extensions
    text = "".join(path.read_text(encoding="utf-8") for path in paths if path.name != "function_table.c")
    return set(re.findall(r"\b(st_\w+)\b", re.sub(r"/\*.*?\*/|\"(?:[^\"\\]|\\.)*\"", "", text, flags=re.S)))


def reasons(name):
    return [pattern for pattern in NOT_BOUND if re.fullmatch(pattern, name)]


def complaints(functions, used):
    found = [f"{name} is neither called nor listed" for name in functions - used if not reasons(name)]
    found += [f"{name} is called, and listed as not" for name in functions & used if reasons(name)]
    return found + [f"{pattern} lists nothing" for pattern in NOT_BOUND if not any(re.fullmatch(pattern, name) for name in functions)]


def test_every_function_is_bound_or_listed():
    functions = declared()
    assert len(functions) > 100
    assert complaints(functions, called()) == []


def test_a_function_that_was_forgotten_is_found():
    functions = declared()
    assert len(complaints(functions | {"st_forgotten"}, called())) == 1
    assert len(complaints(functions, called() | {"st_stream_ready"})) == 1
    assert len(complaints(functions - {"st_stream_ready"}, called())) == 1
