#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// browser.mjs - times top-k and vector search in Node on one thread, compared with ONNX Runtime Web, TensorFlow.js (WebAssembly) and plain
// JavaScript. Times include copying into and out of the modules. Checks the results, and prints the median CPU time of 5 rounds as Markdown.
//     node bench/javascript/browser.mjs [FOLDER [MODULE]]     FOLDER/node_modules has onnxruntime-web, @tensorflow/tfjs and @tensorflow/tfjs-backend-wasm
import { createRequire } from 'node:module';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { load } from '../../build/web/package/spiraltorch.js';
import { topkModel } from './onnx_models.mjs';
import { printSummary, printTable } from './report.mjs';
import { timeAll } from './timing.mjs';

const shapes = [[1, 131072, 100], [1, 1048576, 64], [8, 65536, 1024], [1024, 4096, 64], [10000, 128, 32], [1, 32000, 50]];

/** The k largest by a heap of positions whose root is the least that is kept. */
function byHeap(x, rows, cols, k) {
    const values = new Float32Array(rows * k), heap = new Float32Array(k), places = new Int32Array(k), indices = new Int32Array(rows * k);
    const sink = (at, value, place, size) => {
        for (let child; (child = 2 * at + 1) < size; at = child) {
            if (child + 1 < size && heap[child + 1] < heap[child]) child++;
            if (heap[child] >= value) break;
            heap[at] = heap[child];
            places[at] = places[child];
        }
        heap[at] = value;
        places[at] = place;
    };
    for (let row = 0; row < rows; row++) {
        const base = row * cols;
        for (let i = 0; i < k; i++) {
            heap[i] = x[base + i];
            places[i] = i;
        }
        for (let i = (k >> 1) - 1; i >= 0; i--) sink(i, heap[i], places[i], k);
        for (let i = k; i < cols; i++) if (x[base + i] > heap[0]) sink(0, x[base + i], i, k);
        for (let size = k; size > 0; size--) {
            values[row * k + size - 1] = heap[0];
            indices[row * k + size - 1] = places[0];
            sink(0, heap[size - 1], places[size - 1], size - 1);
        }
    }
    return { values, indices };
}

/** Hoare's selection on positions, then a sort of those that are kept. */
function byQuickselect(x, rows, cols, k) {
    const values = new Float32Array(rows * k), indices = new Int32Array(rows * k), order = new Int32Array(cols);
    for (let row = 0; row < rows; row++) {
        const own = x.subarray(row * cols, (row + 1) * cols);
        for (let i = 0; i < cols; i++) order[i] = i;
        for (let left = 0, right = cols - 1; left < right;) {
            const pivot = own[order[(left + right) >> 1]];
            let i = left, j = right;
            while (i <= j) {
                while (own[order[i]] > pivot) i++;
                while (own[order[j]] < pivot) j--;
                if (i <= j) {
                    const place = order[i];
                    order[i++] = order[j];
                    order[j--] = place;
                }
            }
            if (k - 1 <= j) right = j;
            else if (k - 1 >= i) left = i;
            else break;
        }
        order.subarray(0, k).sort((a, b) => own[b] - own[a]).forEach((place, i) => {
            indices[row * k + i] = place;
            values[row * k + i] = own[place];
        });
    }
    return { values, indices };
}

/** The nearest by squared distance, as one would write it: a loop, and a sorted list of the best so far. */
function byLoop(vectors, rows, cols, queries, k) {
    const count = queries.length / cols, indices = new Int32Array(count * k), best = new Float64Array(k);
    for (let query = 0; query < count; query++) {
        const own = queries.subarray(query * cols, (query + 1) * cols), found = indices.subarray(query * k);
        best.fill(Infinity);
        for (let row = 0, at = 0; row < rows; row++) {
            let sum = 0, place = k - 1;
            for (let col = 0; col < cols; col++) {
                const difference = own[col] - vectors[at++];
                sum += difference * difference;
            }
            if (sum >= best[place]) continue;
            for (; place > 0 && best[place - 1] > sum; place--) {
                best[place] = best[place - 1];
                found[place] = found[place - 1];
            }
            best[place] = sum;
            found[place] = row;
        }
    }
    return { indices };
}
const searchers = { loop: (...held) => (queries, k) => byLoop(...held, queries, k) };

async function onnx(folder) {
    const ort = createRequire(path.join(folder, 'x.js'))('onnxruntime-web');
    ort.env.wasm.numThreads = 1;
    const session = await ort.InferenceSession.create(topkModel(), { executionProviders: ['wasm'] });
    return async (x, rows, cols, k) => {
        const { V, I } = await session.run({ X: new ort.Tensor('float32', x, [rows, cols]), K: new ort.Tensor('int64', new BigInt64Array([BigInt(k)]), [1]) });
        return { values: V.data, indices: I.data };
    };
}

