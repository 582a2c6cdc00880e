// SPDX-License-Identifier: AGPL-3.0-or-later
// fft.test.mjs - Fourier transforms beside the sums that define them, there and back, along any axes; and what is refused.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { randomFrom } from './reference.mjs';

let st;
before(async () => {
    st = await load();
});

const random = randomFrom(Number(process.env.ST_TEST_SEED ?? 1));
const noise = (Type, length) => Type.from({ length }, () => random.bits() / 2 ** 31 - 1);

/** The transform of complex pairs by its definition. */
function transformed(x, sign = -1) {
    const n = x.length / 2, sums = new Float64Array(2 * n);
    for (let k = 0; k < n; k++) {
        for (let i = 0; i < n; i++) {
            const angle = (sign * 2 * Math.PI * ((k * i) % n)) / n, c = Math.cos(angle), s = Math.sin(angle);
            sums[2 * k] += x[2 * i] * c - x[2 * i + 1] * s;
            sums[2 * k + 1] += x[2 * i] * s + x[2 * i + 1] * c;
        }
    }
    return sums;
}

/** How far two arrays are apart, of the size of the second. */
function error(got, want) {
    assert.equal(got.length, want.length);
    const size = (numbers) => Math.sqrt(numbers.reduce((sum, number) => sum + number * number, 0));
    return size(Float64Array.from(want, (number, i) => number - got[i])) / (size(want) || 1);
}

test('transforms of many lengths are their sums', async () => {
    for (const n of [1, 2, 3, 7, 8, 22, 61, 64, 67, 130, 256, 1001]) {
        for (const [Type, bound] of [[Float32Array, 1e-6], [Float64Array, 1e-14]]) {
            const x = noise(Type, 2 * n), want = transformed(x), { data, shape } = await st.fft(x);
            assert.deepEqual(shape, [n]);
            assert.ok(data instanceof Type && error(data, want) < bound, `${Type.name} of ${n}: ${error(data, want)}`);
            assert.ok(error((await st.fft(data, { inverse: true })).data, x) < bound);
            const real = x.subarray(0, n), half = await st.rfft(real), pairs = Type.from({ length: 2 * n }, (_, i) => (i % 2 ? 0 : real[i / 2]));
            assert.deepEqual(half.shape, [Math.floor(n / 2) + 1]);
            assert.ok(error(half.data, transformed(pairs).subarray(0, half.data.length)) < bound, `${Type.name} of ${n} real numbers`);
            assert.ok(error((await st.irfft(half, { length: n })).data, real) < bound);
        }
    }
});

test('axes and norms', async () => {
    const x = noise(Float64Array, 2 * 12), rows = { data: x, shape: [3, 4] }, lines = [0, 1, 2].flatMap((row) => Array.from(transformed(x.subarray(8 * row, 8 * row + 8))));
    assert.ok(error((await st.fft(rows)).data, Float64Array.from(lines)) < 1e-14);
    const both = await st.fft(rows, { axes: [0, 1] }), after = await st.fft(await st.fft(rows), { axes: 0 });
    assert.ok(error(both.data, after.data) < 1e-14);
    const ortho = await st.fft(x, { norm: 'ortho' }), forward = await st.fft(x, { norm: 'forward' }), plain = await st.fft(x);
    assert.ok(error(ortho.data.map((number) => number * Math.sqrt(12)), plain.data) < 1e-14);
    assert.ok(error(forward.data.map((number) => number * 12), plain.data) < 1e-14);
    const cube = { data: noise(Float32Array, 60), shape: [3, 4, 5] }, half = await st.rfft(cube, { axes: [2, 0] });
    assert.deepEqual(half.shape, [2, 4, 5]);
    assert.ok(error((await st.irfft(half, { axes: [2, 0], length: 3 })).data, cube.data) < 1e-6);
});

test('an array may change after the call', async () => {
    const own = await load(), x = new Float32Array([1, 2, 3, 4]), pending = own.rfft(x);
    x.fill(0);
    assert.deepEqual(Array.from((await pending).data), [10, 0, -2, 2, -2, 0]);
});

test('wrong arguments are named, and the next call works', async () => {
    const x = new Float64Array(12);
    for (const [call, name, message] of [
        [() => st.fft('12'), 'TypeError', /^x: expected an array/],
        [() => st.fft(new Int32Array(2)), 'TypeError', 'x: expected a Float32Array or a Float64Array, got an Int32Array'],
        [() => st.fft(new Float32Array(5)), 'RangeError', /^x: has 5 elements, and complex numbers are pairs/],
        [() => st.fft({ data: x, shape: [2, 6] }), 'RangeError', /^x.shape: 2 x 6/],
        [() => st.fft(x, { axes: 1 }), 'RangeError', /^axes: /],
        [() => st.fft(x, { axes: [0, -1] }), 'RangeError', /^axes: /],
        [() => st.fft(x, { norm: 'unitary' }), 'TypeError', /^norm: "unitary" is not one of/],
        [() => st.fft({ data: x, shape: [6, 1] }, { axis: 0 }), 'TypeError', 'options: "axis" is not one of axes, norm, inverse'],
        [() => st.fft({ data: x, shape: [6, 1], axes: 0 }), 'TypeError', 'x: "axes" is not one of data, shape, dims, dtype'],
        [() => st.fft(x, { inverse: 1 }), 'TypeError', 'inverse: expected true or false, got 1'],
        [() => st.rfft(x, { length: 3 }), 'TypeError', 'options: "length" is not one of axes, norm'],
        [() => st.irfft(x, { n: 10 }), 'TypeError', 'options: "n" is not one of axes, norm, length'],
        [() => st.irfft(x, { length: 5 }), 'RangeError', 'length: 5 numbers have 3 results, and x has 6'],
        [() => st.rfft(new Float32Array(0)), 'RangeError', /^axes: axis 0 has no numbers/],
        [() => st.rfft(new Float32Array(4).fill(3e38)), 'RangeError', /^the input is finite, but its transform is not/],
    ]) {
        await assert.rejects(call, { name, message });
        assert.deepEqual(Array.from((await st.rfft(new Float32Array([1, 1]))).data), [2, 0, 0, 0]);
    }
});
