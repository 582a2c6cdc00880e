// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_recorded.mjs - prepared selections in the caller's encoders, against the CPU's bits, at WebGPU's default limits. It runs in package.html.
// A software adapter takes seconds to compile a kernel, so the tests share a device, and few shapes.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { guarded } from '../../build/web/package/gpu_device.js';
import { load } from '../../build/web/package/spiraltorch.js';
import { elements, isSame, randomFrom } from './reference.mjs';
import { bufferWith, countCalls, defaultDevice, read, submit } from './webgpu.mjs';

const VOCABULARY = 151936, random = randomFrom(Number(process.env.ST_TEST_SEED));
let device, st;

before(async () => {
    device = await defaultDevice();
    st = await load({ gpu: { device } });
});

/** The CPU's result for rows with lengths, padded with zeros and index -1. */
function expectedOf(kind, { shape, dtype, k, lo, hi, offsets, lengths: _, values: __, indices: given, ...options }, data, lengths) {
    const cols = shape.at(-1), rows = data.length / cols, width = k ?? hi - lo, isWide = given === BigInt64Array;
    const values = new data.constructor(rows * width), indices = isWide ? new BigInt64Array(rows * width).fill(-1n) : new Int32Array(rows * width).fill(-1);
    for (let row = 0; row < rows; row++) {
        const length = Math.max(Math.min(lengths?.[row] ?? cols, cols), 0), x = { data: data.subarray(row * cols, row * cols + length), dtype };
        const found = st[kind](x, ...(kind === 'window' ? [lo, hi] : [Math.min(k, length)]), { ...options, indices: indices.constructor });
        values.set(found.values, row * width);
        indices.set(found.indices, row * width);
    }
    return { values, indices };
}

/** Buffers for one recording, and a check of their outputs, which includes the bytes around them. */
function caseOf(kind, options, data, lengths, on = device) {
    const expected = expectedOf(kind, options, data, lengths), { offsets = {} } = options, buffers = { input: bufferWith(on, data, offsets.input) };
    const outputs = ['values', 'indices'].filter((name) => options[name] !== false);
    if (lengths) buffers.lengths = bufferWith(on, lengths, offsets.lengths);
    for (const name of outputs) buffers[name] = bufferWith(on, new Uint8Array(expected[name].byteLength).fill(0x5a), offsets[name]);
    async function check() {
        for (const name of outputs) {
            const [got, want] = await Promise.all([buffers[name], bufferWith(on, expected[name], offsets[name])].map((buffer) => read(on, buffer)));
            assert.ok(isSame(new Uint8Array(got), new Uint8Array(want)), `${name} of ${kind} ${JSON.stringify(options)}, seed ${process.env.ST_TEST_SEED}`);
        }
    }
    return { buffers, check };
}

async function compare(kind, options, lengths) {
    const selection = await st.gpu.prepare(kind, options), count = options.shape.reduce((product, size) => product * size);
    const { buffers, check } = caseOf(kind, options, elements(random, options.dtype ?? 'f32', count), lengths);
    await submit(device, (encoder) => selection.record(encoder, buffers));
    await check();
    await selection.status();
    selection.free();
}

test('the top 50 of a vocabulary takes two dispatches and nothing else, in each of 1,000 steps', async () => {
    const STEPS = 1000, options = { shape: [1, VOCABULARY], k: 50 }, selection = await st.gpu.prepare('topk', options), commands = [];
    const cases = [0, 1].map((phase) => caseOf('topk', options, Float32Array.from({ length: VOCABULARY }, (_, i) => Math.sin(i + phase))));
    const counts = await countCalls(() => {
        for (let step = 0; step < STEPS; step++) {
            const encoder = device.createCommandEncoder();
            selection.record(encoder, cases[step % 2].buffers);
            commands.push(encoder.finish());
        }
    });
    assert.ok(selection.dispatches >= 1 && selection.dispatches <= 2, `${selection.dispatches} dispatches`);
    assert.deepEqual(counts, { dispatches: STEPS * selection.dispatches, copies: 0, uploads: 0, buffers: 0, bindGroups: cases.length * selection.dispatches,
        submissions: 0, readbacks: 0, bytesRead: 0 });
    for (const step of commands.slice(process.env.ST_TEST_LONG === '0' ? -4 : 0)) device.queue.submit([step]);
    for (const { check } of cases) await check();
    await selection.status();
});

