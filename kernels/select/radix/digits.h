// SPDX-License-Identifier: AGPL-3.0-or-later
// digits.h - a handwritten version of the digit histograms of digits.wgsl, for contiguous rows.
//
// It produces the same histograms, and is faster for three reasons. Each load reads 16 bytes. The next step's loads are in flight while the
// current step is counted. And adjacent threads add to separate copies of each bin, so that a row with few distinct digits does not
// serialize a whole warp on one address.
//
//     counts     bin 0: copy 0, 1, 2 .. | bin 1: copy 0, 1, 2 .. |      a thread's copy is its number modulo COPIES

constexpr u32 LOADS = UNROLL;                                         // of a thread in a step
constexpr u32 IN_LOAD = 128u / BITS;                                  // elements of a load
constexpr u32 ABOVE = BITS < 32u ? 32u - BITS : 0u;                   // bits of a word above its lowest element
constexpr u32 COPIES = CAPACITY * (KEY_WORDS + 1u) > 4096u ? 4u : 8u; // a block has 48 KiB, most of which a large buffer takes

__shared__ u32 counts[512u * COPIES];

// The known prefixes of the two edges' keys, prepared so that count() can match a key and extract its next digit with one subtraction.
struct Leads {
    u32 word, below;           // which word of a key has the digit, and the digit's shift in that word
    u32 high, low;             // that word of each edge's key, shifted right by `below`
    u32 above_high, above_low; // the first word of each edge's key; used if the digit is in the second
};

struct Digits : Kernel {
    u32 thread;

    // Returns the key of element number e of a 16-byte load.
    __device__ __forceinline__ Key key_in(const uint4 &load, u32 e) {
        const u32 words[4] = {load.x, load.y, load.z, load.w};
        if constexpr (BITS == 64u)
            return key_of(key_of_words(words[2u * e + 1u], words[2u * e]));
        else
            return key_of(key_of_words(words[e * BITS / 32u] << (ABOVE - e * BITS % 32u) >> ABOVE, 0u));
    }

    // Builds the Leads for digit number `digit`. While the two edges have the same prefix, the caller passes the high edge's key as `low`
    // too.
    __device__ __forceinline__ Leads leads_of(const Key &high, const Key &low, u32 digit) {
        const u32 word = KEY_WORDS == 1u ? 0u : digit / 4u, below = (BITS < 32u ? BITS : 32u) - 8u - digit % 4u * 8u;
        return {word, below, key_word(high, word) >> below, key_word(low, word) >> below, key_word(high, 0u), key_word(low, 0u)};
    }

    // Adds the key's digit to the histogram of the edge whose earlier digits it shares. Returns false if it matches neither edge. The edges
    // are 0 in this digit, so key minus edge is below 256 exactly if the prefixes match, and is then the digit.
    __device__ __forceinline__ bool count(const Key &key, const Leads &leads) {
        const u32 word = KEY_WORDS == 1u ? 0u : leads.word, lead = key_word(key, word) >> leads.below;
        u32 high = lead - leads.high, low = lead - leads.low;
        if (word != 0u && key_word(key, 0u) != leads.above_high) high = 256u;
        if (word != 0u && key_word(key, 0u) != leads.above_low) low = 256u;
        const bool agrees = high < 256u || low < 256u;
        if (agrees) atomicAdd(&counts[(high < 256u ? high : low + 256u) * COPIES + thread % COPIES], 1u);
        return agrees;
    }

    // Starts a histogram pass: clears the counts, and returns the Leads to pass to count(). end() completes the pass.
    __device__ __forceinline__ Leads begin(const Part &part, u32 digit, const Edges &edges) {
        for (u32 i = thread; i < 512u * COPIES; i += WG) counts[i] = 0u;
        __syncthreads();
        return leads_of(edges.high.key, edges_apart(part, edges, digit) ? edges.low.key : edges.high.key, digit);
    }

    __device__ __forceinline__ void end() {
        __syncthreads();
        for (u32 bin = thread; bin < 512u; bin += WG) {
            u32 sum = 0u;
#pragma unroll
            for (u32 copy = 0u; copy < COPIES; copy++) sum += counts[bin * COPIES + copy];
            histogram[bin] = sum;
        }
        __syncthreads();
    }

    // The replacement for digits_count() of digits.wgsl. It also calls agrees(key) for each key that matches an edge's prefix.
    template <class Agrees> __device__ __forceinline__ void count_part(const Part &part, u32 digit, const Edges &edges, Agrees agrees) {
        constexpr u32 bytes = BITS / 8u;
        const u32 base = part.base + part.first;
        const char *const first = (const char *)input + (size_t)base * bytes;
        const u32 head = min((u32)(0u - (size_t)first / bytes) % IN_LOAD, part.count), all = (part.count - head) / IN_LOAD;
        const uint4 *const loads = (const uint4 *)(first + head * bytes);
        const Leads leads = begin(part, digit, edges);
        const auto look = [&](const Key &key) {
            if (count(key, leads)) agrees(key);
            if (counts_nan(digit) && key_is_nan(key)) atomicAdd(&counts[NAN_BIN * COPIES + thread % COPIES], 1u);
        };
        // Count the unaligned elements before the first 16-byte load and after the last one, one at a time.
        for (u32 i = thread; i < part.count - all * IN_LOAD; i += WG) look(key_of(element_at(base + (i < head ? i : all * IN_LOAD + i))));
        uint4 next[LOADS];
        const auto ask = [&](u32 first, u32 i) { return loads[min(first + thread + i * WG, all - 1u)]; };
#pragma unroll
        for (u32 i = 0u; i < LOADS && all > 0u; i++) next[i] = ask(0u, i);
        for (u32 begin = 0u; begin < all; begin += LOADS * WG) {
#pragma unroll
            for (u32 i = 0u; i < LOADS; i++) { // its registers are free for the next step's load at once
                const bool is_there = begin + thread + i * WG < all;
#pragma unroll
                for (u32 e = 0u; e < IN_LOAD && is_there; e++) look(key_in(next[i], e));
                if (begin + (LOADS + i) * WG < all) next[i] = ask(begin + LOADS * WG, i);
            }
        }
        end();
        if (COUNT_READS && thread == 0u) reads += part.count;
    }
};
