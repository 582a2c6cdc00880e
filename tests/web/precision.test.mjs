// SPDX-License-Identifier: AGPL-3.0-or-later
// precision.test.mjs - an index rounds only to a dtype that its user chose, reads no mask as ids, and pads queries without neighbors.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { numberOf } from './reference.mjs';

test('64-bit integers are searched as float64', async () => {
    const st = await load({ gpu: false }), base = 2n ** 40n;
    const index = await st.index({ data: BigInt64Array.of(base, base + 1n, base + 5n), shape: [3, 1] });
    assert.deepEqual(index.search(BigUint64Array.of(base + 2n), 2), { values: Float64Array.of(1, 4), indices: Int32Array.of(1, 0) });
    assert.throws(() => index.add(BigInt64Array.of(2n ** 53n + 1n)), { name: 'RangeError', message: /^vectors: 9007199254740993 would be rounded/ });
});

test('plain arrays make a float64 index, and Float32Arrays a float32 one', async () => {
    const st = await load({ gpu: false }), later = await st.index([]);
    later.add([139.767125]);
    assert.deepEqual(later.get(0), Float64Array.of(139.767125));
    assert.deepEqual((await st.index([[35.5, 139.75]])).get(0), Float64Array.of(35.5, 139.75));
    assert.deepEqual((await st.index([Float32Array.of(0.1)])).get(0), Float32Array.of(0.1));
    assert.deepEqual((await st.index([Float32Array.of(1), [0.1]])).get(1), Float64Array.of(0.1));
});

test('a float32 index keeps six decimals for l2, and just rounds for the other metrics', async () => {
    const st = await load({ gpu: false }), index = await st.index([Float32Array.of(1)]);
    for (const vectors of [[[0.5], [139.767125]], Float64Array.of(139.767125), Int32Array.of(2 ** 24 + 1)]) {
        assert.throws(() => index.add(vectors), { name: 'RangeError', message: /Float32Array.*float64/ });
    }
    assert.equal(index.rows, 1);
    index.add([[31.123456789], [100000], [NaN]]);
    for (const metric of ['dot', 'cosine']) {
        const other = await st.index([Float32Array.of(1)], { metric });
        assert.deepEqual(other.get(other.add([139.767125])[0]), Float32Array.of(139.767125));
    }
});

test('a float32 index rounds each plain query unless that moves it too far', async () => {
    const st = await load({ gpu: false }), index = await st.index([0.1, 5e6, 5e6 + 0.5].map((x) => Float32Array.of(x)));
    const { values, indices } = index.search([[0.1], [5e6 + 0.4]], 1);
    assert.deepEqual([[...indices], [...values]], [[0, 2], [0, (5e6 + 0.4 - (5e6 + 0.5)) ** 2]]);
    const directions = await st.index([Float32Array.of(0, 1), Float32Array.of(1, 0)], { metric: 'cosine' });
    assert.deepEqual([...directions.search([1e-60, 0], 1).indices], [1]);
});

for (const dtype of ['f16', 'bf16']) {
    test(`get() of an index in ${dtype} returns its numbers`, async () => {
        const st = await load({ gpu: false }), bits = Uint16Array.from({ length: 65536 }, (_, i) => i);
        const finite = bits.filter((each) => Number.isFinite(numberOf(dtype, each))), cols = finite.length / 4;
        const index = await st.index({ data: finite, dtype, shape: [4, cols] });
        for (let row = 0; row < 4; row++) {
            assert.deepEqual(index.get(row), Float32Array.from(finite.subarray(row * cols, (row + 1) * cols), (each) => numberOf(dtype, each)));
        }
        assert.deepEqual(index.get(index.add(index.get(1).slice())[0]), index.get(1));
    });

    test(`an index in ${dtype} takes a Uint16Array only with its dtype`, async () => {
        const st = await load({ gpu: false }), data = Uint16Array.of(0x3c00), index = await st.index({ data, dtype, shape: [1, 1] });
        for (const bare of [data, [data], { data }]) {
            assert.throws(() => index.add(bare), { name: 'TypeError', message: /^vectors: .*dtype/ });
            assert.throws(() => index.search(bare, 1), { name: 'TypeError', message: /^queries: .*dtype/ });
        }
        assert.equal(index.search({ data, dtype }, 1).values[0], 0);
        assert.deepEqual(index.get(index.add({ data, dtype: 'u16' })[0]), Float32Array.of(0x3c00));
    });
}

test('integers that look like a mask are no ids', async () => {
    const st = await load({ gpu: false }), index = await st.index([[0], [1], [2], [3]], { ids: [0, 1, 2, 3] }), mask = Uint8Array.of(0, 0, 1, 0);
    const calls = [() => index.remove(mask), () => index.filter(mask), () => index.search([0], 1, { search: mask }),
        () => index.search([0], 1, { leaveOut: [0, 5, 0, 0] })];
    for (const call of calls) assert.throws(call, { name: 'RangeError', message: /mask.*new Set/ });
    assert.equal(index.rows, 4);
    for (const search of [[0, 0, 2, 3], [0, 1, 2, 3], [0, 0, 1]]) assert.deepEqual(index.search([0], 4, { search }).ids, [...new Set(search)]);
});

test('a query with NaN is padded to the longest result', async () => {
    const st = await load({ gpu: false }), rows = [[0], [NaN], [2]], named = await st.index(rows, { ids: [...'abc'] });
    const found = named.search([[NaN], [2]], 3);
    assert.deepEqual(found, { values: Float64Array.of(NaN, NaN, 0, 4), indices: Int32Array.of(-1, -1, 2, 0), ids: [null, null, 'c', 'a'] });
    assert.deepEqual(named.search([0], 3, { search: found.ids }).ids, ['a', 'c']);
    assert.deepEqual(named.search([NaN], 3).ids, []);
    assert.deepEqual((await st.index(rows, { ids: [7, 8, 9] })).search([[0], [NaN]], 1).ids, [7, -1]);
});
