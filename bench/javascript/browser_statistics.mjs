#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_statistics.mjs - times medians in Node on one thread, compared with d3-array. Checks the results, and prints CPU times as Markdown.
//     node bench/javascript/browser_statistics.mjs FOLDER     FOLDER/node_modules has d3-array
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { load } from '../../build/web/package/spiraltorch.js';
import { printTable } from './report.mjs';
import { timeAll } from './timing.mjs';

if (process.argv.length !== 3 || process.argv[2].startsWith('-')) {
    console.log('usage: node bench/javascript/browser_statistics.mjs FOLDER\nFOLDER/node_modules has d3-array');
    process.exit(process.argv[2] === '--help' ? 0 : 2);
}
const d3 = await import(pathToFileURL(path.resolve(process.argv[2], 'node_modules/d3-array/src/index.js'))), st = await load({ gpu: false });
const COUNT = 1_000_001, MIDDLE = COUNT >> 1, rows = [];
for (const Type of [Float32Array, Float64Array, Array]) {
    const x = Type.from({ length: COUNT }, Math.random);
    const calls = [() => st.median(x), () => d3.quickselect(x.slice(), MIDDLE)[MIDDLE], () => d3.median(x)];
    if (new Set(calls.map((call) => call())).size > 1) throw new Error(`the medians of a ${Type.name} differ`);
    const [own, ...others] = await timeAll(calls);
    rows.push([`\`${Type.name}\``, own, ...others, Math.min(...others) / own]);
}
printTable(['Input', 'spiraltorch (ms)', 'd3.quickselect (ms)', 'd3.median (ms)', 'Speedup'], rows);
