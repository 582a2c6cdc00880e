// SPDX-License-Identifier: AGPL-3.0-or-later
// search.test.mjs - indexes, beside the sums that nearest.h defines, and beside Python's, where ST_BUILD has its package.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { evaluate, needsPython, temporaryFile } from './python.mjs';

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

test('a file of Python, with removals and a save that broke off', needsPython, async (context) => {
    const st = await load(), query = Float32Array.from({ length: 33 }, (_, i) => i);
    for (const named of [false, true]) {
        const file = temporaryFile(context, 'parts.index'), wanted = evaluate(`
x, name = np.random.default_rng(1).normal(size=(300, 33)).astype("f4"), str if given["named"] else int
index = st.Index(metric="cosine")
index.add(x[:200], ids=[name(i + 5) for i in range(200)])
index.save(given["file"])
index.remove([name(7), name(8)])
index.add(x[200:], ids=[name(8), *(name(i + 900) for i in range(99))])
index.save()
result = index.search(np.arange(33, dtype="f4"), 298)._asdict()`, { file, named });
        const bytes = readFileSync(file), index = await st.index(bytes), { values, ids, indices } = index.search(query, 1000);
        assert.deepEqual({ values: Array.from(values), ids }, wanted);
        index.free();
        assert.deepEqual(Array.from(indices, (row) => index.ids[row]), ids);
        assert.equal((await st.index(new Uint8Array(bytes).slice(0, -200).buffer)).rows, 200);
        await assert.rejects(st.index(bytes, { metric: 'l2' }), /saved with cosine/);
        bytes[500] ^= 1;
        await assert.rejects(st.index(bytes), /^TypeError: index: is damaged between bytes 64 and/);
    }
});

test('a Hamming index of Python, with negative and 64-bit ids', needsPython, async (context) => {
    const file = temporaryFile(context, 'bits.index'), st = await load();
    evaluate(`index = st.Index([[2**bits - 1, 0] for bits in range(6)], [-2, -2**63, -9, 2**63 - 1, 1 - 2**53, -2**53 - 1], "hamming")
index.save(given)
index.add([255, 255], -9, replace=True)
result = index.save()`, file);
    const index = await st.index(readFileSync(file)), { values, ids } = index.search([0, 0], 10);
    assert.equal(index.metric, 'hamming');
    assert.deepEqual(Array.from(values), [0, 1, 3, 4, 5, 16]);
    assert.deepEqual(ids, [-2, -(2n ** 63n), 2n ** 63n - 1n, 1 - 2 ** 53, -(2n ** 53n) - 1n, -9]);
    assert.deepEqual(index.get(2n ** 63n - 1n), Uint8Array.of(7, 0));
});

test("files go both ways, and the first pass gives Python's bits", needsPython, async (context) => {
    const cols = 100, queries = { data: Float32Array.from({ length: 7 * cols }, (_, i) => Math.sin(i * i)), shape: [7, cols] };
    const engines = [await load(), await load({ threads: 2 })], search = 'index.search(np.array(given["queries"], "f4").reshape(7, -1), 3)';
    const searched = (index) => {
        const { values, ids } = index.search(queries, 3);
        return [Array.from(values), ids];
    };
    for (const [turn, metric] of ['l2', 'dot', 'cosine'].entries()) {
        const given = { file: temporaryFile(context, 'steps.index'), metric, queries: Array.from(queries.data) };
        const wanted = evaluate(`x = np.random.default_rng(2).normal(size=(16000, 100)).astype("f4")
index = st.Index(x[:13000], [f"é{i}" for i in range(13000)], given["metric"])
index.save(given["file"])
for first in range(13000, 16000, 100):
    index.add(x[first:first + 100], [f"é{i}" for i in range(first, first + 100)])
    index.remove(f"é{first - 4321}")
    index.save()
result = [each.ravel() for each in ${search}]`, given);
        const st = engines[turn % 2], bytes = readFileSync(given.file), index = await st.index(bytes);
        assert.deepEqual(searched(index), wanted);
        assert.deepEqual(searched(await st.index(bytes, { firstPass: false })), wanted);
        assert.deepEqual(index.search(queries.data.subarray(0, cols), 3).ids, wanted[1].slice(0, 3));
        if (turn > 0) index.remove(wanted[1][0]);
        index.add(queries.data.subarray(cols, 2 * cols), { ids: '🦊' });
        writeFileSync(given.file, index.toBytes());
        assert.deepEqual(evaluate(`index = st.Index.load(given["file"], check=True)
result = [each.ravel() for each in ${search}], index.ids()
index.add(np.ones(100), "last")
index.save()`, given), [searched(index), index.ids]);
        assert.equal((await st.index(readFileSync(given.file))).ids.at(-1), 'last');
    }
    engines[1].close();
});

