// SPDX-License-Identifier: AGPL-3.0-or-later
// precision.test.mjs - an index converts 64-bit integers exactly or throws, warns when float32 is too coarse, and reads
// its own half-precision vectors.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { numberOf } from './reference.mjs';

const PACKAGE = new URL('../../build/web/package/spiraltorch.js', import.meta.url);

/** Runs code in a new process, because the warning comes once. Returns the names of the arguments that it warned of. */
function warningsOf(code, warning = /^(\w+): .*wrong neighbors.*Float64Array/gm) {
    const program = `console.warn = console.log; const st = await (await import('${PACKAGE}')).load({ gpu: false }); ${code}`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
    return [...printed.matchAll(warning)].map((match) => match[1]);
}

test('64-bit integers are searched as float64', async () => {
    const st = await load({ gpu: false }), base = 2n ** 40n;
    const index = await st.index({ data: BigInt64Array.of(base, base + 1n, base + 5n), shape: [3, 1] });
    assert.deepEqual(index.search(BigUint64Array.of(base + 2n), 2), { values: Float64Array.of(1, 4), indices: Int32Array.of(1, 0) });
    assert.throws(() => index.add(BigInt64Array.of(2n ** 53n + 1n)), { name: 'RangeError', message: /^vectors: 9007199254740993 would be rounded/ });
});

test('rounding to float32 warns once', () => {
    assert.deepEqual(warningsOf('(await st.index([[2460000.55]])).add([2460000.6])'), ['x']);
    assert.deepEqual(warningsOf('(await st.index([[1]])).add([2460000.6])'), ['vectors']);
    assert.deepEqual(warningsOf('(await st.index([[1]])).search([2460000.6], 1)'), ['queries']);
    assert.deepEqual(warningsOf('(await st.index([[1e6], [0.1]])).add([32767.999])'), []);
    assert.deepEqual(warningsOf('(await st.index({ data: Float64Array.of(2460000.55), shape: [1, 1] })).add([2460000.6])'), []);
});

for (const dtype of ['f16', 'bf16']) {
    test(`every index reads a result of get() in ${dtype} as its numbers`, async () => {
        const st = await load({ gpu: false }), bits = Uint16Array.from({ length: 65536 }, (_, i) => i);
        const finite = bits.filter((each) => Number.isFinite(numberOf(dtype, each))), cols = finite.length / 4;
        const source = await st.index({ data: finite, dtype, shape: [4, cols] });
        const numbers = Float64Array.from(source.get(1), (each) => numberOf(dtype, each));
        assert.deepEqual(source.get(1), finite.slice(cols, 2 * cols));

        const doubles = await st.index({ data: new Float64Array(cols), shape: [1, cols] });
        const forms = [(vector) => vector, (vector) => [vector], (data) => ({ data }), (data) => ({ data, dims: [1, cols] }),
            (vector) => ({ data: [vector] }), (vector) => [Array(cols).fill(0), vector]];
        for (const form of forms) {
            assert.deepEqual(doubles.get(doubles.add(form(source.get(1))).at(-1)), numbers);
            assert.deepEqual(source.get(source.add(form(source.get(1))).at(-1)), source.get(1));
            const { values, indices } = source.search(form(source.get(2)), 1);
            assert.deepEqual([values.at(-1), indices.at(-1)], [0, 2]);
        }
        for (let row = 0; row < 4; row++) {
            const copy = await st.index([source.get(row)]);
            assert.deepEqual(copy.get(0), Float32Array.from(source.get(row), (each) => numberOf(dtype, each)));
        }
        assert.deepEqual(doubles.get(doubles.add({ data: source.get(1), dtype: 'u16' })[0]), Float64Array.from(source.get(1)));
    });
}

test('any other Uint16Array holds integers, and a half-precision index warns of it once', async () => {
    const st = await load({ gpu: false }), index = await st.index({ data: Float64Array.of(0), shape: [1, 1] });
    const halves = await st.index({ data: Uint16Array.of(0x3c00), dtype: 'f16', shape: [1, 1] });
    assert.deepEqual(index.get(index.add(halves.get(0).slice())[0]), Float64Array.of(0x3c00));

    const warningsFor = (dtype, code) => warningsOf(`const one = Uint16Array.of(1);
        const index = await st.index({ data: one, dtype: '${dtype}', shape: [1, 1] }); ${code}`, /^(\w+): a Uint16Array is read as integers/gm);
    assert.deepEqual(warningsFor('f16', 'index.search(one, 1); index.add(one)'), ['queries']);
    assert.deepEqual(warningsFor('bf16', 'index.add([index.get(0), one])'), ['vectors']);
    assert.deepEqual(warningsFor('f16', 'index.search({ data: one }, 1)'), ['queries']);
    assert.deepEqual(warningsFor('f16', "index.search(index.get(0), 1); index.add({ data: one, dtype: 'u16' }); index.add([1])"), []);
    assert.deepEqual(warningsFor('u16', 'index.search(one, 1); index.add(index.get(0))'), []);
});