test('it is recorded twice in one encoder, and twice in one pass, with different buffers and lengths', async () => {
    const options = { shape: [1, VOCABULARY], k: 50, lengths: true, offsets: { input: 4 } }, selection = await st.gpu.prepare('topk', options);
    const cases = [VOCABULARY, 151643, 9000, 7].map((length) => caseOf('topk', options, elements(random, 'f32', VOCABULARY), Int32Array.of(length)));
    await submit(device, (encoder) => {
        for (const { buffers } of cases.slice(0, 2)) selection.record(encoder, buffers);
        const pass = encoder.beginComputePass();
        for (const { buffers } of cases.slice(2)) selection.record(pass, buffers);
        pass.end();
    });
    for (const { check } of cases) await check();
});

test('every kind has the bits of the CPU, with lengths and at offsets', async () => {
    const shape = [2, 3, 100], lengths = Int32Array.of(100, 0, 3, 57, -1, 101), offsets = { input: 516, lengths: 268, values: 260, indices: 1032 };
    for (const [kind, options] of [['topk', { k: 5 }], ['bottomk', { k: 5, nan: 'least', indices: BigInt64Array }], ['midk', { k: 5 }],
        ['window', { lo: 2, hi: 7, descending: true }]]) {
        await compare(kind, { shape, ...options });
        await compare(kind, { shape, ...options, lengths: true, offsets }, lengths);
    }
});

test('half precision starts in the middle of a word, and either output can be omitted', async () => {
    const options = { shape: [3, 101], k: 5, dtype: 'f16' };
    await compare('topk', { ...options, offsets: { input: 258, values: 6 } });
    await compare('topk', { ...options, offsets: { input: 2 }, values: false });
    await compare('topk', { ...options, indices: false });
    await compare('topk', { ...options, k: 0 });
});

test('rows that no binding holds are selected in turns', { skip: process.env.ST_TEST_LONG === '0' }, async () => {
    await compare('topk', { shape: [3, 12e6], k: 5, lengths: true, offsets: { input: 260, lengths: 4, indices: 8 } }, Int32Array.of(9000, 3, 12e6));
});

test('values and indices can share a buffer if their bindings do not overlap', async () => {
    const data = elements(random, 'f32', 100), both = bufferWith(device, new Uint8Array(300)), buffers = { input: bufferWith(device, data), values: both, indices: both };
    const [apart, close] = await Promise.all([256, 20].map((indices) => st.gpu.prepare('topk', { shape: [100], k: 5, offsets: { indices } })));
    await submit(device, (encoder) => {
        assert.throws(() => close.record(encoder, buffers), /^buffers.indices: is also buffers.values; .* 256 bytes/);
        apart.record(encoder, buffers);
    });
    const bytes = await read(device, both), { values, indices } = st.topk(data, 5);
    assert.ok(isSame(new Float32Array(bytes, 0, 5), values) && isSame(new Int32Array(bytes, 256, 5), indices));
});

test('prepare names a bad argument', async () => {
    const good = { shape: [2, 100], k: 5 };
    for (const [kind, change, message] of [['largest', {}, /^kind: "largest" is not one of topk/], ['topk', { shape: undefined }, /^options.shape: expected sizes/],
        ['topk', { shape: [2, -1] }, /^options.shape\[1\]: -1 is negative/], ['topk', { k: 101 }, /^k is 101/], ['topk', { k: undefined }, /^k: expected a number/],
        ['topk', { lo: 1 }, /^options: "lo" is not one of/], ['window', { k: undefined, lo: 3, hi: 2 }, /\blo\b/], ['topk', { dtype: 'f8' }, /^dtype: /],
        ['topk', { lengths: new Int32Array(2) }, /^lengths: expected true or false/], ['topk', { values: false, indices: false }, /^values, indices: /],
        ['topk', { offsets: { input: 2 } }, /^offsets.input: 2 must be .* multiple of 4/], ['topk', { offsets: { values: -4 } }, /^offsets.values: -4/],
        ['topk', { offsets: { indices: 4 }, indices: BigInt64Array }, /^offsets.indices: 4 must be .* multiple of 8/],
        ['topk', { offsets: { input: '4' } }, /^offsets.input: expected a number/], ['topk', { offsets: { lengths: 4 } }, /^offsets.lengths: .* pass lengths: true/],
        ['topk', { offsets: { input: 2 ** 28 } }, /^offsets.input: needs a buffer .* maxBufferSize/], ['topk', { shape: [2 ** 20, 100] }, /^shape: needs a buffer/]]) {
        await assert.rejects(st.gpu.prepare(kind, { ...good, ...change }), message);
    }
});

