// SPDX-License-Identifier: AGPL-3.0-or-later
// engine_arrays.test.mjs - st.array works in every call while memory grows, and is freed when neither it nor its view is held.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { ordinaryElements, randomFrom } from './reference.mjs';

const fileOf = (name) => new URL(`../../build/web/package/${name}`, import.meta.url);

/** Loads an engine whose memory gets a new buffer after each export, as if every one of them had grown it. */
async function loadGrowing(options) {
    const { instantiate } = WebAssembly;
    WebAssembly.instantiate = async (module, imports) => {
        const { exports } = await instantiate(module, imports), memory = imports.env.memory ?? exports.memory;
        const growing = (call) => (...values) => {
            const result = call(...values);
            memory.grow(imports.env.memory ? 1 : 0); // growth by nothing detaches a buffer, too, unless it is shared
            return result;
        };
        return { exports: Object.fromEntries(Object.entries(exports).map(([name, each]) => [name, each instanceof Function ? growing(each) : each])) };
    };
    try {
        return await load({ gpu: false, ...options });
    } finally {
        WebAssembly.instantiate = instantiate;
    }
}

const ROWS = 1200, COLS = 64; // more elements than the first try of compact() has space for
const numbers = ordinaryElements(randomFrom(5), 'f32', ROWS * COLS);

/** Each call gets a function that returns its input, because only a view that is read just before the call is valid. */
const calls = {
    topk: (st, x) => st.topk(x(), 3),
    midk: (st, x) => st.midk(x(), 3, { nan: 'error' }),
    bottomk: (st, x) => st.bottomk(x(), 3, { sorted: false }),
    window: (st, x) => st.window(x(), 2, 9),
    compact: (st, x) => st.compact(x(), -Infinity, Infinity),
    median: (st, x) => st.median(x()),
    quantile: (st, x) => st.quantile(x(), [0.1, 0.9]),
    stream: (st, x) => st.stream({ hi: 5 }).push(x()).push(x()).finish(),
    rollingMedian: (st, x) => st.rollingMedian(x(), 5),
    rollingQuantile: (st, x) => st.rollingQuantile(x(), [0.1, 0.9], 5),
    rollingMad: (st, x) => st.rollingMad(x(), 5),
    rollingRank: (st, x) => st.rollingRank(x(), 5),
    rfft: (st, x) => st.rfft(x()),
    async index(st, x) {
        const rows = (count) => ({ data: (x().data ?? x()).subarray(0, count * COLS), shape: [count, COLS] });
        const index = await st.index(rows(ROWS));
        const kept = index.search(rows(3), 4, { keep: (row) => st.median([row]) % 2 === 1 });
        return [kept, index.add(rows(7)), index.search(rows(3), 4, { leaveOut: [0] }), index.toBytes()];
    },
};

const engines = {
    'the core module': {},
    'the module that has everything': { wasm: fileOf('spiraltorch-all.wasm') },
    'shared memory': { wasm: fileOf('spiraltorch-threads-extra.wasm'), threads: 2 },
};

for (const [name, options] of Object.entries(engines)) {
    test(`every call reads an array, its view and a subarray while memory grows, in ${name}`, async () => {
        const ordinary = await load({ gpu: false }), st = await loadGrowing(options);
        const array = st.array('f32', [ROWS, COLS]), padded = st.array('f32', ROWS * COLS + 5);
        array.data.set(numbers);
        padded.data.set(numbers, 3);
        const part = () => padded.data.subarray(3, -2), shape = [ROWS, COLS];
        const forms = [[() => array, { data: numbers, shape }], [() => array.data, numbers], [part, numbers],
            [() => ({ data: part(), shape }), { data: numbers, shape }]];

        for (const [call, run] of Object.entries(calls)) {
            for (const [form, [x, same]] of forms.entries()) {
                assert.deepStrictEqual(await run(st, x), await run(ordinary, () => same), `${call}, form ${form}`);
            }
        }
        st.close();
    });
}

// Later calls reuse the staging block, so that no export runs while their input is brought in.
test('the first call of an engine reads an array while memory grows', async () => {
    const ordinary = await load({ gpu: false });
    for (const [call, run] of Object.entries(calls)) {
        const st = await loadGrowing(engines['the module that has everything']), array = st.array('f32', numbers.length);
        array.data.set(numbers);
        assert.deepStrictEqual(await run(st, () => array), await run(ordinary, () => numbers), call);
    }
});

test('a saved index, ids, groups and quantiles are read from views while memory grows', async () => {
    const st = await loadGrowing({ wasm: fileOf('spiraltorch-all.wasm') });
    const inEngine = (dtype, list) => {
        const array = st.array(dtype, list.length);
        array.data.set(list);
        return array;
    };
    const saved = inEngine('u8', (await st.index([[0], [1], [2], [3]])).toBytes());
    const [search, leaveOut, q] = [inEngine('i32', [1, 2, 3]), inEngine('i32', [1]), inEngine('f64', [0, 0, 1])];

    const index = await st.index(saved.data);
    assert.deepEqual(index.search([0], 2, { search: search.data, leaveOut: leaveOut.data }).values, Float64Array.of(4, 9));
    assert.deepEqual(st.quantile(search.data, q.data), [1, 1, 3]);
    assert.deepEqual(await st.rollingMedian(search.data, 2, { by: q.data, times: search.data }), Float64Array.of(1, 1.5, 3));
});

/** Runs code in a process that can force garbage collection with `await collect()`, and returns what it prints. */
function withCollector(code) {
    const program = `const st = await (await import('${fileOf('spiraltorch.js')}')).load({ gpu: false });
        const collect = async () => { for (let i = 0; i < 3; i++) await new Promise((resolve) => setTimeout(resolve, 1, gc())); }; ${code}`;
    return execFileSync(process.execPath, ['--expose-gc', '--input-type=module', '-e', program], { encoding: 'utf8' }).trim();
}

test('a view keeps its array alive', () => {
    assert.equal(withCollector(`
        const { data } = st.array('f64', 1000);
        data.fill(7);
        await collect();
        st.array('f64', 1000).data.fill(-1);
        process.stdout.write(String(data[500]));`), '7');
});

test('an array is freed once its view is dropped too', () => {
    const ROUNDS = 40, BYTES = 1 << 21;
    const used = withCollector(`
        const use = () => void st.array('u8', ${BYTES}).data.fill(3);
        for (let round = 0; round < ${ROUNDS}; round++) await collect(use());
        process.stdout.write(String(st.array('u8', 1).data.buffer.byteLength));`);
    assert.ok(Number(used) < (ROUNDS * BYTES) / 2, `${used} bytes`);
});
