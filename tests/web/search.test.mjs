// SPDX-License-Identifier: AGPL-3.0-or-later
// search.test.mjs - indexes, beside the sums that nearest.h defines, and beside Python's, where ST_BUILD has its package.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';

const { ST_BUILD: build = '', ST_PYTHON: python = 'python3' } = process.env;

function sumOf(a, b, term) {
    const sums = new Float64Array(8);
    a.forEach((each, col) => (sums[col % 8] += term(each, b[col])));
    return (sums[0] + sums[4] + (sums[2] + sums[6])) + (sums[1] + sums[5] + (sums[3] + sums[7]));
}

const dot = (a, b) => sumOf(a, b, (x, y) => x * y);
const metrics = { l2: (a, b) => sumOf(a, b, (x, y) => (x - y) * (x - y)), dot, cosine: (a, b) => dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b)) || 0 };

test('the bits of the definition, with one thread and with two', async () => {
    let seed = 1;
    const draw = (most) => (seed = (seed * 48271) % 2147483647) % most;
    for (const st of [await load(), await load({ threads: 2 })]) {
        for (let turn = 0; turn < 45; turn++) {
            const metric = Object.keys(metrics)[turn % 3], Type = [Float32Array, Float64Array, Uint8Array, Int16Array, Float32Array][turn % 5];
            const rows = draw(700), cols = 1 + draw(70), count = 1 + draw(30), k = draw(20), keep = turn % 4 ? undefined : (row) => row % 97 < 2;
            const [data, queries] = [Type, Float32Array].map((Each, i) => Each.from({ length: (i ? count : rows) * cols }, () => draw(turn % 2 ? 12 : 999) / 7));
            const index = await st.index({ data, shape: [rows, cols] }, { metric }), rowOf = (all, row) => all.subarray(row * cols, (row + 1) * cols);
            const wanted = Array.from({ length: count }, (_, query) => Array.from({ length: rows }, (__, row) => [metrics[metric](rowOf(queries, query), rowOf(data, row)), row])
                .filter(([, row]) => keep?.(row) ?? true).sort(([a], [b]) => (metric === 'l2' ? a - b : b - a)).slice(0, k)).flat();
            assert.deepEqual(index.search({ data: queries, shape: [count, cols] }, k, { keep }),
                { values: Float64Array.from(wanted, ([value]) => value), indices: Int32Array.from(wanted, ([, row]) => row) }, `turn ${turn}`);
            index.free();
        }
        st.close();
    }
});

test('Hamming distances of packed bits, with one thread and with two', async () => {
    let seed = 2;
    const draw = () => (seed = (seed * 48271) % 2147483647) % 256;
    const differing = (a, b) => a.reduce((sum, byte, col) => sum + ((byte ^ b[col]) & 255).toString(2).replaceAll('0', '').length, 0);
    for (const st of [await load(), await load({ threads: 2 })]) {
        for (const [Type, cols, keep] of [[Uint8Array, 1], [Int8Array, 13], [Uint8Array, 48, (row) => row % 3 === 1], [Uint8Array, 131]]) {
            const [data, queries] = [400, 5].map((rows) => Type.from({ length: rows * cols }, draw));
            const rowOf = (all, row) => all.subarray(row * cols, (row + 1) * cols), index = await st.index({ data, shape: [400, cols] }, { metric: 'hamming' });
            const wanted = Array.from({ length: 5 }, (_, query) => Array.from({ length: 400 }, (__, row) => [differing(rowOf(queries, query), rowOf(data, row)), row])
                .filter(([, row]) => keep?.(row) ?? true).sort(([a], [b]) => a - b).slice(0, 7)).flat();
            assert.deepEqual(index.search({ data: queries, shape: [5, cols] }, 7, { keep }),
                { values: Float64Array.from(wanted, ([value]) => value), indices: Int32Array.from(wanted, ([, row]) => row) }, `${cols} columns`);
            assert.throws(() => index.search(new Float32Array(cols), 1), /metric is hamming, and the queries have dtype f32/);
        }
        st.close();
    }
});

