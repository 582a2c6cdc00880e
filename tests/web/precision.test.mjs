// SPDX-License-Identifier: AGPL-3.0-or-later
// precision.test.mjs - an index converts 64-bit integers exactly or throws, and warns when float32 is too coarse.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';

const PACKAGE = new URL('../../build/web/package/spiraltorch.js', import.meta.url);

/** Runs code in a new process, because the warning comes once. Returns the names of the arguments that it warned of. */
function warningsOf(code) {
    const program = `console.warn = console.log; const st = await (await import('${PACKAGE}')).load({ gpu: false }); ${code}`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
    return [...printed.matchAll(/^(\w+): .*wrong neighbors.*Float64Array/gm)].map((match) => match[1]);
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