test('record names a bad argument, and leaves the encoder usable', async () => {
    const options = { shape: [4, 100], k: 5, lengths: true, offsets: { input: 8 } }, selection = await st.gpu.prepare('topk', options);
    const { buffers, check } = caseOf('topk', options, elements(random, 'f32', 400), Int32Array.of(9, 8, 7, 6));
    const sized = (size, usage = GPUBufferUsage.STORAGE) => device.createBuffer({ size, usage });
    await submit(device, (encoder) => {
        for (const [change, message] of [[{ input: sized(1604) }, /^buffers.input: has 1604 bytes, and needs 1608$/], [{ lengths: sized(12) }, /^buffers.lengths: has 12/],
            [{ values: sized(76) }, /^buffers.values: has 76 bytes, and needs 80$/], [{ indices: undefined }, /^buffers.indices: expected a GPUBuffer, got undefined/],
            [{ input: new Float32Array(402) }, /^buffers.input: expected a GPUBuffer/], [{ indices: sized(80, GPUBufferUsage.COPY_DST) }, /^buffers.indices: .*STORAGE/],
            [{ values: buffers.input }, /^buffers.values: is also buffers.input/], [{ lengths: buffers.indices }, /^buffers.indices: is also buffers.lengths/],
            [{ scores: buffers.input }, /^buffers: "scores" is not one of input, lengths, values, indices$/]]) {
            assert.throws(() => selection.record(encoder, { ...buffers, ...change }), message);
        }
        assert.throws(() => selection.record(device, buffers), /^encoder: expected a GPUCommandEncoder/);
        selection.record(encoder, buffers);
    });
    await check();
    selection.free();
    assert.throws(() => selection.record(device.createCommandEncoder(), buffers), /^selection: it has been freed/);
});

test('status reports a NaN of any step since the last status', async () => {
    const options = { shape: [4, 100], k: 5 }, selection = await st.gpu.prepare('topk', { ...options, nan: 'error' });
    const [clean, spoiled] = [1, NaN].map((value) => caseOf('topk', options, new Float32Array(400).fill(value, 217, 230)));
    await submit(device, (encoder) => [spoiled, clean].forEach(({ buffers }) => selection.record(encoder, buffers)));
    await assert.rejects(selection.status(), { code: 'ST_E_NAN', message: /^row 2, column 17 is NaN/ });
    await submit(device, (encoder) => selection.record(encoder, clean.buffers));
    await selection.status();
    await clean.check();
});

