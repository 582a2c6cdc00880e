#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_threads.mjs - times top-k in Node on one thread and on several: zero-copy for an st.array, and for a typed array that is copied.
// Prints the lower quartile of the wall times of interleaved runs as Markdown.
//     node bench/javascript/browser_threads.mjs [THREADS]     the default is 2
import { load } from '../../build/web/package/spiraltorch.js';
import { printTable } from './report.mjs';

const shapes = [[1024, 4096, 64], [10000, 128, 32], [8, 65536, 1024], [1, 1048576, 64], [1, 131072, 100]];
const RUNS = 21, LEAST_MS = 3, WARM_MS = 400;

/** Milliseconds of one call, over so many. */
function time(call, calls) {
    const start = performance.now();
    for (let i = 0; i < calls; i++) call();
    return (performance.now() - start) / calls;
}

const threads = Number(process.argv[2] ?? 2), engines = [await load(), await load({ threads })];
if (!engines[1].features.threads.on) throw new Error(`there is one thread: ${engines[1].features.threads.reason}`);
const table = [];
for (const [rows, cols, k] of shapes) {
    const data = Float32Array.from({ length: rows * cols }, () => Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random()));
    const calls = engines.map((st) => {
        const x = st.array('f32', [rows, cols]);
        x.data.set(data);
        return () => st.topk(x, k);
    }).concat(engines.map((st) => () => st.topk({ data, shape: [rows, cols] }, k)));
    const repeats = Math.ceil(LEAST_MS / time(calls[0], 3)), end = performance.now() + WARM_MS, times = calls.map(() => []);
    while (performance.now() < end) calls.forEach((call) => time(call, repeats));
    for (let run = 0; run < RUNS; run++) calls.forEach((call, at) => times[at].push(time(call, repeats)));
    const [one, several, copied, severalCopied] = times.map((all) => all.sort((a, b) => a - b)[RUNS >> 2]);
    table.push([`top ${k} of ${rows}x${cols}`, one, several, one / several, copied, severalCopied, copied / severalCopied]);
}
printTable(['Case', ...['`st.array`', 'Copied'].flatMap((input) => [`${input}, 1 thread (ms)`, `${threads} threads (ms)`, 'Speedup'])], table);
