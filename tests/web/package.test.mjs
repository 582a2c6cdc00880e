// SPDX-License-Identifier: AGPL-3.0-or-later
// package.test.mjs - the package as programs meet it: every call, what it refuses and in which words, memory. Browsers run this, too.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';

let st;
before(async () => {
    st = await load();
});

test('selections of a typed array', () => {
    const x = new Float32Array([3, 1, 4, 1, 5]);
    assert.deepEqual(st.topk(x, 2), { values: new Float32Array([5, 4]), indices: new Int32Array([4, 2]) });
    assert.deepEqual(st.bottomk(x, 2), { values: new Float32Array([1, 1]), indices: new Int32Array([1, 3]) });
    assert.deepEqual(st.midk(x, 1), { values: new Float32Array([3]), indices: new Int32Array([0]) });
    assert.deepEqual(st.window(x, 3, Infinity), st.window(x, 3, x.length));
    assert.equal(st.window(x, 50, 99).indices.length, 0);
    assert.deepEqual(st.window(x, 1, 3), { values: new Float32Array([1, 3]), indices: new Int32Array([3, 0]) });
    assert.deepEqual(st.window(x, 1, 3, { descending: true, indices: BigInt64Array }), { values: new Float32Array([4, 3]), indices: new BigInt64Array([2n, 0n]) });
});

test('long inputs, which go into the module in pieces, give what they give where they lie in it', () => {
    const cols = 300000, x = Float32Array.from({ length: 2 * cols }, (_, i) => (i * 7919) % 100003), own = st.array('f32', [2, cols]);
    own.data.set(x);
    const rows = { data: x, shape: [2, cols] }, many = { data: x, shape: [1200, 500] };
    for (const call of [(y) => st.topk(y, 60), (y) => st.bottomk(y, 3, { indices: BigInt64Array }), (y) => st.midk(y, 1),
        (y) => st.window(y, cols - 20, cols - 5, { descending: true, sorted: false })]) assert.deepEqual(call(rows), call(own));
    assert.deepEqual(st.topk(many, 9), st.topk({ data: own.data, shape: [1200, 500] }, 9));
    x[cols + 5] = NaN;
    assert.throws(() => st.topk(rows, 1, { nan: 'error' }), { code: 'ST_E_NAN', message: /row 1, column 5/ });
    own.free();
});

test('rows of other types', () => {
    const half = { data: new Uint16Array([0x3c00, 0xbc00, 0x4000, 0x7e00]), shape: [2, 2], dtype: 'f16' };
    assert.deepEqual(st.topk(half, 1), { values: new Uint16Array([0x3c00, 0x7e00]), indices: new Int32Array([0, 1]) });
    assert.deepEqual(st.topk(half, 1, { nan: 'least' }).values, new Uint16Array([0x3c00, 0x4000]));
    assert.deepEqual(st.topk(new BigInt64Array([1n, 2n ** 62n]), 1).values, new BigInt64Array([2n ** 62n]));
    assert.ok(st.topk(new Uint8ClampedArray([7, 9]), 1).values instanceof Uint8ClampedArray);
    assert.deepEqual(st.topk(new (class Bytes extends Uint8Array {})([7, 9]), 1), { values: new Uint8Array([9]), indices: new Int32Array([1]) });
    assert.deepEqual(st.topk(new Float32Array(0), 0), { values: new Float32Array(0), indices: new Int32Array(0) });
});

test('a band, also one that needs more room than is laid out at first', () => {
    const x = Float32Array.from({ length: 200000 }, (_, i) => i % 2);
    const { counts, values, indices } = st.compact({ data: x, shape: [2, 100000] }, 0.5, Infinity);
    assert.deepEqual(Array.from(counts), [50000, 50000]);
    assert.equal(indices[49999], 99999);
    assert.ok(values.every((value) => value === 1));
    assert.deepEqual(Array.from(st.compact(new Uint8Array([0, 1, 2, 255]), 0.5, 1e9).values), [1, 2, 255]);
    assert.equal(st.compact(new Uint8Array([0, 255]), 300, 400).values.length, 0);
});

test('a stream gives what one call gives', () => {
    const x = Float32Array.from({ length: 10000 }, (_, i) => (i * 7919) % 1009);
    const stream = st.stream({ dtype: 'f32', lo: 10, hi: 100, descending: true });
    for (let at = 0; at < x.length; at += 999) stream.push(x.subarray(at, at + 999));
    assert.equal(stream.pushed, 10000);
    assert.deepEqual(stream.finish(), st.window(x, 10, 100, { descending: true }));
    assert.throws(() => stream.push(x), /stream: it is finished/);
    assert.throws(() => st.stream({ hi: 5 }).push(new Int32Array(3)), { name: 'TypeError', message: 'chunk: the stream takes f32, and this is i32' });
    assert.throws(() => st.stream({ lo: 5, hi: 3 }), { name: 'RangeError', message: /lo/ });
});