/** An engine whose driver flags cut loops in workgroups below the largest size, if the input's first word is k - 1. */
async function withFaultyDriver() {
    const faulty = await defaultDevice(), fault = 'if (WG < 256u && input[0] == numbers.k - 1u) { atomicOr(&state[STATE_FLAGS], FLAG_CUT_LOOP); }';
    faulty.createShaderModule = ({ code }) => GPUDevice.prototype.createShaderModule.call(faulty, { code: code.replace(/fn main\([^{]*\{/, `$& ${fault}`) });
    return { faulty, engine: async () => (await load({ gpu: { device: faulty } })).gpu };
}

test('what the driver flags is avoided: at once if it shows when preparing, and after status otherwise', async () => {
    const { faulty, engine } = await withFaultyDriver(), optionsOf = (k) => ({ shape: [300], k, dtype: 'u32' });
    async function runAndCheck(gpu, k) {
        const selection = await gpu.prepare('topk', optionsOf(k)), { buffers, check } = caseOf('topk', optionsOf(k), new Uint32Array(300).fill(k - 1), undefined, faulty);
        await submit(faulty, (encoder) => selection.record(encoder, buffers));
        await selection.status();
        await check();
    }
    await runAndCheck(await engine(), 1);
    const gpu = await engine();
    await assert.rejects(runAndCheck(gpu, 2), { code: 'ST_E_UNSUPPORTED', message: /prepare the selection again$/ });
    await runAndCheck(gpu, 2);
});

test('a window that passes the end of the row is as wide as its part within', async () => {
    const selection = await st.gpu.prepare('window', { shape: [1, 4], lo: 3, hi: 9 }), input = bufferWith(device, new Float32Array(4));
    assert.equal(selection.width, 1);
    assert.throws(() => selection.record(device.createCommandEncoder(), { input, lengths: input }), /^buffers.lengths: .* lengths: true$/);
    await assert.rejects(st.gpu.topk(device.createBuffer({ size: 16, usage: GPUBufferUsage.UNIFORM }), 1), /^x: its usage must include/);
});

test('a lost device is an error of status, record and prepare', async () => {
    const doomed = await defaultDevice(), { gpu } = await load({ gpu: doomed }), options = { shape: [4], k: 1 };
    const lost = /^gpu: the device was lost: .+call load\(\) again/;
    assert.equal(await gpu.device, doomed);
    const selection = await gpu.prepare('topk', options), { buffers } = caseOf('topk', options, new Float32Array(4), undefined, doomed);
    const pending = assert.rejects(selection.status(), lost);
    doomed.destroy();
    await Promise.all([pending, doomed.lost]);
    assert.throws(() => selection.record(doomed.createCommandEncoder(), buffers), lost);
    await assert.rejects(selection.status(), lost);
    await assert.rejects(gpu.prepare('topk', options), lost);
    await assert.rejects(gpu.viewIndex({ shape: [1] }, { elements: buffers.input }), lost);
});

test("calls that find the engine's own device lost share the next one, and leave the module's heap intact", async () => {
    const { gpu } = await load(), first = await gpu.device;
    first.destroy();
    await first.lost;
    const [one, other] = await Promise.all([gpu.ready(), gpu.ready()]);
    assert.ok(one === other && one.device.device !== first);
    // After a double free, the allocator gives the device's block out again.
    assert.ok(one.instance.exports.gpu_create(256, 16384, 65535, 256, 0, 2 ** 27, false) !== one.handle);
});

test('only a software adapter gets the kernels that are unrolled less', async () => {
    /** The loads per thread in the first kernel of a long row, if the device describes itself like this. No kernel is compiled. */
    async function unrollOn(adapterInfo) {
        const described = Object.defineProperty(await defaultDevice(), 'adapterInfo', { value: adapterInfo });
        const { instance, instance: { exports }, context, handle } = await (await load({ gpu: { device: described } })).gpu.ready();
        const TOPK = 1, F32 = 1, BOTH_OUTPUTS = 3, plan = exports.gpu_plan(context, handle, TOPK, 0, F32, 1, VOCABULARY, 0, 50, BOTH_OUTPUTS);
        instance.check(exports.gpu_compose(plan, 0));
        return Number(instance.text(exports.gpu_text(plan, 0)).match(/const UNROLL = (\d+)u/)[1]);
    }
    assert.deepEqual([await unrollOn(device.adapterInfo), await unrollOn({ isFallbackAdapter: true })], [4, 4]);
    assert.ok(await unrollOn({ architecture: 'ampere', isFallbackAdapter: false }) > 4);
});

test("a call that throws leaves the owner's error scopes as they were", async () => {
    device.pushErrorScope('validation');
    await assert.rejects(guarded(device, () => device.createBuffer()), { name: 'TypeError' });
    device.createBuffer({ size: 4, usage: 0 });
    assert.ok(await device.popErrorScope() instanceof GPUValidationError);
});
