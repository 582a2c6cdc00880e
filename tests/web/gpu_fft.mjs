// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_fft.mjs - prepared FFTs in the caller's encoders. It runs in package.html, and gpu_calls.test.mjs serves it NumPy's results.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { bufferWith, countCalls, defaultDevice, read, submit } from './webgpu.mjs';

const cases = await (await fetch('/numpy.json')).json(), of1024 = cases.find(({ options }) => options.shape.at(-1) === 1024);
let device, st;

before(async () => {
    device = await defaultDevice();
    st = await load({ gpu: { device } });
});

/** Compares a recorded FFT with NumPy's. Returns its dispatches, and its error relative to the largest value. */
async function compare(gpu, { options, input, expected }) {
    const fft = await gpu.prepare('fft', options), on = await gpu.device;
    const buffers = { input: bufferWith(on, Float32Array.from(input)), values: bufferWith(on, new Float32Array(input.length)) };
    await submit(on, (encoder) => fft.record(encoder, buffers));
    const bytes = await read(on, buffers.values), found = new Float32Array(bytes);
    const error = Math.max(...expected.map((value, i) => Math.abs(value - found[i]))) / Math.max(...expected.map(Math.abs));
    assert.ok(error <= 1e-5, `${JSON.stringify(options)}: ${error}`);
    assert.equal(new Uint32Array(bytes).at(-1), 0xa5a5a5a5);
    await fft.status();
    fft.free();
    return { dispatches: fft.dispatches, error };
}

test("both directions equal NumPy's, at the default limits and at the adapter's", async () => {
    let worst = 0;
    for (const { gpu } of [st, await load()]) for (const each of cases) worst = Math.max(worst, (await compare(gpu, each)).error);
    return `the largest error is ${worst.toExponential(1)}`;
});

test('recording again only dispatches', async () => {
    const fft = await st.gpu.prepare('fft', of1024.options), { dispatches } = fft, encoder = device.createCommandEncoder();
    const [input, values] = [0, 1].map(() => bufferWith(device, Float32Array.from(of1024.input)));
    for (const bindGroups of [dispatches, 0]) {
        assert.deepEqual(await countCalls(() => fft.record(encoder, { input, values })),
            { dispatches, copies: 0, uploads: 0, buffers: 0, bindGroups, submissions: 0, readbacks: 0, bytesRead: 0 });
    }
});

test('radix, tile_cols and segments come from tables and from rules', async () => {
    const { createShaderModule } = device, base = { mk: 1, radix: 4, tile_cols: 1024, segments: 1 };
    async function planWith(table, rules) {
        let source = '';
        device.createShaderModule = (module) => (source += module.code) && createShaderModule.call(device, module);
        const { dispatches } = await compare((await load({ table, gpu: { device, rules } })).gpu, of1024);
        delete device.createShaderModule;
        return { dispatches, source };
    }
    const byTable = (choice) => planWith([{ kind: 'fft', rows: 3, cols_min: 1024, cols_max: 1024, k_max: 0, sg: false, ...choice }]);
    const byRules = (choice) => planWith(undefined, Object.entries(choice).map((pair) => pair.join(': ')).join('; '));
    for (const planOf of [byTable, byRules]) {
        const usual = await planOf(base);
        assert.equal(usual.dispatches, 1);
        assert.ok((await planOf({ ...base, radix: 2 })).source !== usual.source, 'the radix changes the kernel');
        assert.equal((await planOf({ ...base, tile_cols: 64 })).dispatches, 2);
        assert.equal((await planOf({ ...base, segments: 3 })).dispatches, 3);
    }
    assert.equal((await planWith(undefined, 'mk: 1; tile_cols: 1024; soft(segments, 3, 10, c == 1024)')).dispatches, 3);
});

test('mistakes are named', async () => {
    for (const [change, message] of [[{ shape: 8 }, /^options.shape: expected sizes/], [{ dtype: 'f64' }, /^dtype: "f64" is not one of f32/],
        [{ inverse: 1 }, /^inverse: /], [{ norm: 'unit' }, /^norm: /], [{ order: 0.5 }, /^options: "order" is not one of/],
        [{ shape: [1 << 20, 1 << 10] }, /^shape: needs a buffer/]]) {
        await assert.rejects(st.gpu.prepare('fft', { shape: [8], ...change }), message);
    }
    assert.equal((await st.gpu.prepare('fft', { shape: [0, 8] })).dispatches, 0);
    const fft = await st.gpu.prepare('fft', { shape: [3, 8] }), encoder = device.createCommandEncoder();
    const [input, values, short] = [48, 48, 24].map((length) => bufferWith(device, new Float32Array(length)));
    assert.throws(() => fft.record(encoder, { input, values: input }), /^buffers.values: is also buffers.input/);
    assert.throws(() => fft.record(encoder, { input, values: short }), /^buffers.values: has 100 bytes, and needs 192/);
    assert.throws(() => fft.record(encoder, { input, values, indices: short }), /^buffers: "indices" is not one of input, values/);
    fft.free();
    assert.throws(() => fft.record(encoder, { input, values }), /^fft: it has been freed/);
    await assert.rejects(load({ gpu: { rules: 2 } }), /^gpu.rules: expected a string/);
    const { gpu } = await load({ gpu: { device, rules: 'radix: (' } });
    for (let call = 0; call < 2; call++) await assert.rejects(gpu.prepare('fft', { shape: [8] }), /gpu.rules.*1/);
});
