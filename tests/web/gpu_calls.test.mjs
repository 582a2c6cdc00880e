// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_calls.test.mjs - runs gpu_fft.mjs and gpu_tune.mjs in Chromium, and does their parts that need NumPy or the CLI.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { missing, open } from './browser.mjs';
import { evaluate, needsPython, temporaryFile } from './python.mjs';

const skip = missing('chromium'), program = process.env.SPIRALTORCH;

test("the recorded FFT equals NumPy's", { skip: skip || needsPython.skip }, async (context) => {
    const calls = [8, 510, 1024, 4096].flatMap((length) => [false, true].map((inverse) => ({ shape: [3, length], inverse })));
    const cases = evaluate(`result = []
for options in given:
    x = np.random.default_rng(1).standard_normal(2 * np.prod(options["shape"]), np.float32).astype(float)
    transform = np.fft.ifft if options.get("inverse") else np.fft.fft
    expected = transform(x.view(complex).reshape(options["shape"]), norm=options.get("norm"))
    result.append({"options": options, "input": x, "expected": expected.ravel().view(float)})`,
    [...calls, { shape: [2, 2, 8], norm: 'ortho' }, { shape: [60], norm: 'forward' }, { shape: [5, 1] }]);
    const [{ failed, returned }] = await open('chromium', ['package.html?tests=gpu_fft.mjs'], { routes: { '/numpy.json': () => JSON.stringify(cases) } });
    assert.deepEqual(failed, []);
    context.diagnostic(returned[0]);
});

test('gpu.tune finds a table', { skip }, async (context) => {
    const [{ failed, returned }] = await open('chromium', ['package.html?tests=gpu_tune.mjs']);
    assert.deepEqual(failed, []);
    await context.test('that the CLI installs and plans by', { skip: !program && 'SPIRALTORCH is not set' }, () => {
        const [table] = returned, file = temporaryFile(context, 'saved.json'), env = { ...process.env, SPIRALTORCH_HOME: path.dirname(file) };
        const run = (...words) => execFileSync(program, words, { encoding: 'utf8', env });
        writeFileSync(file, '[]'); // what is saved before a plan has won
        assert.match(run('table', file), /0 entries/);
        writeFileSync(file, table);
        assert.match(run('table', file, '--install', '--trust'), /2 entries/);
        const { source, choice } = JSON.parse(run(...'plan --kind topk --rows 2 --cols 301 -k 3 --caps wgpu:32,256 --json'.split(' ')));
        const { mk, mkd } = JSON.parse(table)[1];
        assert.deepEqual([source, choice.mk, choice.mkd], ['table', mk, mkd]);
    });
});
