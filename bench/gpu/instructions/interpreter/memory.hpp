// SPDX-License-Identifier: AGPL-3.0-or-later
// memory.hpp - loads, stores and atomics. Every access is checked, so that a wrong address is an error instead of a crash.
#pragma once

#include "reductions.hpp"

enum class Space { GLOBAL, SHARED, LOCAL };

inline u32 access_bytes(const Step &step) {
    if (step.has("128")) return 16;
    if (step.has("64")) return 8;
    if (step.has("U16") || step.has("S16")) return 2;
    return step.has("U8") || step.has("S8") ? 1 : 4;
}

inline char *global_memory_at(const Step &step, u64 address, u32 bytes) {
    for (const Buffer &buffer : step.workgroup.buffers)
        if (address - buffer.address < buffer.bytes && bytes <= buffer.address + buffer.bytes - address)
            return reinterpret_cast<char *>(address);
    fail("a global address is outside the buffers");
}

// Where the address in operand i points, for each enabled lane.
inline PerLane<char *> locate(const Step &step, size_t i, Space space) {
    const Operand &address = step.operand(i);
    const bool is_global = space == Space::GLOBAL;
    if (address.kind != Operand::ADDRESS || is_global != (address.name == "64") || (is_global && address.uniform != URZ))
        fail("unknown form of address");

    const u32 bytes = access_bytes(step);
    const Words offsets = step.offsets(i);
    PerLane<char *> found = {};
    step.for_enabled([&](u32 lane) {
        if (offsets[lane] % bytes != 0) fail("an address is misaligned");
        if (is_global) {
            const u64 base = u64(step.register_at(address.index, 1)[lane]) << 32 | step.register_at(address.index)[lane];
            found[lane] = global_memory_at(step, base + i32(address.value), bytes);
            return;
        }

        std::span<char> memory = step.workgroup.shared;
        if (space == Space::LOCAL) memory = step.workgroup.stacks.subspan((step.warp.first_thread + lane) * STACK_BYTES, STACK_BYTES);
        const u32 offset = offsets[lane] & 0xffffff; // these addresses have 24 bits
        if (offset + bytes > memory.size()) fail("a shared or local address is out of bounds");
        found[lane] = &memory[offset];
    });
    return found;
}

// Keeps the bytes of a word that a narrow load asks for, and extends them.
inline Words extend_loaded(const Step &step, const Words &words) {
    const u32 unused = 32 - 8 * std::min(access_bytes(step), 4u);
    const bool is_signed = step.has("S8") || step.has("S16");
    return lanewise([=](u32 x) { return is_signed ? u32(i32(x << unused) >> unused) : x << unused >> unused; }, words);
}

// LDC d, constant
inline void load_constant(const Step &step) {
    const Words low = extend_loaded(step, step.bits(1));
    if (step.has("64")) step.write(0, step.bits(1, 1), 1);
    step.write(0, low);
}

// LDG d, address
template <Space space> void load(const Step &step) {
    const PerLane<char *> sources = locate(step, 1, space);
    const u32 bytes = access_bytes(step);
    for (u32 word = 0; 4 * word < bytes; word++) {
        Words loaded = {};
        step.for_enabled([&](u32 lane) { std::memcpy(&loaded[lane], sources[lane] + 4 * word, std::min(bytes, 4u)); });
        step.write(0, extend_loaded(step, loaded), word);
    }
}

// STG address, a
template <Space space> void store(const Step &step) {
    const PerLane<char *> targets = locate(step, 0, space);
    const u32 bytes = access_bytes(step);
    for (u32 word = 0; 4 * word < bytes; word++) {
        const Words stored = step.bits(1, word);
        step.for_enabled([&](u32 lane) { std::memcpy(targets[lane] + 4 * word, &stored[lane], std::min(bytes, 4u)); });
    }
}

// ATOMS old, address, [a]; ATOMG PT, old, address, a; REDG address, a. With .POPC.INC, each lane adds 1.
template <Space space, size_t address> void update_atomically(const Step &step) {
    if (step.has("INC") != step.has("POPC")) fail(".INC is known only with .POPC");
    const PerLane<char *> targets = locate(step, address, space);
    const Words arguments = step.has("POPC") ? broadcast(1) : step.words(address + 1);
    const Reduction reduce = reduction_of(step);
    Words old = {};
    step.for_enabled([&](u32 lane) {
        std::memcpy(&old[lane], targets[lane], 4);
        const u32 updated = reduce(old[lane], arguments[lane]);
        std::memcpy(targets[lane], &updated, 4);
    });
    if constexpr (address > 0) step.write(address - 1, old);
}
