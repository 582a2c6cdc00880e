// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_tune.mjs - gpu.tune, in package.html. Plans are compiled and checked on the device, but the tests dictate their times, so that no
// verdict depends on the machine's load.
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { Program } from '../../build/web/package/gpu_program.js';
import { GpuPlans } from '../../build/web/package/gpu_tune.js';
import { load } from '../../build/web/package/spiraltorch.js';
import { defaultDevice } from './webgpu.mjs';

const CALL = { shape: [2, 301], k: 3 }, LOADED = { kind: 'midk', rows: 1, cols_min: 5, cols_max: 9, k_max: 2, sg: false, mk: 0 };
const { open } = Program, { time } = GpuPlans.prototype;
let device;

before(async () => (device = await defaultDevice()));

const gpuWith = async (table) => (await load({ table, gpu: { device } })).gpu;
const signatureOf = ({ parts }) => parts.map(({ kernel, x, y, numbers }) => [kernel, x, y, numbers].join()).join();

/** Runs a call, and passes each program that it compiles to onProgram. */
async function watching(onProgram, call) {
    Program.open = async (...given) => {
        const program = await open(...given);
        await onProgram(program);
        return program;
    };
    return call().finally(() => (Program.open = open));
}

async function preparedBy(gpu, kind, options) {
    let signature;
    (await watching((program) => (signature = signatureOf(program)), () => gpu.prepare(kind, options))).free();
    return signature;
}

/** Tunes as many plans as `ms` has times. onCandidate(position, program, controller) may interfere with each. */
async function tune(gpu, kind, options, ms, onCandidate) {
    const controller = new AbortController(), steps = [], signatures = [];
    const onProgress = (tuning) => steps.push({ ...tuning, table: gpu.table }) === ms.length && controller.abort();
    const onProgram = (program) => {
        signatures[steps.length] = signatureOf(program);
        return onCandidate?.(steps.length, program, controller);
    };
    GpuPlans.prototype.time = (candidate, runs) => ms[candidate] * runs;
    const tuning = await watching(onProgram, () => gpu.tune(kind, { budget: Infinity, ...options, signal: controller.signal, onProgress }))
        .finally(() => (GpuPlans.prototype.time = time));
    return { ...tuning, steps, signatures };
}

test('each winner joins the loaded table at once, and prepare uses the last', async () => {
    const gpu = await gpuWith([LOADED]), usual = await preparedBy(gpu, 'topk', CALL);
    const { plans, speedup, steps, signatures } = await tune(gpu, 'topk', CALL, [80, 40, 50, 20]);
    assert.deepEqual(plans.map(({ ns }) => ns), [80e6, 40e6, 50e6, 20e6]);
    assert.deepEqual(steps.map((step) => [step.plans.length, step.winner, JSON.parse(step.table).length]), [[1, 0, 1], [2, 1, 2], [3, 1, 2], [4, 3, 2]]);
    assert.equal(speedup.toFixed(6), '4.000000');
    assert.ok(signatures[0] === usual && signatures[3] !== usual, 'the default comes first');
    for (const each of [gpu, await gpuWith(gpu.table)]) assert.equal(await preparedBy(each, 'topk', CALL), signatures[3]);
    const { table } = gpu, again = await tune(gpu, 'topk', CALL, [20, 20]);
    assert.deepEqual([again.plans[0].choice, again.winner, again.speedup, gpu.table], [plans[3].choice, 0, 1, table]);
    return table;
});

test('other dtypes, forms and FFTs get entries that apply to them', async () => {
    const gpu = await gpuWith(), tuned = [];
    for (const [kind, options] of [['bottomk', { shape: [301], k: 3, dtype: 'f16', nan: 'error', sorted: false, lengths: true }],
        ['topk', { ...CALL, dtype: 'i64', values: false }], ['fft', { shape: [4, 256], inverse: true, norm: 'ortho' }], ['fft', { shape: [4, 1024] }]]) {
        const { winner, plans, signatures } = await tune(gpu, kind, options, [40, 20]);
        assert.equal(winner, 1, JSON.stringify(plans));
        tuned.push([kind, options, plans[1].choice, signatures[1]]);
    }
    for (const [kind, options, choice, signature] of tuned) {
        assert.equal((await tune(gpu, kind, options, [20])).plans[0].choice, choice);
        assert.equal(await preparedBy(gpu, kind, options), signature);
    }
});

test('a winner with lengths applies only to calls with lengths', async () => {
    const gpu = await gpuWith(), usual = await preparedBy(gpu, 'topk', CALL), withLengths = { ...CALL, lengths: true };
    const { winner, signatures } = await tune(gpu, 'topk', withLengths, [40, 20]);
    assert.equal(winner, 1);
    assert.equal(await preparedBy(gpu, 'topk', CALL), usual);
    assert.equal(await preparedBy(gpu, 'topk', withLengths), signatures[1]);
    assert.ok(JSON.parse(gpu.table)[0].device.endsWith(' lengths'), 'the native library reads this suffix');
});

