// SPDX-License-Identifier: AGPL-3.0-or-later
// guide.test.mjs - the manual's examples, as they are written. Those of web/README.md run in Chromium with the real ONNX Runtime Web and
// TensorFlow.js. ST_TEST_WEB_PEERS is the folder with the node_modules of tests/web/peers.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { linearModel } from '../../bench/javascript/onnx_models.mjs';
import { missing, open } from './browser.mjs';
import { randomFrom, select } from './reference.mjs';

const peers = process.env.ST_TEST_WEB_PEERS, VOCABULARY = 151936, K = 50;

test("the guide's examples select from a model's logits, and read back only the indices", {
    skip: peers ? missing('chromium') : 'ST_TEST_WEB_PEERS is not set: no ONNX Runtime Web and TensorFlow.js',
}, async () => {
    // Small integers make the logits exact in any order of summation.
    const random = randomFrom(1), states = [[3, -1, 4, 1], [-5, 9, 2, -6]];
    const weights = Float32Array.from({ length: 4 * VOCABULARY }, () => random.below(201) - 100);
    const routes = { '/tests/model.onnx': () => linearModel(weights, 4), '/tests/weights.bin': () => new Uint8Array(weights.buffer),
        '/tests/states.json': () => JSON.stringify(states) };
    const guide = readFileSync(new URL('../../web/README.md', import.meta.url), 'utf8');
    for (const [, code, name] of guide.matchAll(/^```js\n(\/\/ (\w+\.js)\n[^]*?)^```/gm)) routes[`/tests/${name}`] = () => code;

    const expected = states.map((hidden) => {
        const data = Float32Array.from({ length: VOCABULARY }, (_, col) => hidden.reduce((sum, value, row) => sum + value * weights[row * VOCABULARY + col], 0));
        const { indices } = select({ kind: 'topk', dtype: 'f32', data, rows: 1, cols: VOCABULARY, k: K, sorted: true, nan: 'greatest' });
        return { ids: indices, readbacks: 1, bytesRead: 4 * K };
    });
    assert.deepEqual(await open('chromium', ['guide.html'], { project: `${peers}/node_modules/`, routes }), [{ onnx: expected, tensorflow: expected }]);
});

test("the guide's examples for the CPU give the results in their comments", async () => {
    const page = readFileSync(new URL('../../docs/guide/javascript.md', import.meta.url), 'utf8').split('\n## ')[0];
    const code = [...page.matchAll(/^```js\n([^]*?)^```/gm)].map((block) => block[1]).join('');
    const shown = [...code.matchAll(/^const (.*?) = .*\/\/ (.*)$/gm)];
    const program = code.replace("'spiraltorch'", JSON.stringify(new URL('../../build/web/package/spiraltorch.js', import.meta.url)))
        + `export const found = [${shown.flatMap((line) => line[1].match(/\w+/g))}];`
        + `export const expected = [${shown.flatMap((line) => line[2].split(' and '))}];`;
    const { found, expected } = await import(`data:text/javascript,${encodeURIComponent(program)}`);
    assert.ok(expected.length >= 7);
    assert.deepEqual(found.map(String), expected.map(String));
});
