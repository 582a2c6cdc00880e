// SPDX-License-Identifier: AGPL-3.0-or-later
// statistics.test.mjs - medians, quantiles and rolling statistics, and the forms of their input. Browsers run this, too.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';

let st;
before(async () => {
    st = await load({ gpu: false });
});

test('medians and quantiles of one row are numbers', () => {
    assert.equal(st.median(Float64Array.of(4, 1, 3, 2)), 2.5);
    assert.equal(st.quantile([4, 1, 3, 2], 0.25), 1.75);
    assert.deepEqual(st.quantile(Uint8Array.of(4, 1, 3, 2), [1, 0.5, 0]), [4, 2.5, 1]);
    assert.deepEqual(st.quantile([1, 2], []), []);
    assert.equal(st.quantile(BigInt64Array.of(2n ** 62n + 1n, 0n), 0.5, { method: 'higher' }), 2n ** 62n + 1n);
    assert.equal(st.median([4, 1, 3, 2], { method: 'lower' }), 2);
    assert.equal(st.median([]), NaN);
});

test('a plain array gives the quantiles of its typed copy, and stays unchanged', () => {
    const x = Array.from({ length: 100_001 }, (_, i) => (i % 97 === 0 ? NaN : Math.sin(i))), typed = Float64Array.from(x), q = [0, 0.123, 0.5, 1];
    assert.deepEqual(st.quantile(x, q, { nan: 'omit' }), st.quantile(typed, q, { nan: 'omit' }));
    assert.deepEqual(x, Array.from(typed));
});

test('NaN, null and undefined propagate, are omitted, or are an error', () => {
    const x = [1, 2, null, 3, NaN, undefined];
    assert.equal(st.median(x), NaN);
    assert.equal(st.median(x, { nan: 'omit' }), 2);
    assert.equal(st.median([NaN], { nan: 'omit' }), NaN);
    assert.throws(() => st.median(x, { nan: 'error' }), { code: 'ST_E_NAN', message: /row 0, column 2/ });
});

test('rows come as shapes, tensors or nested arrays', () => {
    class Tensor {
        constructor(type, data, dims) {
            Object.assign(this, { type, data, dims });
        }
    }
    const data = Float32Array.of(1, 9, 2, 4, 8, 6);
    for (const x of [{ data, shape: [2, 3] }, { data, dims: [2, 3] }, new Tensor('float32', data, [1, 2, 3])]) {
        assert.deepEqual(st.quantile(x, [0.5, 1]), [Float32Array.of(2, 6), Float32Array.of(9, 8)]);
        assert.deepEqual(st.topk(x, 1).indices, Int32Array.of(1, 1));
    }
    for (const x of [[[1, 9, 2], data.subarray(3)], { data: [...data], dims: [2, 3] }]) assert.deepEqual(st.median(x), Float64Array.of(2, 6));
    assert.deepEqual(st.median(new Tensor('float16', Uint16Array.of(0x3c00, 0x4000, 0xbc00, 0xbc00), [2, 2])), Float32Array.of(1.5, -1));
    assert.equal(st.median({ data: Uint16Array.of(0x3f80, 0x4000), dtype: 'bf16' }), 1.5);
    assert.deepEqual(st.median([[], []]), Float64Array.of(NaN, NaN));
    assert.deepEqual(st.topk([3, 1, 4], 1), { values: Float64Array.of(4), indices: Int32Array.of(2) });
});

test('rolling statistics', async () => {
    const x = [7, 2, 5, NaN, 9], times = [0, 1, 2, 9, 10].map((minute) => new Date(60000 * minute));
    assert.deepEqual(await st.rollingMedian(x, 2), Float64Array.of(NaN, 4.5, 3.5, NaN, NaN));
    assert.deepEqual(await st.rollingMedian(Float32Array.from(x), 3, { minCount: 1, center: true }), Float32Array.of(4.5, 5, 3.5, 7, 9));
    assert.deepEqual(await st.rollingMedian(x, Infinity), Float64Array.of(7, 4.5, 5, 5, 6));
    assert.deepEqual(await st.rollingMedian(x, 5 * 60000, { times }), Float64Array.of(7, 4.5, 5, NaN, 9));
    assert.deepEqual(await st.rollingMedian(x, 2, { by: [...'ababa'] }), Float64Array.of(NaN, NaN, 6, NaN, 7));
    assert.deepEqual(await st.rollingQuantile([[1, 2], [4, 3]], [0, 1], 2), [Float64Array.of(NaN, 1, NaN, 3), Float64Array.of(NaN, 2, NaN, 4)]);
    assert.deepEqual(await st.rollingMad([7, 2, 5, 9], 3, { scale: 2 }), Float64Array.of(NaN, NaN, 1, 1.5));
    assert.deepEqual(await st.rollingRank([7, 2, 5, 5], 3), Float64Array.of(NaN, NaN, 2, 2.5));
    assert.deepEqual(await st.rollingMedian([], 3), new Float64Array(0));
});

test('a rolling call reads its input before it fetches the module', async () => {
    const own = await load({ gpu: false }), x = own.array('f32', 3);
    x.data.set([1, 5, 3]);
    const pending = own.rollingMedian(x, 2);
    x.data.fill(0);
    assert.deepEqual(await pending, Float32Array.of(NaN, 3, 4));
    own.close();
    await assert.rejects(own.rollingMedian([1], 1), /the engine is closed/);
});

test('wrong arguments of statistics are named', async () => {
    const x = [1, 2, 3], cycle = [];
    cycle.push(cycle);
    for (const [call, name, message] of [
        [() => st.quantile(x, 50), 'RangeError', 'q: 50 is not from 0 to 1'],
        [() => st.quantile(x), 'TypeError', /^q: expected a number/],
        [() => st.quantile(x, 0.5, { method: 'cubic' }), 'TypeError', /^method: "cubic" is not one of linear, /],
        [() => st.median(x, { nan: 'last' }), 'TypeError', 'nan: "last" is not one of propagate, omit, error'],
        [() => st.median(x, (d) => d.value), 'TypeError', /^options: expected \{ method, nan \}/],
        [() => st.median([1, '2']), 'TypeError', 'x: expected numbers, got "2" at position 1'],
        [() => st.median([1n]), 'TypeError', 'x: expected numbers, got 1n at position 0'],
        [() => st.median([[1], [2, 3]]), 'RangeError', /^x: its rows must all have 1 elements/],
        [() => st.median(cycle), 'TypeError', /^x: expected numbers, got an Array/],
        [() => st.rollingMedian(x, 0), 'RangeError', /^window: 0 is not/],
        [() => st.rollingMedian(x, '5min'), 'TypeError', /^window: expected a number/],
        [() => st.rollingMedian(x, 2, { minCount: -1 }), 'RangeError', 'minCount: -1 is negative'],
        [() => st.rollingMedian(x, 2, { minCount: 3 }), 'RangeError', /^minCount: 3 is more than/],
        [() => st.rollingMedian(x, 2, { times: [1, 2] }), 'RangeError', 'times: has 2 elements, and a row of x has 3'],
        [() => st.rollingMedian(x, 2, { times: [1, 2, 2.5] }), 'TypeError', /^times: expected integers or Dates/],
        [() => st.rollingMedian(x, 2, { times: [3, 2, 1] }), 'RangeError', /times/],
        [() => st.rollingMad(x, 2, { scale: 0 }), 'RangeError', /^scale is 0/],
    ]) await assert.rejects(Promise.resolve().then(call), { name, message });
});