test("a table whose GPU entries all differ from the device in subgroups gets one warning", async () => {
    const withSubgroups = await (await navigator.gpu.requestAdapter()).requestDevice({ requiredFeatures: ['subgroups'] });
    const onGpu = (sg) => ({ ...LOADED, backend: 'wgpu', sg }), onCpu = (sg) => ({ ...LOADED, backend: 'cpu', sg }), { warn } = console;
    for (const [given, table, expected] of [
        [device, [onGpu(true), onCpu(false)], /^[^\n]* measured with subgroups.*requiredFeatures: \['subgroups'\]\.$/],
        [withSubgroups, [onGpu(0)], /^[^\n]* measured without subgroups.*Run gpu.tune on it\.$/],
        [device, [onGpu(true), onGpu(false)], /^$/], [withSubgroups, [onGpu(1)], /^$/], [device, [onCpu(true)], /^$/], [device, [], /^$/]]) {
        const { gpu } = await load({ table, gpu: { device: given } }), warnings = [];
        console.warn = (text) => warnings.push(text);
        await Promise.all([gpu.device, gpu.ready()]).then(() => gpu.ready()).finally(() => (console.warn = warn));
        assert.ok(expected.test(warnings.join('\n')), `${JSON.stringify(table)}: ${warnings}`);
    }
    withSubgroups.destroy();
});

test('a wrong or refused plan cannot win, and a wrong default is an error', async () => {
    const gpu = await gpuWith(), skipIn = (position) => (at, program) => at === position && (program.parts[0].x = 0);
    const refuse = (at) => at === 1 && Promise.reject(new Error('too large'));
    for (const [kind, options, fault, problem] of [['topk', CALL, skipIn(1), 'wrong'], ['fft', { shape: [4, 256] }, skipIn(1), 'wrong'],
        ['topk', CALL, refuse, 'refused']]) {
        const { plans, winner } = await tune(gpu, kind, options, [40, 20], fault);
        assert.deepEqual([plans[1].problem, plans[1].ns, winner, gpu.table], [problem, 0, 0, '[]']);
    }
    await assert.rejects(tune(gpu, 'topk', CALL, [40], skipIn(0)), /^gpu: the plan in use was wrong/);
});

test('a plan that is wrong only on the last of the three inputs cannot win', async () => {
    function skipThirdRun(at, program) {
        let runs = 0;
        if (at === 1) program.record = (...given) => ++runs === 3 || Program.prototype.record.apply(program, given);
    }
    const { plans, winner } = await tune(await gpuWith(), 'topk', CALL, [40, 20], skipThirdRun);
    assert.deepEqual([plans[1].problem, winner], ['wrong', 0]);
});

test('every buffer is destroyed, also if onProgress throws', async () => {
    const gpu = await gpuWith(), { createBuffer } = await gpu.device, live = new Set();
    device.createBuffer = (descriptor) => {
        const buffer = createBuffer.call(device, descriptor);
        live.add(buffer);
        return Object.assign(buffer, { destroy: () => live.delete(buffer) && GPUBuffer.prototype.destroy.call(buffer) });
    };
    try {
        await tune(gpu, 'fft', { shape: [4, 256] }, [40, 20]);
        const onProgress = () => {
            throw new Error(`${live.size} buffers`);
        };
        await assert.rejects(gpu.tune('topk', { ...CALL, onProgress }), /^[1-9]\d* buffers/);
        await device.queue.onSubmittedWorkDone();
        assert.equal(live.size, 0);
    } finally {
        delete device.createBuffer;
    }
});

test('the budget and the signal end a compilation that never does, but the default is always timed', async () => {
    const gpu = await gpuWith();
    const passTime = () => (performance.now = () => Infinity), abort = (controller) => controller.abort();
    for (const end of [passTime, abort]) {
        const hang = (at, _, controller) => at === 1 && new Promise(() => end(controller));
        const { plans } = await tune(gpu, 'topk', { ...CALL, budget: 1e6 }, [40, 20], hang).finally(() => delete performance.now);
        assert.equal(plans.length, 1);
    }
    const pending = gpu.tune('topk', { ...CALL, offsets: { input: 4, values: 8 }, budget: 1e-9 });
    await assert.rejects(gpu.tune('topk', CALL), /^tune: a measurement is in progress/);
    const { plans, candidates } = await pending;
    assert.ok(plans.length === 1 && plans[0].ns > 0 && candidates > 1, JSON.stringify(plans));
});

test('mistakes are named', async () => {
    const gpu = await gpuWith();
    await assert.rejects(gpu.tune('window', CALL), /^kind: "window" is not one of topk, midk, bottomk, fft/);
    for (const [change, message] of [[{ budget: 0 }, /^budget: /], [{ budget: NaN }, /^budget: /], [{ budget: '5' }, /^budget: /],
        [{ signal: null }, /^signal: /], [{ onProgress: 1 }, /^onProgress: /], [{ seconds: 1 }, /^options: "seconds" .*budget/],
        [{ k: 302 }, /^k is 302/], [{ k: 0 }, /^shape, k: 0 bytes of values/], [{ shape: [65, 1 << 20] }, /^shape, k: 272629760 bytes of input/]]) {
        await assert.rejects(gpu.tune('topk', { ...CALL, ...change }), message);
    }
});

test('a device that is lost between samples gives an error, and no winner', async () => {
    const gpu = await gpuWith();
    GpuPlans.prototype.time = async function (...given) {
        device.destroy();
        await device.lost;
        return time.apply(this, given);
    };
    await assert.rejects(gpu.tune('topk', { ...CALL, budget: 1e-9 }).finally(() => (GpuPlans.prototype.time = time)), /^gpu: the device was lost/);
});
