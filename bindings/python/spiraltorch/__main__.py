# SPDX-License-Identifier: AGPL-3.0-or-later
"""usage: python -m spiraltorch FILE.py ARGUMENTS    run an unmodified PyTorch script with SpiralTorch in place of torch
       python -m spiraltorch --cuda DEVICE FILE.py ARGUMENTS
                                                  the same, with a GPU such as wgpu in place of "cuda"
       python -m spiraltorch --install-as-torch   make this environment use SpiralTorch as torch, in pip's requirements too
       python -m spiraltorch --uninstall-as-torch
                                                  undo that
       python -m spiraltorch --write-torch-wheel FOLDER
                                                  write a wheel of "torch" that stands for SpiralTorch, for a project's requirements
       python -m spiraltorch --accelerate [--report] FILE.py ARGUMENTS
                                                  run a script with faster medians, quantiles and top-k in NumPy, pandas, PyTorch and others
       python -m spiraltorch --accelerate [--report] -m MODULE ARGUMENTS
                                                  the same for a module, such as pytest
       python -m spiraltorch --accelerate-gpu [--report] (FILE.py | -m MODULE) ARGUMENTS
                                                  the same, and also for PyTorch's CUDA and ROCm tensors with long rows
       python -m spiraltorch --gpu-report         check and time selections on PyTorch's GPU tensors, and print a report
       python -m spiraltorch COMMAND ARGUMENTS    run the spiraltorch CLI; --help lists its commands"""
from __future__ import annotations

import atexit
import builtins
import io
import os
import runpy
import signal
import sys
import types
from importlib.machinery import SourceFileLoader

# Each mode imports what it needs, so that a script does not wait for the rest.
TYPE_CHECKING = False
if TYPE_CHECKING:
    import pathlib

_NAME = "spiraltorch.exe" if sys.platform == "win32" else "spiraltorch"
_ACCELERATE_OPTIONS = ("--accelerate", "--accelerate-gpu", "--report")
_PROCESS = os.getpid()  # a script may fork


def _enter_script(options: int) -> None:
    """Set sys.argv and sys.path as `python FILE` does. FILE follows `options` arguments."""
    del sys.argv[:1 + options]
    if not os.path.exists(sys.argv[0]):
        sys.exit(f"spiraltorch: no such file: {sys.argv[0]}")
    if not sys.flags.safe_path:  # with -P or -I, the first entry is not the working directory
        sys.path[0] = os.path.dirname(os.path.realpath(sys.argv[0]))


def _run_script() -> None:
    """Run sys.argv[0] as `python FILE` does. runpy would leave __file__ relative, and remove the module before threads and atexit end."""
    path = os.path.abspath(sys.argv[0])
    if not path.endswith(".py") or os.path.isdir(path):
        runpy.run_path(path, run_name="__main__")
        return
    with io.open_code(path) as file:
        code = compile(file.read(), path, "exec", dont_inherit=True)
    module = sys.modules["__main__"] = types.ModuleType("__main__")
    vars(module).update(__file__=path, __cached__=None, __builtins__=builtins, __loader__=SourceFileLoader("__main__", path))
    exec(code, vars(module))


def _run_module(name: str) -> None:
    """Run a module with the function that `python -m` calls. runpy.run_module would remove it before threads and atexit end."""
    module = sys.modules["__main__"] = types.ModuleType("__main__")
    vars(module).update(__builtins__=builtins)
    runpy._run_module_as_main(name)  # type: ignore[attr-defined]


def _run_accelerated() -> None:
    from ._accelerate.workers import accelerate_program

    options, target = [], sys.argv[1:]
    while target and target[0] in _ACCELERATE_OPTIONS and target[0] not in options:
        options.append(target.pop(0))
    reports, gpu = "--report" in options, "--accelerate-gpu" in options
    if is_module := bool(target) and target[0].startswith("-m"):
        target = target[1:] if target[0] == "-m" else [target[0].removeprefix("-m"), *target[1:]]

    flag = "--accelerate-gpu" if gpu else "--accelerate"
    example = f"as in {flag} --report main.py, or {flag} -m pytest"
    if options == ["--report"]:
        sys.exit(f"spiraltorch: --report needs {flag}, {example}")
    if not target:
        sys.exit(f"spiraltorch: {flag} needs a script or a module, {example}")
    if target[0].startswith("-"):
        advice = f"use it {example}" if target[0].startswith("--") else "Python's own options go before -m spiraltorch"
        sys.exit(f"spiraltorch: {flag} needs a script or a module, but got {target[0]}; {advice}")

    if is_module:
        sys.argv[:] = ["-m", *target[1:]]
        accelerate_program(reports, gpu)
        _run_module(target[0])
    else:
        _enter_script(len(options))
        accelerate_program(reports, gpu)
        _run_script()


