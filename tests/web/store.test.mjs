// SPDX-License-Identifier: AGPL-3.0-or-later
// store.test.mjs - an index that changes: ids, filters, bytes and memory. Browsers run this, too.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';

let st;
before(async () => {
    st = await load({ gpu: false });
});

test('a matrix gets ids once it changes', async () => {
    const index = await st.index([[0], [5], [9]]);
    assert.deepEqual([index.ids, index.search([6], 1)], [undefined, { values: Float64Array.of(1), indices: Int32Array.of(1) }]);
    assert.equal(index.remove([0, 77]), 1);
    assert.deepEqual(index.add([[6], [7]]), [3, 4]);
    assert.deepEqual([index.rows, index.ids], [4, [1, 2, 3, 4]]);
    assert.deepEqual(index.search([6], 2), { values: Float64Array.of(0, 1), indices: Int32Array.of(2, 0), ids: [3, 1] });
    assert.deepEqual([index.get(4), index.has(0), index.has('4')], [Float64Array.of(7), false, false]);
});

test('an empty index takes its shape from the first vectors', async () => {
    const index = await st.index(await (await st.index([], { metric: 'dot' })).toBytes()), filter = index.filter('b');
    assert.deepEqual([index.rows, index.cols, index.metric, index.ids, index.search([1, 2], 3).ids, index.add([])], [0, 0, 'dot', [], [], []]);
    assert.deepEqual(index.add({ data: Int8Array.of(1, 2, 3, 4), dims: [2, 2] }, { ids: ['', 'b'] }), ['', 'b']);
    assert.deepEqual([index.cols, index.get(''), index.search([1, 0], 3, { leaveOut: filter }).ids], [2, Int8Array.of(1, 2), ['']]);
    assert.equal((await st.index({ data: new Float32Array(0), shape: [0, 7] })).cols, 7);
});

test('random changes and filters agree with a Map', async () => {
    let seed = 5;
    const draw = (limit) => (seed = (seed * 48271) % 2147483647) % limit;
    for (const idOf of [(number) => 7 * number - 200, (number) => `№${number}`]) {
        const model = new Map(), some = (count) => new Set(Array.from({ length: count }, () => idOf(draw(90)))), vector = () => [draw(9), draw(9)];
        const listed = some(50);
        let index = await st.index([]), filter = index.filter(listed);
        for (let turn = 0; turn < 300; turn++) {
            const ids = [...some(draw(6))], vectors = ids.map(vector);
            if (draw(3) === 0) {
                assert.equal(index.remove(ids), ids.filter((id) => model.delete(id)).length);
            } else {
                assert.deepEqual(index.add(vectors, { ids, replace: true }), ids);
                ids.forEach((id, i) => model.set((model.delete(id), id), vectors[i]));
            }
            if (turn % 50 === 49) filter = (index = await st.index(index.toBytes())).filter(listed);
            const search = [undefined, filter, some(40), []][draw(4)], leaveOut = draw(2) ? some(20) : undefined, keep = draw(2) ? (row) => row % 3 : undefined;
            const queries = [vector(), vector()], k = draw(30), all = [...model];
            const wanted = queries.flatMap(([x, y]) => all.map(([id, [a, b]], row) => ({ id, row, value: (a - x) ** 2 + (b - y) ** 2 }))
                .filter(({ id, row }) => (!search || new Set(search === filter ? listed : search).has(id)) && !leaveOut?.has(id) && (keep?.(row) ?? true))
                .sort((a, b) => a.value - b.value).slice(0, k));
            assert.deepEqual(index.search(queries, k, { search, leaveOut, keep }), { values: Float64Array.from(wanted, ({ value }) => value),
                indices: Int32Array.from(wanted, ({ row }) => row), ids: wanted.map(({ id }) => id) }, `turn ${turn}`);
            assert.deepEqual(index.ids, [...model.keys()]);
        }
    }
});

