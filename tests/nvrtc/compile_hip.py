#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Compiles kernels with AMD's own compiler, which needs no GPU, and prints what they take.

    python3 tests/nvrtc/compile_hip.py [--texts build/release/tests/nvrtc/kernel_texts] [--hip libamdhip64.so.5] [--tensors]

Each kind of kernel is compiled once for a GPU with 64 threads a warp and one with 32. For each:
the vector registers of a thread, and the bytes that found none. Debian's libamdhip64-5 has the compiler; from ROCm 7 on it is in
libhiprtc.so. The exit status is 1 where a kernel does not compile.
"""
import argparse
import ctypes
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
ARCHITECTURES = {"gfx90a": 64, "gfx1030": 32}  # an MI200 and a Radeon RX 6800, with their lanes


def compile_text(library, text, architecture):
    """The code object and the log; no code where the compiler refuses the text."""
    program, size = ctypes.c_void_p(), ctypes.c_size_t()
    library.hiprtcCreateProgram(ctypes.byref(program), text.encode(), b"kernel.cu", 0, None, None)
    options = [f"--offload-arch={architecture}".encode(), b"--std=c++17", f"-DST_LANES={ARCHITECTURES[architecture]}u".encode()]
    status = library.hiprtcCompileProgram(program, len(options), (ctypes.c_char_p * len(options))(*options))
    library.hiprtcGetProgramLogSize(program, ctypes.byref(size))
    log = ctypes.create_string_buffer(size.value + 1)
    library.hiprtcGetProgramLog(program, log)
    code = ctypes.create_string_buffer(0)
    if status == 0:
        library.hiprtcGetCodeSize(program, ctypes.byref(size))
        code = ctypes.create_string_buffer(size.value)
        library.hiprtcGetCode(program, code)
    library.hiprtcDestroyProgram(ctypes.byref(program))
    return code.raw, log.value.decode()


def fact(code, name):
    """A number of the kernel's metadata, which is MessagePack."""
    at = code.index(name.encode()) + len(name)
    bytes_of = {0xcc: 1, 0xcd: 2, 0xce: 4}.get(code[at], 0)
    return int.from_bytes(code[at + 1:at + 1 + bytes_of], "big") if bytes_of else code[at]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--texts", type=pathlib.Path, default=ROOT / "build/release/tests/nvrtc/kernel_texts",
                        help="the program that writes the texts")
    parser.add_argument("--hip", default="libamdhip64.so.5", help="the library that has the compiler")
    parser.add_argument("--tensors", action="store_true", help="compile the tensor kernels instead, by the program tensor_texts")
    given = parser.parse_args()
    library, first = ctypes.CDLL(given.hip), (ROOT / "kernels/simt/hip.h").read_text(encoding="utf-8")
    kernels = refused = 0
    for architecture, lanes in ARCHITECTURES.items():
        with tempfile.TemporaryDirectory() as folder:
            if given.tensors:
                subprocess.run([given.texts.resolve().with_name("tensor_texts"), folder], check=True)
            else:
                subprocess.run([given.texts.resolve(), folder, "kinds", "1", str(lanes)], check=True)
            for path in sorted(path for path in pathlib.Path(folder).iterdir() if path.suffix != ".wgsl"):
                _, name, bits, *hand = ("", path.stem, "") if given.tensors else path.stem.split("-")
                kind = name + "-hand" * bool(hand)
                code, log = compile_text(library, first + path.read_text(encoding="utf-8"), architecture)
                if code:
                    print(f"{kind:20} {bits:>2} {architecture:8} {fact(code, '.vgpr_count'):4} registers "
                          f"{fact(code, '.private_segment_fixed_size'):5} bytes in memory", flush=True)
                else:
                    print(f"{kind}, {architecture}: {log}", file=sys.stderr, flush=True)
                refused += not code
                kernels += 1
    print(f"{kernels} kernels, {refused} refused")
    return refused > 0


if __name__ == "__main__":
    sys.exit(main())