def _hint_at_exit(script: str) -> None:
    """Name the flag if a script that has succeeded never makes a tensor. Its threads may still do so."""
    from . import _engine

    def hint() -> None:
        if os.getpid() == _PROCESS and not _engine.has_made_tensor() and sys.stderr is not None and not sys.stderr.closed:
            print(f"spiraltorch: the main process of {script} made no tensor, and this command only replaces PyTorch; to speed up pandas, "
                  f"NumPy or SciPy, run python -m spiraltorch --accelerate {script}", file=sys.stderr)

    atexit.register(hint)


def _run_file(options: int = 0, cuda: str | None = None) -> None:
    from ._core import launcher
    from ._core.torch_mode import as_torch

    _enter_script(options)
    with launcher.like_torchrun():
        try:
            as_torch(cuda)
        except ValueError as error:
            sys.exit(f"spiraltorch: --{error}")
        name = sys.argv[0]  # the script may change the list
        try:
            _run_script()
        except SystemExit as error:
            if cuda is None and error.code in (None, 0):
                _hint_at_exit(name)
            raise
        if cuda is None:
            _hint_at_exit(name)


def _change_environment() -> None:
    from ._environment import commands

    if len(sys.argv) > 2:
        sys.exit(f"spiraltorch: {sys.argv[1]} takes no arguments; it changes the environment of the Python that runs it")
    try:
        print(commands.install() if sys.argv[1] == "--install-as-torch" else commands.uninstall())
    except (commands.Refusal, OSError) as error:
        sys.exit(f"spiraltorch: {error}. Nothing was changed.")


def _write_torch_wheel(folders: list[str]) -> None:
    import pathlib

    from ._environment import commands

    if len(folders) != 1 or not folders[0] or folders[0].startswith("-"):
        sys.exit("spiraltorch: --write-torch-wheel needs one folder, as in --write-torch-wheel wheels")
    try:
        print(commands.write_wheel(pathlib.Path(folders[0])))
    except (commands.Refusal, OSError) as error:
        sys.exit(f"spiraltorch: --write-torch-wheel cannot write into the folder {folders[0]}: {error}")


def _program() -> pathlib.Path | None:
    """Return the path of the CLI: in this build tree, or wherever pip installed it, which need not be on PATH."""
    import importlib.metadata
    import pathlib

    package = pathlib.Path(__file__).parent
    places = [package.parents[1] / _NAME] if (package.parents[1] / "CMakeCache.txt").is_file() else []
    for distribution in importlib.metadata.distributions(name="spiraltorch-c"):
        places += [pathlib.Path(str(each.locate())) for each in distribution.files or () if each.name == _NAME]
    places.append(package.parent / "bin" / _NAME)  # after pip install --target
    return next((each for each in places if each.is_file()), None)


def _run_program() -> None:
    import subprocess

    from . import wgpu_native

    program, library = _program(), wgpu_native.path()
    if program is None:
        sys.exit("spiraltorch: this package does not include the CLI; sh quickstart.sh in a clone builds it")
    if sys.platform == "win32":  # exec would return to the shell at once; the child handles Ctrl-C
        signal.signal(signal.SIGINT, lambda number, frame: None)
        sys.exit(subprocess.call([program, *sys.argv[1:]]))
    if library is not None:
        os.environb[b"ST_WGPU_LIBRARY"] = library
    for ignored in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the CLI would inherit that
        signal.signal(ignored, signal.SIG_DFL)
    os.execv(program, ["spiraltorch", *sys.argv[1:]])


def _report_on_gpu() -> None:
    if sys.argv[1:] != ["--gpu-report"]:
        sys.exit("spiraltorch: --gpu-report takes no arguments; choose a GPU with CUDA_VISIBLE_DEVICES")
    try:
        from ._gpu import report
    except (ImportError, OSError) as error:
        reason = f"PyTorch cannot be imported ({error})"
    else:
        reason = report.obstacle()
        if not reason:
            sys.exit(report.main())
    print(f"spiraltorch: {reason}, so this runs 'spiraltorch check --quick'", file=sys.stderr, flush=True)
    sys.argv[1:] = ["check", "--quick"]
    _run_program()


def main() -> None:
    """Run a PyTorch script if the first argument ends in .py, and the CLI otherwise."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    option, is_joined, value = sys.argv[1].partition("=")
    if option == "--cuda":
        options = 1 if is_joined else 2
        if len(sys.argv) < 2 + options:
            sys.exit("spiraltorch: --cuda needs a device and a script, as in --cuda wgpu main.py")
        _run_file(options, value if is_joined else sys.argv[2])
    elif option == "--write-torch-wheel":
        _write_torch_wheel([value, *sys.argv[2:]] if is_joined else sys.argv[2:])
    elif sys.argv[1] in _ACCELERATE_OPTIONS:
        _run_accelerated()
    elif sys.argv[1] in ("--install-as-torch", "--uninstall-as-torch"):
        _change_environment()
    elif option == "--gpu-report":
        _report_on_gpu()
    elif sys.argv[1].endswith(".py"):
        _run_file()
    else:
        if sys.argv[1] in ("-h", "--help"):
            print(__doc__, end="\n\n", flush=True)
        _run_program()


if __name__ == "__main__":
    main()