test('the bytes have nothing of a removed vector', async () => {
    const secret = new Float32Array(32).fill(Math.PI), index = await st.index([secret], { ids: 'secret' });
    index.add(Array.from({ length: 9 }, (_, row) => secret.map((x, col) => x + (row + col) % 2 + 0.5)), { ids: [...'abcdefghi'] });
    const contains = (part) => String.fromCharCode(...index.toBytes()).includes(part), value = String.fromCharCode(...new Uint8Array(secret.buffer, 0, 8));
    assert.deepEqual([contains('secret'), contains(value)], [true, true]);
    index.remove('secret');
    assert.deepEqual([contains('secret'), contains(value)], [false, false]);
});

test('wrong arguments of an index are named, and change nothing', async () => {
    const index = await st.index([Float32Array.of(1, 2)], { ids: 5 }), other = await st.index([[1, 2]]), freed = index.filter(5);
    freed.free();
    for (const [call, name, message] of [
        [() => index.add([[3, 4], [5, 6]], { ids: [6, 5] }), 'RangeError', /^ids\[1\]: 5 is in the index/],
        [() => index.add([3, 4], { ids: [6, 7] }), 'RangeError', 'ids: has 2 elements, and there are 1 vectors'],
        [() => index.add([3, 4], { ids: -1 }), 'RangeError', /^ids\[0\] is -1/],
        [() => index.add([3, 4], { ids: 2 ** 53 }), 'TypeError', /^ids: expected only integers/],
        [() => index.add([3, 4], { ids: 'a\0b' }), 'TypeError', /^ids: expected only strings, without NUL/],
        [() => index.add([3, 4], { ids: 'a' }), 'RangeError', /the index has numbers as ids/],
        [() => index.add([3, 4, 5]), 'RangeError', /^vectors: have 3 columns, and the index has 2/],
        [() => index.add([3, 1e300]), 'RangeError', /^vectors/],
        [() => index.remove(['5']), 'TypeError', 'ids: the ids of this index are integers'],
        [() => index.remove(), 'TypeError', /^ids: expected .* got undefined/],
        [() => index.has([5]), 'TypeError', /^id: expected one/],
        [() => index.search([1, 2], 1, { search: freed }), 'TypeError', /^search: the filter has been freed/],
        [() => index.search([1, 2], 1, { leaveOut: other.filter(0) }), 'TypeError', /^leaveOut: .* another index/],
        [() => other.search([1, 2], 1, { keep: () => other.add([1, 1]) }), 'Error', 'keep: it changed the index'],
        [() => st.index([[0.5]], { metric: 'hamming' }), 'RangeError', 'x: 0.5 does not fit u8'],
        [() => st.index(index.toBytes(), { ids: [1] }), 'TypeError', /^ids: a saved index has its own/],
        [() => st.index(), 'TypeError', /^x: expected \{ data, shape/],
    ]) await assert.rejects(Promise.resolve().then(call), { name, message });
    assert.deepEqual(index.ids, [5]);
});

test('indexes, filters and failed loads give their memory back', async () => {
    const own = await load({ table: [], gpu: false }), size = () => own.array('u8', 1).data.buffer.byteLength; // this module has the index
    const x = own.array('f32', [300, 64]), ids = Array.from({ length: 300 }, (_, i) => `id ${i}`);
    const calls = async () => {
        for (let i = 0; i < 100; i++) {
            const index = await own.index(x, { ids }), bytes = index.toBytes();
            index.filter(ids);
            index.remove(ids[i]);
            assert.deepEqual(index.search(x.data.subarray(0, 64), 1, { search: ids.slice(200), keep: () => true }).ids, ['id 200']);
            (await own.index(bytes)).free();
            await assert.rejects(own.index(bytes.subarray(0, -99)), { code: 'ST_E_FORMAT' });
            index.free();
        }
    };
    await calls();
    const before = size();
    await calls();
    assert.equal(size(), before);
});
