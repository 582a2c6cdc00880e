# SPDX-License-Identifier: AGPL-3.0-or-later
"""The preset `minimal`, which ST_BUILD names: it is small, and says how to get what it leaves out."""
import json
import re
import subprocess

import pytest
from building import link_median_program, run
from project_paths import BUILD, ROOT

CLI = BUILD / "spiraltorch"
COMPONENTS = "causal, fft, filters, gpu, ml, online, sampling, search, sparse, tensor"


def cli(*arguments, folder, **environment):
    return subprocess.run([CLI, *arguments], input="1\n3\n2\n", capture_output=True, text=True, check=False, timeout=900, cwd=folder,
                          env={"SPIRALTORCH_HOME": str(folder), **environment})


def features():
    return json.loads(run([CLI, "version", "--json"]))["features"]


def test_version_lists_what_is_in():
    found = features()
    assert (found["components"], found["left out"], found["ml"]) == ("none", COMPONENTS, "no")
    assert found["kernels"] in {"portable", "neon", "sse42", "avx2", "avx512"}
    assert f"({found['kernels']})" in run([CLI, "devices"])


@pytest.mark.parametrize(("command", "component"), [
    ("fft -", "fft"), ("tune --kinds fft", "fft"), ("bench --kinds fft --shapes 1x64", "fft"), ("nearest a.npy b.npy", "search"),
    ("embed -", "ml"), ("kdsl fit rules", "ml"), ("tune --kinds matmul", "ml"), ("rewrite", "online"),
    ("topk -k 1 --device wgpu -", "gpu"), ("topk -k 1 --device cuda -", "gpu"),
])
def test_a_command_names_the_option(command, component, tmp_path):
    done = cli(*command.split(), folder=tmp_path)
    assert done.returncode != 0
    assert f"add {component} to the CMake option ST_COMPONENTS" in done.stderr


@pytest.mark.parametrize("command", ["completion bash", "completion zsh", "completion fish", "fft -h", "kdsl fit --help"])
def test_help_and_completion_are_no_errors(command, tmp_path):
    done = cli(*command.split(), folder=tmp_path)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout


@pytest.mark.parametrize(("variable", "value"), [("ST_SELF_REWRITE", "1"), ("ST_REDIS_URL", "redis://127.0.0.1:1")])
def test_a_setting_for_online_tuning_is_not_ignored_silently(variable, value, tmp_path):
    done = cli("topk", "-k", "1", "-", folder=tmp_path, **{variable: value})
    assert (done.returncode, done.stdout) == (0, "0\t0\t1\t3\n")
    assert variable in done.stderr and "add online to the CMake option" in done.stderr


def test_an_applications_redis_url_is_ignored_silently(tmp_path):
    done = cli("topk", "-k", "1", "-", folder=tmp_path, REDIS_URL="redis://127.0.0.1:1")
    assert (done.returncode, done.stderr) == (0, "")


def test_a_cpu_without_the_instruction_set_gets_an_error(tmp_path):
    isa = features()["kernels"]
    if isa == "portable":
        pytest.skip("the portable kernels run everywhere")
    done = cli("topk", "-k", "1", "-", folder=tmp_path, ST_CPU_DISABLE=isa)
    assert done.returncode != 0 and "-DST_ISAS=all" in done.stderr


def test_only_the_functions_of_ml_are_undefined():
    exported = set(re.findall(r" T (st_\w+)", run(["nm", "-D", "--defined-only", BUILD / "libspiraltorch.so"])))
    for header in "causal complex_tensor conjugate_gradient dispatch fft gpu index learn nearest sample sparse tensor wgpu".split():
        declared = set(re.findall(r"^ST_API [^(]*\b(st_\w+)\(", (ROOT / f"include/spiraltorch/{header}.h").read_text("utf-8"), re.M))
        assert declared and declared <= exported, header
    assert "st_pure_last_error" not in exported


def test_a_function_names_the_option(tmp_path):
    (tmp_path / "fft.c").write_text("""#include <stdio.h>
#include <spiraltorch/spiraltorch.h>
int main(void) {
    st_fft *fft = NULL;
    const st_status status = st_fft_create(NULL, NULL, NULL, NULL, &fft);
    st_fft_destroy(fft);
    puts(st_last_message());
    return status != ST_E_UNSUPPORTED;
}
""", encoding="utf-8")
    run(["cc", "fft.c", f"-I{ROOT}/include", BUILD / "libspiraltorch.a", "-lm", "-pthread", "-o", "fft"], tmp_path)
    assert re.match("st_fft_create is not available in this build: .* add fft to", run([tmp_path / "fft"]))


def test_the_ctypes_bridge_says_how_to_build_the_rest():
    program = f"from tools.python.pure_bridge import PurePythonBridge; PurePythonBridge({str(BUILD / 'libspiraltorch.so')!r})"
    done = subprocess.run(["python3", "-B", "-c", program], cwd=ROOT, capture_output=True, text=True, check=False, timeout=900)
    assert "OSError" in done.stderr and "sh ./quickstart.sh all" in done.stderr


def test_a_program_for_topk_and_medians_has_at_most_a_megabyte(tmp_path):
    assert link_median_program(tmp_path, "-s").stat().st_size <= 1_000_000


@pytest.mark.parametrize(("option", "message"), [
    ("-DST_COMPONENTS=fft,cuda", '"cuda" is not a component'), ("-DST_ISAS=sse9", 'ST_ISAS is "sse9"'), ("-DST_ISAS=", 'ST_ISAS is ""'),
    ("-DST_COMPONENTS=fft -DST_BUILD_PYTHON=ON", "needs every component"),
    ("-DST_COMPONENTS=ml -DST_BUILD_ML=OFF", "ST_BUILD_ML is OFF"),
])
def test_a_wrong_option_stops_the_configuration(option, message, tmp_path):
    done = subprocess.run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", tmp_path, *option.split()], capture_output=True, text=True,
                          check=False, timeout=900)
    assert done.returncode != 0 and message in " ".join(done.stderr.split())
