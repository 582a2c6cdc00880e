# SPDX-License-Identifier: AGPL-3.0-or-later
"""usage: units.py CMOCKA_SOURCE [NAME...]    builds the unit tests for Windows and runs them under wine, after run.sh; some minutes

CMOCKA_SOURCE is the folder that `apt-get source cmocka` makes. All must pass but those in not_on_windows.txt.
"""
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WHEELS, WORK = ROOT / "build/wheels", ROOT / "build/windows/units"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spiraltorch"
BUILT = WHEELS / "windows-x86_64-cp311-abi3"
ENV = {**os.environ, "WINEPREFIX": str(WORK.parent / "wine"), "WINEDEBUG": "-all", "LC_ALL": "C.UTF-8",
       "SPIRALTORCH_HOME": str(WORK / "state"), "ZIG_GLOBAL_CACHE_DIR": str(CACHE / "zig-cache"),
       "ZIG_LOCAL_CACHE_DIR": str(CACHE / "zig-cache")}


def run(*words):
    """What it said where it failed; "" where it did not."""
    try:
        done = subprocess.run(words, cwd=ROOT, env=ENV, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900, check=False)
    except subprocess.TimeoutExpired:
        return "error: no end"
    return done.stdout.decode(errors="replace") + f"\nerror: status {done.returncode}" if done.returncode else ""


def main(cmocka, names):
    compiler = [next(CACHE.glob("wheel-tools-*/lib/*/site-packages/ziglang/zig")), "cc", "-target", "x86_64-windows-gnu", "-s", "-w",
                f"-I{cmocka}/include"]
    groups = [f"-I{group}" for group in sorted((ROOT / "src").iterdir())]
    ours = ["-O1", "-ffp-contract=off", "-Iinclude", *groups, "-Itests/support", f"-I{BUILT}/build/windows", "-include",
            "src/core/windows/posix.h", "-D_GNU_SOURCE=", "-D_FILE_OFFSET_BITS=64", "-D__USE_MINGW_ANSI_STDIO=1", "-D__USE_MINGW_STRTOX=1",
            f'-DST_ROOT="{ROOT}"']
    WORK.mkdir(parents=True, exist_ok=True)
    run(*compiler, "-O2", "-DHAVE_SIGNAL_H", "-DHAVE_MALLOC_H", "-DHAVE_INTTYPES_H", "-c", f"{cmocka}/src/cmocka.c", "-o", WORK / "mocka.o")
    for source in (ROOT / "tests/support").glob("*.c"):  # those that need POSIX stay out, and tests that call them do not link
        run(*compiler, *ours, "-c", source, "-o", WORK / f"{source.stem}.o")
    run(compiler[0], "ar", "rcs", WORK / "support.a", *WORK.glob("*.o"))
    libraries = [WORK / "support.a", BUILT / "build/libspiraltorch.a", BUILT / "prefix/lib/libjansson.a", "-lbcrypt", "-lntdll"]
    sources = {path.stem: path for path in (ROOT / "tests/unit").rglob("test_*.c")}

    def outcome(name):
        code, program = WORK / f"{name}.obj", WORK / f"{name}.exe"
        return (run(*compiler, *ours, "-c", sources[name], "-o", code) or run(*compiler, "-O2", code, *libraries, "-o", program)
                or run("wine", program))

    listed = re.findall(r"(?m)^test_\w+", (ROOT / "tests/windows/not_on_windows.txt").read_text(encoding="utf-8"))
    wanted = names or sorted(sources.keys() - listed)
    subprocess.run("wineserver -p60; wine cmd /c exit", shell=True, env=ENV, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    failed = 0
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for name, said in zip(wanted, pool.map(outcome, wanted), strict=True):
            print(name, *[line for line in said.splitlines() if re.search("error|ERROR|FAILED|LINE", line)][:12], sep="\n    ", flush=True)
            failed += bool(said)
    print(f"{len(wanted) - failed} passed, {failed} failed, {len(listed)} skipped")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]) if sys.argv[1:] else __doc__)
