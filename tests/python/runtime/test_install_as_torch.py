# SPDX-License-Identifier: AGPL-3.0-or-later
"""--install-as-torch, its inverse and --write-torch-wheel, in virtual environments. pip and uv see only tiny wheels, and no index."""
import ensurepip
import importlib.util
import os
import shutil
import subprocess
import sys
import venv
import zipfile
from pathlib import Path

import pytest
from project_paths import CACHE

import spiraltorch
from spiraltorch._environment import changes, distribution, pip_settings

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="uses the paths of Linux")
URL = "file:///a%20b/ours.txt"
# An executable folder or wheel of pip, which need not be installed.
PIP = [*(Path(spec.origin).parent for spec in [importlib.util.find_spec("pip")] if spec),
       *(wheel / "pip" for folder in (Path(ensurepip.__file__).parent / "_bundled", Path("/usr/share/python-wheels"))
         for wheel in folder.glob("pip-*.whl"))]
UV = sorted(CACHE.glob("uv==*/bin/uv"))
needs_pip = pytest.mark.skipif(not PIP, reason="pip is not installed")


class Environment:
    """A virtual environment with links to SpiralTorch and NumPy, and a home folder of its own."""

    def __init__(self, folder):
        self.folder, self.root, self.wheels = folder, folder / "an environment", folder / "wheels"
        venv.create(self.root, symlinks=True)
        self.python, self.config, self.packages = self.root / "bin/python", self.root / "pip.conf", next(self.root.glob("lib/*/site-*"))
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith(("PIP_", "UV_", "XDG_", "PYTHONPATH"))}
        self.variables |= {"HOME": str(folder), "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
        (links := folder / "links").mkdir()
        numpy = Path(pytest.importorskip("numpy").__file__).parent
        for path in (Path(spiraltorch.__file__).parent, numpy, *numpy.parent.glob("numpy.libs")):
            (links / path.name).symlink_to(path)
        (self.packages / "links.pth").write_text(f"{links}\n", encoding="utf-8")
        self.wheels.mkdir()

    def run(self, *command, status=0, **variables):
        done = subprocess.run(command, cwd=self.folder, env=self.variables | variables, capture_output=True, text=True, timeout=900,
                              check=False)
        assert (done.returncode != 0) == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    def command(self, name, **options):
        return self.run(self.python, "-m", "spiraltorch", f"--{name}-as-torch", **options)

    def pip(self):
        """The command. pip puts its parent folder on sys.path, so a link keeps it from seeing the packages beside it."""
        link = self.folder / "tool/pip"
        if PIP[0].is_dir() and not link.exists():
            link.parent.mkdir()
            link.symlink_to(PIP[0])
        return [self.python, link if PIP[0].is_dir() else PIP[0]]

    def offer(self, name, version, requirement=None):
        info = f"{name}-{version}.dist-info"
        with zipfile.ZipFile(self.wheels / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
            wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
                           + (f"Requires-Dist: {requirement}\n" if requirement else ""))
            wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
            wheel.writestr(f"{info}/RECORD", "".join(f"{info}/{file},,\n" for file in ("METADATA", "WHEEL", "RECORD")))

    def versions(self, name):
        return [path.name.removeprefix(f"{name}-").removesuffix(".dist-info") for path in self.packages.glob(f"{name}-*.dist-info")]

    def files(self):
        return {path: path.is_file() and (path.read_bytes(), path.stat().st_mode) for path in self.root.rglob("*")
                if not path.is_symlink() and path.name != "__pycache__"}


@pytest.fixture
def environment(tmp_path):
    return Environment(tmp_path)


def test_plain_python_imports_spiraltorch_until_it_is_undone(environment):
    environment.config.write_text("# caf\xe9\n[global]\ntimeout = 60\n", encoding="utf-8")
    environment.config.chmod(0o600)
    before = environment.files()
    assert "stands for SpiralTorch" in environment.command("install")
    installed = environment.files()
    assert "takes precedence" in environment.command("install", PIP_CONSTRAINT="other.txt") and environment.files() == installed
    environment.run(environment.python, "-c", """if True:
        import importlib.metadata as metadata, importlib.util, py_compile, sys
        assert metadata.version("torch").endswith("+spiraltorch") and "not PyTorch" in metadata.metadata("torch")["Summary"]
        py_compile.compile(importlib.util.find_spec("torch").origin)
        assert "spiraltorch" not in sys.modules
        import torch.nn.functional as F, torch, spiraltorch
        x = torch.zeros(2, 2)
        x[0][1] = -5
        assert torch is spiraltorch and F.relu(-x).sum() == 5 and metadata.version("torch") == torch.__version__""")
    assert "no longer" in environment.command("uninstall") and environment.files() == before
    assert "Nothing was changed" in environment.command("uninstall")


@pytest.mark.parametrize("path, text", [("torch-2.8.0.dist-info/METADATA", "PyTorch 2.8.0 is installed"), ("torch/__init__.py", "finds"),
                                        ("torch.py", "finds"), ("../../../pip.conf", "configuration cannot be extended")])
def test_it_refuses(environment, path, text):
    (environment.packages / path).parent.mkdir(exist_ok=True)
    (environment.packages / path).write_text("Name: torch\nVersion: 2.8.0\n", encoding="utf-8")
    before = environment.files()
    assert text in environment.command("install", status=1) and "Nothing was changed" in environment.command("uninstall")
    assert environment.files() == before


def test_it_replaces_what_an_earlier_version_installed(environment):
    (environment.packages / "torch-2.1.0+spiraltorch.dist-info").mkdir()
    (environment.packages / "torch-2.1.0+spiraltorch.dist-info/METADATA").write_text("Version: 2.1.0+spiraltorch\n", encoding="utf-8")
    environment.command("install")
    assert environment.versions("torch") == ["2.16.0+spiraltorch"]


def test_a_compiled_package_that_is_the_first_to_import_torch_looks_absent(environment):
    environment.command("install")
    (package := environment.packages / "torchaudio").mkdir()
    (package / "__init__.py").write_text("import torch\nfrom . import _extension\n", encoding="utf-8")
    (package / "_extension.py").write_text("import torch\ntorch.ops.load_library('_C.so')\n", encoding="utf-8")
    (package / "_C.so").touch()
    program = ("import importlib.util\ntry: import torchaudio\n"
               "except ModuleNotFoundError as error: print(importlib.util.find_spec('torchaudio'), error)")
    assert environment.run(environment.python, "-c", program).startswith("None No module named 'torchaudio'; this is SpiralTorch")


@pytest.mark.parametrize("tool", ["pip", "uv"])
@pytest.mark.long
def test_installers_keep_it(environment, tool):
    if not (PIP if tool == "pip" else UV):
        pytest.skip(f"{tool} is not installed")
    for wheel in (("torch", "99"), ("numpy", "2"), ("library", "1", "torch>=2.2"), ("library", "2"), ("old", "1", "torch==2.8.0"),
                  ("torch", "2.8.0"), ("exact", "1", "torch==2.16.0"), ("jinja2", "3")):
        environment.offer(*wheel)
    (environment.folder / "mine.txt").write_text("library<2\n", encoding="utf-8")
    (environment.folder / ".config/pip").mkdir(parents=True)
    (environment.folder / ".config/pip/pip.conf").write_text(f"[global]\nconstraint = {environment.folder}/mine.txt\n", encoding="utf-8")
    setting = next(word for word in environment.command("install").split() if word.startswith("UV_CONSTRAINT="))
    command = [*environment.pip(), "install"] if tool == "pip" else [UV[-1], "pip", "install", "--python", environment.python]
    command += ["--no-index", "--find-links", environment.wheels]
    environment.run(*command, "exact")
    assert environment.versions("torch") == ["2.16.0+spiraltorch"] and environment.versions("jinja2") == ["3"]
    environment.variables.update([setting.split("=")])
    environment.run(*command, "--upgrade", "--force-reinstall", "library", "torch")
    assert "torch==2.8.0" in environment.run(*command, "old", status=1)
    assert environment.versions("torch") == ["2.16.0+spiraltorch"] and environment.versions("library") == ["1"]
    environment.command("uninstall")
    assert not list(environment.packages.glob("torch*")) and not environment.config.exists()


@needs_pip
@pytest.mark.long
def test_what_pip_freezes_can_be_installed(environment):
    assert "pip install jinja2" in environment.command("install")
    (environment.folder / "frozen.txt").write_text(environment.run(*environment.pip(), "freeze"), encoding="utf-8")
    environment.run(*environment.pip(), "install", "--no-index", "--no-deps", "--isolated", "--target", "copy", "-r", "frozen.txt",
                    PIP_CONFIG_FILE=os.devnull)
    assert (environment.folder / "copy/torch.py").read_bytes() == distribution.MODULE


@needs_pip
@pytest.mark.long
def test_the_error_after_spiraltorch_is_gone_leads_back_to_pytorch(environment):
    environment.command("install")
    (environment.folder / "links/spiraltorch").unlink()
    message = environment.run(environment.python, "-c", "import torch", status=1).rpartition("ModuleNotFoundError")[2]
    folder = environment.root / "spiraltorch-as-torch"
    assert f"Delete {folder}, and the line of {environment.config} that names it" in message
    assert "pip uninstall torch && pip install torch" in message
    shutil.rmtree(folder)
    lines = environment.config.read_text(encoding="utf-8").splitlines(keepends=True)
    environment.config.write_text("".join(line for line in lines if folder.name not in line), encoding="utf-8")
    assert "project's requirements" in environment.run(environment.python, "-c", "import torch", status=1)
    environment.offer("torch", "99")
    environment.run(*environment.pip(), "uninstall", "--yes", "torch")
    environment.run(*environment.pip(), "install", "--no-index", "--find-links", environment.wheels, "torch")
    assert environment.versions("torch") == ["99"] and not (environment.packages / "torch.py").exists()


def test_the_wheel_is_written_without_numpy_and_replaces_only_an_earlier_one(environment):
    (environment.folder / "links/numpy").unlink()
    environment.offer("torch", "2.1.0+spiraltorch")
    environment.offer("torch", "2.8.0")
    before, command = environment.files(), [environment.python, "-m", "spiraltorch"]
    assert f"wheels/{distribution.WHEEL_NAME}" in environment.run(*command, "--write-torch-wheel", "wheels")
    assert {path.name for path in environment.wheels.iterdir()} == {distribution.WHEEL_NAME, "torch-2.8.0-py3-none-any.whl"}
    environment.run(*command, "--write-torch-wheel=new/a folder")
    assert (environment.folder / "new/a folder" / distribution.WHEEL_NAME).read_bytes() == distribution.wheel()
    for arguments in ([], ["one", "two"], ["--help"]):
        assert "needs one folder" in environment.run(*command, "--write-torch-wheel", *arguments, status=1)
    assert "cannot write into the folder" in environment.run(*command, "--write-torch-wheel", f"wheels/{distribution.WHEEL_NAME}", status=1)
    assert environment.files() == before


@pytest.mark.parametrize("text, expected", [
    ("", [URL]), ("[install]\n# why\nuser = no\n\n[list]\nconstraint = other\n", [URL]), ("[global]\r\ntimeout = 1\r\n", [URL]),
    ("[install]\nconstraint = a\n  b\nuser = no\n", ["a", URL, "b"]), ("[install]\nuser = no\nconstraint:\n  a\n", [URL, "a"])])
def test_other_settings_stay(text, expected):
    extended = pip_settings.with_constraint(text, URL)
    assert pip_settings._constraints(pip_settings._parsed(extended)) == expected
    assert pip_settings.without_constraint(extended, "ours.txt") == text


def test_the_entry_is_removed_after_the_user_has_edited_it():
    for edited, expected in ((f"[install]\nconstraint = {URL}\n\n[global]\nquiet = 1\n\n", "[global]\nquiet = 1\n\n"),
                             (f"[install]\nconstraint = {URL}\n\tmine\n", "[install]\nconstraint = \n\tmine\n"),
                             (f"[install]\nconstraint = {URL} mine\n", "[install]\nconstraint =  mine\n")):
        assert pip_settings.without_constraint(edited, "ours.txt") == expected


def test_a_failure_restores_everything(tmp_path):
    before = {"file": b"1", "folder": {"inner": b"2"}, "removed": b"3"}
    changes.apply({tmp_path / name: content for name, content in before.items()})
    with pytest.raises(FileNotFoundError):
        changes.apply({tmp_path / "file": b"4", tmp_path / "folder": {"other": b"5"}, tmp_path / "removed": None, tmp_path / "new": {},
                       tmp_path / "no such folder/file": b"6"})
    assert changes._read(tmp_path) == before
