# SPDX-License-Identifier: AGPL-3.0-or-later
"""nvrtc.py - NVIDIA's run-time compiler on a machine without a GPU: what it makes of a kernel's text.

tools/get_nvrtc.sh puts the compiler and the disassembler into a folder, which `Compiler` takes.
"""
import collections
import ctypes
import dataclasses
import heapq
import pathlib
import re
import subprocess
import tempfile


@dataclasses.dataclass
class Kernel:
    """What a kernel takes of a multiprocessor: registers of a thread; bytes of a thread that found no register; shared memory."""

    registers: int
    spilled: int
    shared: int
    cubin: bytes
    log: str


class Compiler:
    def __init__(self, folder):
        folder = pathlib.Path(folder)
        libraries = sorted(folder.glob("nvidia/*/lib/libnvrtc.so.*"))
        if not libraries:
            raise FileNotFoundError(f"{folder} has no libnvrtc: tools/get_nvrtc.sh makes such a folder")
        self.library = ctypes.CDLL(str(libraries[-1]))
        self.disassembler = next(folder.glob("nvidia/*/bin/nvdisasm"), None)
        major, minor = ctypes.c_int(), ctypes.c_int()
        self.library.nvrtcVersion(ctypes.byref(major), ctypes.byref(minor))
        self.version = f"{major.value}.{minor.value}"

    def _bytes(self, program, name):
        size = ctypes.c_size_t()
        getattr(self.library, f"nvrtcGet{name}Size")(program, ctypes.byref(size))
        text = ctypes.create_string_buffer(max(size.value, 1))
        getattr(self.library, f"nvrtcGet{name}")(program, text)
        return text.raw[:size.value]

    def compile(self, text, architecture):
        """The kernel of a text, for "sm_90" and the like. ValueError with the compiler's log where it refuses the text."""
        program = ctypes.c_void_p()
        self.library.nvrtcCreateProgram(ctypes.byref(program), text.encode(), b"kernel.cu", 0, None, None)
        try:
            options = [f"--gpu-architecture={architecture}".encode(), b"--std=c++17", b"--ptxas-options=-v"]
            status = self.library.nvrtcCompileProgram(program, len(options), (ctypes.c_char_p * len(options))(*options))
            log = self._bytes(program, "ProgramLog").rstrip(b"\0").decode()
            if status != 0:
                raise ValueError(log)
            shared = re.search(r"(\d+) bytes smem", log)
            return Kernel(registers=int(re.search(r"Used (\d+) registers", log).group(1)),
                          spilled=sum(int(count) for count in re.findall(r"(\d+) bytes spill", log)),
                          shared=int(shared.group(1)) if shared else 0, cubin=self._bytes(program, "CUBIN"), log=log)
        finally:
            self.library.nvrtcDestroyProgram(ctypes.byref(program))

    def listing(self, kernel):
        """The kernel's SASS, as nvdisasm prints it."""
        with tempfile.NamedTemporaryFile(suffix=".cubin") as file:
            file.write(kernel.cubin)
            file.flush()
            return subprocess.run([self.disassembler, "-c", file.name], stdout=subprocess.PIPE, text=True, check=True).stdout

    def instructions(self, kernel):
        """The kernel's SASS: lines of nvdisasm, labels among them."""
        return re.findall(r"^(\.L_\w+):|^\s+/\*[0-9a-f]{4,}\*/\s+(.+?) ;", self.listing(kernel), re.M)


@dataclasses.dataclass
class Block:
    count: int = 0  # instructions
    loads: int = 0  # from device memory
    tests: int = 0  # comparisons and minima
    waits: int = 0  # barriers
    next: list = dataclasses.field(default_factory=list)


def blocks_of(instructions):
    """The basic blocks of a listing, by label or number, and where each may go on."""
    blocks, name = collections.OrderedDict(start=Block()), "start"
    for label, text in instructions:
        if label:
            blocks[name].next.append(label)
            name = label
            blocks[name] = Block()
            continue
        block = blocks[name]
        block.count += 1
        block.loads += bool(re.search(r"\bLDG\b", text))
        block.tests += "SETP" in text or "MNMX" in text
        block.waits += "BAR.SYNC" in text
        target = re.search(r"\b(?:BRA|JMP)\b.*`\((\.L_\w+)\)", text)
        if target or re.search(r"\b(?:EXIT|RET)\b", text):
            if target:
                block.next.append(target.group(1))
            behind = f"behind {name}"
            if text.startswith("@") or ".DIV" in text or re.search(r"BRA\S* !?U?P\d", text):
                block.next.append(behind)
            name = behind
            blocks[name] = Block()
    return blocks


def way_around(blocks, first, tested):
    """The cheapest way from a block back to itself, past `tested` and no barrier: its instructions, or None."""
    heap, seen = [(blocks[first].count, first, first == tested)], set()
    while heap:  # Dijkstra's algorithm; what was met on the way belongs to the place
        count, name, met = heapq.heappop(heap)
        if (name, met) in seen:
            continue
        seen.add((name, met))
        if first in blocks[name].next and met:
            return count
        for after in blocks[name].next:
            if after in blocks and after != first and not blocks[after].waits:
                heapq.heappush(heap, (count + blocks[after].count, after, met or after == tested))
    return None


def sweep_of(instructions):
    """The shortest way around the loop of the filter's sweep, where nothing is found: its instructions, and the words that it loads.

    That loop has no barrier, the most loads in a row, and a test for each. None: there is no such loop.
    """
    blocks = blocks_of(instructions)
    loads = max(block.loads for block in blocks.values())
    ways = [way_around(blocks, first, tested) for first in blocks if blocks[first].loads == loads
            for tested in blocks if blocks[tested].tests >= loads]
    return (min(filter(None, ways)), loads) if any(ways) else None
