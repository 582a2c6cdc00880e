// SPDX-License-Identifier: AGPL-3.0-or-later
// random.test.mjs - random selections and bands in every build, against sorting whole rows. ST_TEST_CONFIGS says how many, ST_TEST_SEED from where.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { dtypes } from '../../build/web/package/arrays.js';
import { band, elements, isSame, numberOf, ordinaryElements, randomFrom, select } from './reference.mjs';

const configs = Number(process.env.ST_TEST_CONFIGS ?? 2000), first = Number(process.env.ST_TEST_SEED ?? Date.now() % 1e9);

function draw(random) {
    const dtype = random.pick(Object.keys(dtypes)), cols = random.pick([1, 2, 7, 33, 128, 700, 3000]), rows = 1 + random.below(cols > 1000 && dtype !== 'f32' ? 2 : 6);
    const a = random.below(cols + 1), b = random.below(cols + 1);
    return { kind: random.pick(['topk', 'midk', 'bottomk', 'window']), dtype, rows, cols, data: elements(random, dtype, rows * cols),
        k: random.below(2) ? a : Math.min(a, 5), lo: Math.min(a, b), hi: Math.max(a, b), descending: random.below(2) === 1,
        sorted: random.below(4) > 0, nan: random.pick(['greatest', 'least', 'last']), indices: random.pick([Int32Array, BigInt64Array]) };
}

/** One row of ordinary numbers, of any length up to 4,096. Plain arrays become doubles, so those are the most frequent. */
function drawOrdinary(random) {
    const dtype = random.pick(['f64', 'f64', 'f32', random.pick(Object.keys(dtypes))]), cols = Math.ceil(2 ** (random.below(1201) / 100));
    const k = random.pick([1, 1 + random.below(cols)]), lo = random.below(cols - k + 1);
    return { kind: random.pick(['topk', 'midk', 'bottomk', 'window']), dtype, rows: 1, cols, data: ordinaryElements(random, dtype, cols),
        k, lo, hi: lo + k, descending: random.below(2) === 1, sorted: random.below(2) === 1, nan: 'greatest', indices: Int32Array };
}

function check(st, seed, drawFrom) {
    const drawn = drawFrom(randomFrom(seed)), { kind, dtype, data, rows, cols, k, lo, hi, descending, sorted, nan, indices } = drawn;
    const x = { data, dtype, shape: [rows, cols] }, options = { sorted, nan, indices };
    const got = kind === 'window' ? st.window(x, lo, hi, { ...options, descending }) : st[kind](x, k, options), want = select(drawn);
    const words = `seed ${seed}: ${kind} of ${rows} x ${cols} ${dtype}, k ${k}, window ${lo} to ${hi}, nan ${nan}, sorted ${sorted}`;
    assert.ok(isSame(got.indices, indices === BigInt64Array ? BigInt64Array.from(want.indices, BigInt) : Int32Array.from(want.indices)), words);
    assert.ok(isSame(got.values, want.values), words);
}

function checkBand(st, seed) {
    const random = randomFrom(seed), dtype = random.pick(Object.keys(dtypes)), rows = 1 + random.below(4), cols = random.below(400);
    const data = elements(random, dtype, rows * cols);
    const ends = [0, 1].map(() => numberOf(dtype, data[random.below(data.length || 1)] ?? 0)).map((x) => (x !== x ? 0 : x));
    const [lower, upper] = ends[0] <= ends[1] || random.below(5) === 0 ? ends : ends.reverse();
    const got = st.compact({ data, dtype, shape: [rows, cols] }, lower, upper), want = band({ dtype, data, rows, cols, lower, upper });
    const words = `seed ${seed}: band ${lower} to ${upper} of ${rows} x ${cols} ${dtype}`;
    assert.deepEqual(Array.from(got.counts), want.counts, words);
    assert.deepEqual(Array.from(got.indices), want.indices, words);
    assert.ok(isSame(got.values, want.values), words);
}

const MODULES = 'spiraltorch,spiraltorch-plain,spiraltorch-threads,spiraltorch-threads-extra,spiraltorch-all';

for (const name of (process.env.ST_TEST_MODULES ?? MODULES).split(',')) {
    test(`${name}.wasm gives what sorting gives`, async () => {
        console.log(`ST_TEST_SEED=${first}`);
        const st = await load({ wasm: new URL(`../../build/web/package/${name}.wasm`, import.meta.url), threads: 2 }); // of spiraltorch-threads
        for (let seed = first; seed < first + configs; seed++) check(st, seed, draw);
        for (let seed = first; seed < first + 2 * configs; seed++) check(st, seed, drawOrdinary);
        for (let seed = first; seed < first + configs / 4; seed++) checkBand(st, seed);
        st.close();
    });
}

test('equal doubles keep their order in a window at the far end', async () => {
    const st = await load(); // size_t has 32 bits here, and the indices of 64-bit elements count down
    assert.deepEqual(Array.from(st.window({ data: new Float64Array(14), shape: [2, 7] }, 5, 7).indices), [5, 6, 5, 6]);
    st.close();
});

test('one rank of 200 doubles is the one that sorting gives', async () => {
    const st = await load(), random = randomFrom(1);
    for (let row = 0; row < 300; row++) {
        const x = Array.from({ length: 200 }, () => random.bits() / 2 ** 32);
        assert.equal(st.midk(x, 1).values[0], Float64Array.from(x).sort()[99], `row ${row}`);
    }
    st.close();
});
