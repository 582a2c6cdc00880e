// SPDX-License-Identifier: AGPL-3.0-or-later
// threads.test.mjs - threads in Node: the same bits as one thread, for every kind and dtype; and what they leave behind. ST_TEST_SEED
// has the seed of a run that is to be seen again.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import v8 from 'node:v8';
import vm from 'node:vm';
import { Worker } from 'node:worker_threads';
import { load } from '../../build/web/package/spiraltorch.js';
import { dtypes } from '../../build/web/package/arrays.js';
import { elements, isSame, randomFrom } from './reference.mjs';

const address = new URL('../../build/web/package/spiraltorch.js', import.meta.url).href, THREADS = 3;
const seed = Number(process.env.ST_TEST_SEED ?? Date.now() % 1e9);
let st, alone;
before(async () => {
    [st, alone] = await Promise.all([load({ threads: THREADS }), load()]);
});
after(() => st.close());

/** Compares answers, or errors, with those of one thread. */
function compare(call, words) {
    const [got, want] = [st, alone].map((engine) => {
        try {
            return call(engine);
        } catch (error) {
            return { error };
        }
    });
    if (want.error) assert.equal(got.error?.message, want.error.message, words);
    else for (const name of Object.keys(want)) assert.ok(isSame(got[name], want[name]), `${name} of ${words}`);
}

test('what is on, and why threads are not', async () => {
    assert.deepEqual(st.features.threads, { on: true, count: THREADS, reason: '' });
    assert.deepEqual(alone.features.threads, { on: false, count: 1, reason: 'one thread is the default; pass load({ threads }) for more' });
    for (const [options, reason] of [[{ threads: 2, table: '[]' }, /tables/], [{ threads: 2, wasm: new URL('./spiraltorch.wasm', address) }, /^wasm: /]]) {
        const { features: { threads } } = await load(options);
        assert.equal(threads.on, false);
        assert.match(threads.reason, reason);
    }
    for (const [threads, name] of [[0, 'RangeError'], [65, 'RangeError'], [1.5, 'RangeError'], ['2', 'TypeError']]) {
        await assert.rejects(load({ threads }), { name, message: /^threads: / });
    }
});

test('the threads share the work', () => {
    const times = () => new Map(readdirSync('/proc/self/task').map((task) => [task, Number(readFileSync(`/proc/self/task/${task}/schedstat`, 'utf8').split(' ')[0])]));
    const x = st.array('f32', [5000, 128]), before = times(), end = performance.now() + 900000, A_WHILE = 2e7;
    let busy = 0;
    while (busy < THREADS && performance.now() < end) {
        st.topk(x, 32);
        busy = [...times()].filter(([task, time]) => time - (before.get(task) ?? 0) > A_WHILE).length;
    }
    x.free();
    assert.ok(busy >= THREADS, `${busy} threads worked`);
});

test('the bits of one thread, for every kind and dtype', () => {
    console.log(`ST_TEST_SEED=${seed}`);
    const random = randomFrom(seed);
    for (const dtype of Object.keys(dtypes)) {
        for (const shape of [[1, 100000], [3, 20000], [400, 90]]) { // one row that is shared out, a row a thread, many
            const x = { data: elements(random, dtype, shape[0] * shape[1]), dtype, shape }, k = 1 + random.below(80), words = `${dtype}, ${shape.join(' x ')}, k ${k}`;
            for (const kind of ['topk', 'midk', 'bottomk']) compare((engine) => engine[kind](x, k), `${kind} of ${words}`);
            compare((engine) => engine.window(x, k, k + 9, { descending: true, nan: 'error' }), `window of ${words}`);
            compare((engine) => engine.compact(x, 0, 100), `band of ${words}`);
        }
    }
});

test('an array in shared memory, and a copy of it where shared memory is refused', () => {
    const a = st.array('u8', 5);
    assert.ok(a.data.buffer instanceof SharedArrayBuffer);
    a.data.set(new TextEncoder().encode('hello'));
    const { values } = st.topk(a, 2), before = a.data;
    assert.equal(new TextDecoder().decode(values), 'ol'); // answers are never shared
    st.topk(new Float32Array(3e6), 1); // more memory than there was
    assert.equal(new TextDecoder().decode(a.data.slice()), 'hello');
    assert.deepEqual(st.topk(before, 2).values, values);
    a.free();
});

test('arrays of another realm, as test runners make them, are arrays', () => {
    const x = vm.runInNewContext('new Float32Array([3, 1, 4])');
    assert.deepEqual([st, alone].map((engine) => engine.topk(x, 1).values), [new Float32Array([4]), new Float32Array([4])]);
    assert.deepEqual(alone.topk(Buffer.from('hello'), 2).indices, new Int32Array([4, 2]));
});

test('calls after the end are refused, and the next engine works', async () => {
    const own = await load({ threads: 2 }), stream = own.stream({ hi: 2 }), a = own.array('f32', 3), x = new Float32Array([1, 3, 2]);
    assert.deepEqual(own.topk(x, 1).values, new Float32Array([3]));
    own.close();
    own.close();
    for (const call of [() => own.topk(x, 1), () => own.compact(x, 0, 1), () => own.stream({ hi: 1 }), () => own.array('f32', 1), () => stream.push(x), () => stream.finish()]) {
        assert.throws(call, { message: 'the engine is closed; load() gives another' });
    }
    await assert.rejects(own.rfft(x), { message: 'the engine is closed; load() gives another' });
    stream.close();
    a.free();
    const next = await load({ threads: 2 });
    assert.deepEqual(next.topk(x, 1).indices, new Int32Array([1]));
    next.close();
});

test('workers end with their engine, when it is closed or forgotten', async () => {
    v8.setFlagsFromString('--expose-gc');
    const count = () => readdirSync('/proc/self/task').length, collect = vm.runInNewContext('gc'), before = count();
    const use = async (isClosed) => {
        const own = await load({ threads: 3 });
        own.topk(new Float32Array(100000), 5);
        if (isClosed) own.close();
    };
    for (const isClosed of [true, false, true, false]) await use(isClosed);
    for (const end = performance.now() + 900000; count() > before && performance.now() < end; await new Promise((resolve) => setTimeout(resolve, 10))) collect();
    assert.ok(count() <= before, `${count()} threads, and ${before} before`);
});

test('a program ends though its workers sleep, and an engine in a worker has its own', async () => {
    const program = `import { load } from ${JSON.stringify(address)};
        const st = await load({ threads: 2 }); console.log(st.topk(new Float32Array(1e6).fill(1), 3).indices.join());`;
    const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8', timeout: 900000 });
    assert.deepEqual([status, stdout, stderr], [0, '0,1,2\n', '']);
    const worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(`import { parentPort } from 'node:worker_threads'; ${program.replace('console.log', 'parentPort.postMessage')}`)}`));
    assert.equal(await new Promise((resolve, reject) => worker.on('message', resolve).on('error', reject)), '0,1,2');
    await worker.terminate();
});
