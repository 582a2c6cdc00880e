#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_index.mjs - times searches of 50,000 x 384 vectors in Node on one thread: float32 with and without the int8 first pass, and int8
// vectors. Checks the results, and prints CPU times as Markdown.
import assert from 'node:assert/strict';
import { load } from '../../build/web/package/spiraltorch.js';
import { printTable } from './report.mjs';
import { timeAll } from './timing.mjs';

const ROWS = 50000, COLS = 384, K = 10, st = await load({ gpu: false }), rows = [];
const normal = () => Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random());
const matrix = (count) => ({ data: new Float32Array(count * COLS).map(normal), shape: [count, COLS] });
const quantized = ({ data, shape }) => ({ data: new Int8Array(data.map((x) => 20 * x)), shape });

const vectors = matrix(ROWS), bytes = quantized(vectors);
for (const metric of ['l2', 'cosine']) {
    const indexes = [await st.index(vectors, { metric }), await st.index(vectors, { metric, firstPass: false }), await st.index(bytes, { metric })];
    for (const count of [1, 32]) {
        const queries = matrix(count), inputs = [queries, queries, quantized(queries)];
        const calls = indexes.map((index, i) => () => index.search(inputs[i], K));
        assert.deepEqual(calls[0](), calls[1]());
        const [coded, full, narrow] = await timeAll(calls);
        rows.push([`${metric}, batch of ${count}`, coded, full, full / coded, narrow]);
    }
    indexes.forEach((index) => index.free());
}
printTable(['Case', 'First pass (ms)', 'Full scan (ms)', 'Speedup', 'int8 vectors (ms)'], rows);
