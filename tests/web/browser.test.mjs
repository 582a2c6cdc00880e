// SPDX-License-Identifier: AGPL-3.0-or-later
// browser.test.mjs - the package's tests, the site's pages and WebGPU in headless browsers. Besides the planner's choice,
// ST_TEST_GPU_SEQUENCES kernel sequences are compared for each request (Infinity covers every kernel), on ST_TEST_GPU_INPUTS inputs each.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { missing, open } from './browser.mjs';

const { SPIRALTORCH: program, ST_TEST_GPU_SEQUENCES: sequences = 3, ST_TEST_GPU_INPUTS: inputs = 4, ST_TEST_LONG: long = 1 } = process.env;
const seed = process.env.ST_TEST_SEED ?? Date.now() % 1e9;
const tests = `package.html?tests=package.test.mjs,statistics.test.mjs,store.test.mjs,random.test.mjs&ST_TEST_CONFIGS=100&ST_TEST_SEED=${seed}`;
const residentTests = `package.html?tests=gpu_recorded.mjs,gpu_indexer.mjs,gpu_upload.mjs&ST_TEST_LONG=${long}&ST_TEST_SEED=${seed}`;
const threads = ['threads.html', 'threads.html?isolated=0'];

function checkTests({ passed, failed }) {
    assert.deepEqual(failed, []);
    assert.ok(passed.length >= 9, `${passed.length} tests ran`);
}

/** Whether the native program reads a table without a gap. */
function checkTable(table) {
    if (!program) return;
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-')), file = path.join(folder, 'tuner.json');
    try {
        writeFileSync(file, table);
        assert.match(execFileSync(program, ['table', file], { encoding: 'utf8', env: { ...process.env, SPIRALTORCH_HOME: folder } }), /^gaps: none$/m);
    } finally {
        rmSync(folder, { recursive: true, force: true });
    }
}

function checkPages({ failures, answer, features, caption, name, alike, note, table, report, fitsPhone, verdict, wrongPlans }, gpu) {
    assert.deepEqual(failures, []);
    assert.match(answer, /^(0\.99\d*|1\.0+) to 0\.99\d*, in [\d.]+ ms$/); // the largest of a million can round to 1
    assert.match(features, new RegExp(`simd: on .*gpu: ${gpu}`));
    assert.match(caption, /^This is a spectrogram of your text/);
    assert.match(name, /^dog, a kind of canine, a kind of carnivore: 189 kinds$/);
    assert.match(alike, /^(trousers,){9}trousers$|built without the images/);
    assert.match(note, gpu === 'on' ? /^$/ : /^There is no GPU to measure: /);
    assert.match(report, gpu === 'on' ? /Passed on the CPU and on a software adapter/ : /Passed on the CPU. No GPU was tested/);
    assert.equal(report.match(/ ms \|/g).length, gpu === 'on' ? 18 : 12);
    assert.match(report, /^- Version: \d+\.\d+\.\d+$/m);
    assert.equal(report.match(/ ms \| [a-z][\w, ]* \|$/gm)?.length, gpu === 'on' ? 6 : undefined); // the kernels
    assert.ok(fitsPhone);
    assert.match(verdict, /^(The default plan was the fastest|A tuned plan beat the default) in .* measured/);
    assert.match(wrongPlans, /^Wrong and excluded: mk 1, .*The default plan is wrong/);
    checkTable(table);
}

/** Threads, and a page that is not isolated. */
function checkThreads({ page, worker }, alone) {
    for (const got of [page, worker]) assert.deepEqual(got, { threads: { on: true, count: 2, reason: '' }, wrong: 0 });
    assert.deepEqual([alone.page.threads.count, alone.page.wrong], [1, 0]);
    assert.match(alone.page.threads.reason, /^the page is not isolated: .*Cross-Origin-Opener-Policy: same-origin and /);
}

function checkTuner({ error, found, faulty, table, isSame }) {
    assert.equal(error, undefined);
    assert.ok(found.every(({ ns, gain, wrong }) => ns > 0 && gain >= 0 && wrong.length === 0), JSON.stringify(found));
    assert.ok(faulty.every(({ gain, wrong }) => gain === 0 && wrong.length === 1 && /^mk \d/.test(wrong[0])), JSON.stringify(faulty));
    assert.match(table, /"backend":"wgpu","device":"SwiftShader"/);
    assert.ok(isSame, 'a selection by the table');
    checkTable(table);
}

function checkGpu({ error, features, compared, wrong, dispatches, refused, families }) {
    assert.equal(error, undefined);
    assert.deepEqual(features.gpu, { on: true, reason: '' });
    assert.deepEqual(wrong, []);
    assert.ok(dispatches <= 2, `${dispatches} dispatches for 131072 columns`);
    assert.match(refused.k, /^RangeError: k is 4/);
    assert.equal(refused.option, 'TypeError: options: "largest" is not one of sorted, nan, indices');
    assert.equal(refused.closed, 'Error: the engine is closed; load() gives another');
    assert.match(refused.nan, /^RangeError: row 0, column 1 is NaN/);
    assert.match(refused.destroyed, /^RangeError: gpu: .*destroyed/);
    assert.match(refused.lost, /^Error: gpu: the device was lost/);
    assert.deepEqual([refused.cpu, refused.next], [5, 5]);
    assert.ok(Object.keys(families).length > 0, 'no kernel sequence was compared');
    console.log(`# ${compared} answers of ${Object.keys(families).length} sequences of kernels compared`);
}

/** Declares a test unless ST_TEST_BROWSERS, a comma-separated list, leaves its browser out. */
function testIn(browser, ...rest) {
    if (process.env.ST_TEST_BROWSERS?.split(',').includes(browser) ?? true) test(...rest);
}

testIn('chromium', 'Chromium, with WebGPU', { skip: missing('chromium') }, async () => {
    const [own, pages, isolated, alone, gpu, recorded, tuner] = await open('chromium', [tests, 'pages.html', ...threads,
        `gpu.html?sequences=${sequences}&inputs=${inputs}`, residentTests, 'tuner.html']); // tuner.html opens no next page
    checkTests(own);
    checkPages(pages, 'on');
    checkThreads(isolated, alone);
    checkGpu(gpu);
    checkTuner(tuner);
    checkTests(recorded);
});

testIn('firefox', 'Firefox', { skip: missing('firefox-esr') }, async () => {
    const [own, pages, isolated, alone] = await open('firefox', [tests, 'pages.html', ...threads]);
    checkTests(own);
    checkPages(pages, 'th');
    checkThreads(isolated, alone);
});