test('JavaScript and Python write the same bytes', needsPython, async (context) => {
    const st = await load(), file = temporaryFile(context, 'same.index'), data = Float32Array.from({ length: 600 * 40 }, (_, i) => (i * i) % 1009 / 7);
    evaluate('result = st.Index((np.arange(24000) ** 2 % 1009 / 7).astype("f4").reshape(600, 40), metric="cosine").save(given)', file);
    assert.ok(readFileSync(file).equals((await st.index({ data, shape: [600, 40] }, { metric: 'cosine' })).toBytes()));
});

test('narrow vectors give the results of their float32 values', async () => {
    let seed = 4;
    const st = await load(), draw = (limit) => (seed = (seed * 48271) % 2147483647) % limit;
    const half = (bits) => (bits >> 15 ? -1 : 1) * ((bits & 0x7fff) === 0x7c00 ? Infinity : (bits & 0x7c00 ? 1024 + (bits & 1023) : 2 * (bits & 1023)) * 2 ** ((bits >> 10 & 31) - 25));
    const kinds = [['i8', Int8Array, () => draw(256), Number], ['u8', Uint8Array, () => draw(256), Number],
        ['f16', Uint16Array, () => (draw(5000) ? draw(0x4400) : 0x7c00) | draw(2) << 15, half],
        ['bf16', Uint16Array, () => 0x3e00 + draw(0x300) | draw(2) << 15, (bits) => new Float32Array(Uint32Array.of(bits << 16).buffer)[0]]];
    for (const [dtype, Type, next, widen] of kinds) for (const cols of [8, 37, 64]) for (const metric of Object.keys(metrics)) {
        const data = Type.from({ length: 500 * cols }, next), shape = [500, cols];
        const narrow = await st.index({ data, shape, dtype }, { metric }), wide = await st.index({ data: Float32Array.from(data, widen), shape }, { metric, firstPass: false });
        for (const count of [1, 2, 3]) for (const divisor of [1, 7]) {
            const queries = { data: Float32Array.from({ length: count * cols }, () => (draw(255) - 127) / divisor), shape: [count, cols] };
            assert.deepEqual(narrow.search(queries, 5), wide.search(queries, 5), `${dtype}, ${cols} columns, ${metric}`);
        }
    }
});

test('a Map or an object is no filter and no list of ids', async () => {
    const vectors = [[1, 0], [0, 1]], st = await load(), index = await st.index(vectors, { ids: ['secret', 'memo'] });
    for (const flags of [new Map([['secret', false]]), new Map(), { secret: false }]) {
        const calls = [() => index.search([1, 0], 1, { search: flags }), () => index.search([1, 0], 1, { leaveOut: flags }),
            () => index.filter(flags), () => index.remove(flags), () => index.add([[1, 1]], { ids: flags })];
        for (const call of calls) assert.throws(call, { name: 'TypeError', message: /is a Map or an object/ });
        await assert.rejects(st.index(vectors, { ids: flags }), /is a Map or an object/);
    }
    assert.deepEqual(index.search([1, 0], 1, { search: new Map([['memo', true]]).keys() }).ids, ['memo']);
});