test('mistakes are named', async () => {
    const st = await load(), x = { data: new Float32Array(6), shape: [3, 2] }, index = await st.index(x), other = await st.index(x);
    await assert.rejects(st.index(x.data), /^TypeError: x: expected \{ data, shape/);
    await assert.rejects(st.index(x, { metric: 'euclid' }), /^TypeError: metric: "euclid" is not one of l2, dot, cosine/);
    await assert.rejects(st.index(new Uint8Array(99)), /^TypeError: index: is not an index/);
    assert.throws(() => index.search(x.data, 1), /^RangeError: queries: have 6 columns, and the index has 2/);
    assert.throws(() => index.search(x, -1), /^RangeError: k: /);
    assert.throws(() => index.search(x, 1, { keep: async () => false }), /keep: returned a promise/);
    assert.throws(() => index.search(x, 1, { keep: () => index.free() }), /index: it has been freed/);
    st.close();
    assert.throws(() => other.search(x, 1), /the engine is closed/);
});

test('a file of format version 1', async () => {
    const st = await load(), index = await st.index(readFileSync(new URL('../python/search/version_1.index', import.meta.url)));
    const lastRow = Float32Array.from({ length: 32 }, (_, i) => (15 * 32 + i) ** 2 % 101 - 50);
    assert.equal(index.rows, 16);
    assert.deepEqual(index.search(lastRow, 1).ids, [15]);
});

test('a file of Python, with removals and a save that broke off', { skip: !existsSync(`${build}/python`) && 'ST_BUILD has no Python package' }, async () => {
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-')), st = await load();
    const program = `import json, sys, numpy as np, spiraltorch as st
x, name = np.random.default_rng(1).normal(size=(300, 33)).astype("f4"), str if sys.argv[2] else int
index = st.Index(metric="cosine")
index.add(x[:200], ids=[name(i + 5) for i in range(200)])
index.save(sys.argv[1])
index.remove([name(7), name(8)])
index.add(x[200:], ids=[name(8), *(name(i + 900) for i in range(99))])
index.save()
values, ids = index.search(np.arange(33, dtype="f4"), 298)
print(json.dumps({"values": values.tolist(), "ids": np.asarray(ids).tolist()}))`;
    try {
        for (const named of ['', 'named']) {
            const file = path.join(folder, `${named}.index`), query = Float32Array.from({ length: 33 }, (_, i) => i);
            const wanted = JSON.parse(execFileSync(python, ['-c', program, file, named], { env: { ...process.env, PYTHONPATH: `${build}/python` } }));
            const bytes = readFileSync(file), { values, ids } = (await st.index(bytes)).search(query, 1000);
            assert.deepEqual({ values: Array.from(values), ids }, wanted);
            assert.equal((await st.index(new Uint8Array(bytes).slice(0, -200).buffer)).rows, 200);
            await assert.rejects(st.index(bytes, { metric: 'l2' }), /saved with cosine/);
            bytes[500] ^= 1;
            await assert.rejects(st.index(bytes), /is truncated or damaged after byte 64/);
        }
    } finally {
        rmSync(folder, { recursive: true });
    }
});

test('a Hamming index of Python, with negative and 64-bit ids', { skip: !existsSync(`${build}/python`) && 'ST_BUILD has no Python package' }, async () => {
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-')), file = path.join(folder, 'bits.index'), st = await load();
    const program = `import sys, spiraltorch as st
index = st.Index([[2**bits - 1, 0] for bits in range(6)], [-2, -2**63, -9, 2**63 - 1, 1 - 2**53, -2**53 - 1], "hamming")
index.save(sys.argv[1])
index.add([255, 255], -9, replace=True)
index.save()`;
    try {
        execFileSync(python, ['-c', program, file], { env: { ...process.env, PYTHONPATH: `${build}/python` } });
        const index = await st.index(readFileSync(file)), { values, ids } = index.search(new Uint8Array(2), 10);
        assert.equal(index.metric, 'hamming');
        assert.deepEqual(Array.from(values), [0, 1, 3, 4, 5, 16]);
        assert.deepEqual(ids, [-2, -(2n ** 63n), 2n ** 63n - 1n, 1 - 2 ** 53, -(2n ** 53n) - 1n, -9]);
    } finally {
        rmSync(folder, { recursive: true });
    }
});