async function tensorflow(folder) {
    const require = createRequire(path.join(folder, 'x.js')), tf = require('@tensorflow/tfjs'), wasm = require('@tensorflow/tfjs-backend-wasm');
    wasm.setWasmPaths(`${path.join(folder, 'node_modules/@tensorflow/tfjs-backend-wasm/dist')}/`);
    await tf.setBackend('wasm');
    await tf.ready();
    searchers.tensorflow = (vectors, rows, cols) => { // |x|^2 - 2 q x has the order of the squared distances
        const held = tf.tensor2d(vectors, [rows, cols]), turned = tf.transpose(held), halves = tf.mul(tf.sum(tf.square(held), 1), 0.5);
        return (queries, k) => ({ indices: tf.tidy(() => tf.topk(tf.sub(tf.matMul(tf.tensor2d(queries, [queries.length / cols, cols]), turned), halves), k).indices.dataSync().slice()) });
    };
    return async (x, rows, cols, k) => {
        const input = tf.tensor2d(x, [rows, cols]), { values, indices } = tf.topk(input, k), answer = { values: values.dataSync().slice(), indices: indices.dataSync().slice() };
        tf.dispose([input, values, indices]);
        return answer;
    };
}

/** A package and its version, as it lies in the folder. */
function versionOf(folder, name) {
    const { version } = JSON.parse(readFileSync(path.join(folder, 'node_modules', name, 'package.json')));
    return `${name} ${version}`;
}

/** Prints rows of a name, our time, the peers' times and the speedup. */
function report(peers, rows) {
    printTable(['Case', ...['spiraltorch', ...peers].map((name) => `${name} (ms)`), 'Speedup'], rows);
    printSummary(rows.map((row) => [row[0], row.at(-1)]));
}

if (process.argv[2]?.startsWith('-')) {
    console.log('usage: node bench/javascript/browser.mjs [FOLDER [MODULE]]\nFOLDER/node_modules has the packages to compare with; MODULE is another spiraltorch.wasm');
    process.exit(process.argv[2] === '--help' ? 0 : 2);
}
const folder = process.argv[2] && path.resolve(process.argv[2]), st = await load(process.argv[3] ? { wasm: pathToFileURL(process.argv[3]) } : {});
const rivals = { heap: byHeap, quickselect: byQuickselect }, versions = [`Node ${process.versions.node}`];
for (const [name, packageName, make] of [['onnxruntime', 'onnxruntime-web', onnx], ['tensorflow', '@tensorflow/tfjs-backend-wasm', tensorflow]]) {
    if (!folder || !existsSync(path.join(folder, 'node_modules'))) continue;
    try {
        rivals[name] = await make(folder);
        versions.push(versionOf(folder, packageName));
    } catch (error) {
        console.error(`${name} is left out: ${error.message}`);
    }
}
console.log(`Peers: ${versions.join(', ')}.\n\n### Top-k\n`);
const selections = [];
for (const [rows, cols, k] of shapes) {
    const x = Float32Array.from({ length: rows * cols }, () => Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random()));
    const topk = () => st.topk({ data: x, shape: [rows, cols] }, k), own = topk();
    for (const [name, run] of Object.entries(rivals)) {
        const { values } = await run(x, rows, cols, k);
        if (values.some((value, i) => value !== own.values[i])) throw new Error(`${name} has another answer for ${rows} x ${cols}, k ${k}`);
    }
    const times = await timeAll([topk, ...Object.values(rivals).map((run) => () => run(x, rows, cols, k))]);
    selections.push([`top ${k} of ${rows}x${cols}`, ...times, Math.min(...times.slice(1)) / times[0]]);
}
report(Object.keys(rivals), selections);

const ROWS = 100000, COLS = 64, K = 10, vectors = Float32Array.from({ length: ROWS * COLS }, Math.random);
const index = await st.index({ data: vectors, shape: [ROWS, COLS] }), others = Object.values(searchers).map((make) => make(vectors, ROWS, COLS));
console.log('### Vector search\n');
const searches = [];
for (const count of [1, 100]) {
    const queries = Float32Array.from({ length: count * COLS }, Math.random), search = () => index.search({ data: queries, shape: [count, COLS] }, K);
    if (others.some((other) => other(queries, K).indices[0] !== search().indices[0])) throw new Error('the nearest rows differ');
    const [own, ...times] = await timeAll([search, ...others.map((other) => () => other(queries, K))]);
    searches.push([`batch of ${count}`, own, ...times, Math.min(...times) / own]);
}
report(Object.keys(searchers), searches);