test('an array in the memory of the engine stays right when that grows', () => {
    const a = st.array('f32', [2, 1000]);
    a.data.set([5, 9], 500);
    st.midk(new Float32Array(3e6), 1); // more memory than there was
    const before = a.data;
    assert.deepEqual(st.topk(a, 1), { values: new Float32Array([9, 0]), indices: new Int32Array([501, 0]) });
    assert.deepEqual(Array.from(st.topk(a.data, 1).indices), [501]);
    st.midk(new Float32Array(3e7), 1);
    assert.throws(() => st.topk(before, 1), { name: 'TypeError', message: /^x: its memory is detached/ });
    a.free();
    assert.throws(() => a.data, /freed/);
});

test('wrong arguments are named, and the next call works', () => {
    const x = new Float32Array([2, NaN, 1]), gone = new Float32Array(4);
    structuredClone(gone.buffer, { transfer: [gone.buffer] });
    for (const [call, name, message] of [
        [() => st.topk(new Set([1, 2]), 1), 'TypeError', 'x: expected an array, or { data, shape, dtype } with one, got a Set'],
        [() => st.topk(undefined, 1), 'TypeError', /^x: .* got undefined/],
        [() => st.topk(x, 4), 'RangeError', /^k is 4/],
        [() => st.topk(x, -1), 'RangeError', /^k is -1/],
        [() => st.topk(x, 1.5), 'RangeError', 'k: 1.5 is not an integer'],
        [() => st.topk(x, '1'), 'TypeError', 'k: expected a number, got "1"'],
        [() => st.topk(x, 2 ** 40), 'RangeError', /^k: .* out of the 32-bit range/],
        [() => st.window(x, 2, 1), 'RangeError', /lo/],
        [() => st.topk({ data: x, shape: [2, 2] }, 1), 'RangeError', 'x.shape: 2 x 2 is 4 elements, and the array has 3'],
        [() => st.topk({ data: x, dtype: 'f8' }, 1), 'TypeError', /^x.dtype: "f8" is not one of f32, /],
        [() => st.topk({ data: x, dtype: 'f16' }, 1), 'TypeError', 'x.dtype: f16 must be stored in a Uint16Array, not in a Float32Array'],
        [() => st.topk(x, 1, { nan: 'first' }), 'TypeError', /^nan: "first" is not one of greatest, /],
        [() => st.topk(x, 1, { nan: 'error' }), 'RangeError', /row 0, column 1 is NaN/],
        [() => st.topk(x, 1, { indices: Float32Array }), 'TypeError', 'indices: expected Int32Array or BigInt64Array, got Float32Array'],
        [() => st.topk(x, 1, { largest: false }), 'TypeError', 'options: "largest" is not one of sorted, nan, indices'],
        [() => st.bottomk(x, 1, { descending: true }), 'TypeError', 'options: "descending" is not one of sorted, nan, indices'],
        [() => st.window(x, 0, 1, { Descending: true }), 'TypeError', 'options: "Descending" is not one of sorted, nan, indices, descending'],
        [() => st.topk(x, 1, false), 'TypeError', 'options: expected { sorted, nan, indices }, got false'],
        [() => st.midk(x, 1, null), 'TypeError', 'options: expected { sorted, nan, indices }, got null'],
        [() => st.topk(x, 1, { sorted: 'no' }), 'TypeError', 'sorted: expected true or false, got "no"'],
        [() => st.compact(x, 0, 1, { sorted: false }), 'TypeError', 'options: "sorted" is not one of indices'],
        [() => st.stream({ k: 1 }), 'TypeError', /^options: "k" is not one of dtype, lo, hi, /],
        [() => st.topk({ data: x, size: [3, 1] }, 1), 'TypeError', 'x: "size" is not one of data, shape, dims, dtype'],
        [() => st.topk(gone, 1), 'TypeError', /^x: its memory is detached/],
        [() => st.compact(x, NaN, 1), 'RangeError', /^lower: is NaN/],
        [() => st.array('f32', -1), 'RangeError', /negative/],
        [() => st.array('f32', 2 ** 30), 'RangeError', /^no memory for 4294967296 bytes/],
    ]) {
        assert.throws(call, { name, message });
        assert.deepEqual(Array.from(st.topk(x, 1, { nan: 'least' }).values), [2]);
    }
});

test('load() names an option that it does not have', async () => {
    for (const [options, message] of [[{ thread: 2 }, 'options: "thread" is not one of threads, wasm, gpu, table'], [null, /^options: .* got null$/],
        [{ gpu: { adapter: 1 } }, 'gpu: "adapter" is not one of device, wasm, rules'], [{ gpu: null }, 'gpu: expected { device, wasm, rules }, got null']]) {
        await assert.rejects(load(options), { name: 'TypeError', message });
    }
    await load({ threads: undefined, gpu: false, more: undefined }); // as if they were not there
});

test('memory stays as it is over thousands of calls, refused ones among them', async () => {
    const own = await load(), x = Float32Array.from({ length: 50000 }, (_, i) => -i);
    const calls = () => {
        for (let i = 0; i < 2000; i++) {
            own.topk(x, 1 + (i % 900));
            assert.throws(() => own.topk(x, 60000));
            own.stream({ hi: 10 }).push(x.subarray(0, 100)).finish();
            own.array('f32', 1000).free();
        }
    };
    const size = () => own.array('u8', 1).data.buffer.byteLength;
    calls();
    const before = size();
    calls();
    assert.equal(size(), before);
});
