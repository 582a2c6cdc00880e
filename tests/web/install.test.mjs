// SPDX-License-Identifier: AGPL-3.0-or-later
// install.test.mjs - the npm archive in an empty project: plain, checked by tsc, in bundles, in Vitest, and from another
// origin. ST_TEST_WEB_PEERS is the folder with the node_modules of tests/web/peers.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { answer } from '../../web/serve.mjs';
import { missing, open } from './browser.mjs';

const work = new URL('../../build/web/', import.meta.url).pathname, peers = process.env.ST_TEST_WEB_PEERS;
const project = mkdtempSync(path.join(tmpdir(), 'spiraltorch-'));
const needs = { skip: peers ? false : 'ST_TEST_WEB_PEERS is not set: no TypeScript and Vite' };

const program = `import { load } from 'spiraltorch';
const st = await load();
const { values, indices } = st.topk(new Float32Array([3, 1, 4, 1, 5]), 2);
console.log(values.join(), indices.join());
`;

function run(file, ...words) {
    return execFileSync(process.execPath, [file, ...words], { cwd: project, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

/** What Node prints, of which nothing may be a warning, except one that a tool always gives. */
function quietly(words, expected = '') {
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: project, encoding: 'utf8' });
    assert.deepEqual([status, stderr], [0, expected], stdout);
    return stdout;
}

const write = (name, text) => writeFileSync(path.join(project, name), text);
const peer = (name) => path.join(peers, 'node_modules', name);

/** Copies what a bundler that leaves it out needs beside its script. */
function bringFiles(to) {
    const folder = path.join(project, 'node_modules/spiraltorch');
    for (const name of readdirSync(folder)) {
        if (/\.wasm$|^(worker|module|numbers)\.js$/.test(name)) copyFileSync(path.join(folder, name), path.join(project, to, name));
    }
}

/** A promise of the right answer, with threads where they can be had, by whatever is called load. */
const ranking = `load({ threads: 2, gpu: false }).then(async (st) => [st.topk(new Float32Array([3, 1, 4, 1, 5]), 2).indices, st.features.threads.count,
    (await st.index({ data: new Float32Array([0, 5, 9]), shape: [3, 1] })).search(new Float32Array([6]), 1).indices].join(' ')).catch(String)`;
const RIGHT = '4,2 2 1';
const report = `.then((body) => fetch('/done', { method: 'POST', body: JSON.stringify(body) })).then((next) => next.text()).then((next) => next && location.assign(next))`;

before(() => {
    const archive = readdirSync(work).find((name) => name.endsWith('.tgz'));
    writeFileSync(path.join(project, 'package.json'), '{ "private": true, "type": "module" }');
    execFileSync('npm', ['install', '--offline', '--no-audit', '--no-fund', path.join(work, archive)], { cwd: project, stdio: 'pipe' });
    writeFileSync(path.join(project, 'main.js'), program);
    if (!peers) return;
    for (const name of ['vite', 'vitest', 'typescript']) symlinkSync(path.join(peers, 'node_modules', name), path.join(project, 'node_modules', name));
});
after(() => rmSync(project, { recursive: true, force: true }));

test('an empty project imports it', () => assert.equal(run('main.js'), '5,4 4,2\n'));

test('tsc accepts what the page shows, and refuses mistakes', needs, () => {
    const tsc = path.join(peers, 'node_modules/typescript/bin/tsc');
    const words = ['--noEmit', '--skipLibCheck', '--strict', '--target', 'es2022', '--module', 'nodenext', '--moduleResolution', 'nodenext', '--lib', 'es2022,dom'];
    writeFileSync(path.join(project, 'good.ts'), `import { load, type SpiralTorch } from 'spiraltorch';
const st: SpiralTorch = await load({ threads: 2 });
const x = new Float32Array(10);
const top: { values: Float32Array; indices: Int32Array } = st.topk(x, 3, { sorted: false, nan: 'least' });
const wide: BigInt64Array = st.window({ data: x, shape: [2, 5] }, 1, 3, { descending: true, indices: BigInt64Array }).indices;
const counts: Int32Array = st.compact(new BigInt64Array(4), 1n, 2).counts;
const rest = st.stream({ dtype: 'u8', hi: 3 }).push(new Uint8Array(5)).finish();
const held: Uint16Array = st.array('f16', [2, 3]).data;
const spectrum: { data: Float32Array; shape: number[] } = await st.rfft({ data: x, shape: [2, 5] }, { axes: [0, 1], norm: 'ortho' });
console.log((await st.irfft(spectrum, { length: 5 })).data, (await st.fft(x, { inverse: true })).shape);
console.log(top, wide, counts, rest, held, st.features.simd.on, st.features.threads.count);
const near: { values: Float64Array; indices: Int32Array } = (await st.index({ data: x, shape: [2, 5] }, { metric: 'dot' })).search(x, 1, { keep: (row) => row > 0 });
const middle: number = st.median([1, null, 3], { nan: 'omit' }), tails: number[] = st.quantile(x, [0.1, 0.9], { method: 'hazen' });
const perRow: Float32Array = st.median({ data: x, dims: [2, 5] }), nested: Float64Array[] = st.quantile([[1], [2]], [0.5]);
const smooth: Float32Array = await st.rollingMedian(x, 3, { minCount: 1 }), bands: Float64Array[] = await st.rollingQuantile([1], [0, 1], 9, { times: [new Date()] });
const best: Float64Array = st.topk([1, 2], 1).values, held32: number | Float32Array = st.median(st.array('f32', 3));
const store = await st.index([[1, 2]], { ids: ['a'], firstPass: false }), file: Uint8Array = store.toBytes();
console.log(store.add([3, 4], { ids: 'b', replace: true }), store.search([1, 1], 1, { search: store.filter(new Set(['a'])), leaveOut: ['b'] }).ids, store.remove('a'));
declare const encoder: { beginComputePass(): object }, buffer: { size: number; destroy(): void };
const prepared = await st.gpu!.prepare('window', { shape: [2, 5], lo: 1, hi: 3, descending: true, values: false, offsets: { input: 4 } });
prepared.record(encoder, { input: buffer, indices: buffer });
await Promise.all([prepared.status(), st.gpu!.viewIndex({ shape: [2, 5], strides: [1, 2] }, { elements: buffer })]);
(await st.gpu!.prepare('fft', { shape: [2, 5], inverse: true, norm: 'ortho' })).record(encoder, { input: buffer, values: buffer });
const { speedup } = await st.gpu!.tune('topk', { shape: [9], k: 2, budget: 1, signal: AbortSignal.abort(), onProgress: ({ plans }) => plans[0].ns });
if (speedup > 1) await load({ table: st.gpu!.table, gpu: { rules: 'radix: 2' } });
await load({ wasm: new URL('https://example.org/a.wasm') });
st.close();
`);
    run(tsc, ...words, 'good.ts');
    write('bare.cts', "import st = require('spiraltorch');\nvoid st.load({ wasm: new Uint8Array(1) });");
    run(tsc, '--noEmit', '--strict', '--module', 'node16', '--lib', 'es2022', 'bare.cts'); // without the DOM's types
    writeFileSync(path.join(project, 'bad.ts'), `import { load } from 'spiraltorch';
const st = await load();
st.topk(['1', '2'], 1);
st.topk(new Float32Array(3), 1, { nan: 'first' });
st.array('f8', 3);
st.median([1, 2], { nan: 'last' });
st.gpu?.prepare('topk', { shape: [3], lo: 0, hi: 1 });
st.gpu?.tune('fft', { shape: [3], k: 1 });
`);
    assert.throws(() => run(tsc, ...words, 'bad.ts'), ({ stdout }) => {
        assert.deepEqual([...new Set(Array.from(stdout.matchAll(/^bad\.ts\((\d+)/gm), (match) => match[1]))], ['3', '4', '5', '6', '7', '8'], stdout);
        return true;
    });
});

test('esbuild bundles it, and says what belongs beside', needs, () => {
    run(path.join(peers, 'node_modules/esbuild/bin/esbuild'), 'main.js', '--bundle', '--format=esm', '--outfile=out/main.js', '--log-level=warning');
    assert.throws(() => run('out/main.js'), /the package's \.wasm files must be next to the bundled script/);
    writeFileSync(path.join(project, 'threads.js'), program.replace('load()', 'load({ threads: 2 })').replace('indices.join()', 'st.features.threads.count'));
    run(path.join(peers, 'node_modules/esbuild/bin/esbuild'), 'threads.js', '--bundle', '--format=esm', '--outfile=out/threads.js', '--log-level=warning');
    bringFiles('out');
    assert.deepEqual([run('out/main.js'), run('out/threads.js')], ['5,4 4,2\n', '5,4 2\n']);
    write('plain.js', `import { load } from 'spiraltorch';\n${ranking}.then(console.log);`);
    for (const format of ['cjs', 'iife']) {
        quietly([peer('esbuild/bin/esbuild'), 'plain.js', '--bundle', `--format=${format}`, `--outfile=out/${format}.cjs`, '--log-level=warning']);
        assert.equal(quietly([`out/${format}.cjs`]), `${RIGHT}\n`);
    }
});

test('Node imports it, and requires it', () => {
    write('imports.js', `import { load } from 'spiraltorch';\n${ranking}.then(console.log);`);
    write('requires.cjs', `const { load } = require('spiraltorch');\n${ranking}.then(console.log);`);
    for (const file of ['imports.js', 'requires.cjs']) assert.equal(quietly([file]), `${RIGHT}\n`);
});

test('Rollup bundles it', needs, () => {
    write('rolled.js', `import { load } from 'spiraltorch';\n${ranking}.then(console.log);`);
    quietly([peer('rollup/dist/bin/rollup'), 'rolled.js', '--silent', '--failAfterWarnings', '-o', 'rolled/main.js', '-p', peer('@rollup/plugin-node-resolve/dist/cjs/index.js')]);
    bringFiles('rolled');
    assert.equal(quietly(['rolled/main.js']), `${RIGHT}\n`);
});

test('Vitest loads it, with jsdom and with happy-dom', needs, () => {
    for (const window of ['jsdom', 'happy-dom']) {
        write(`${window}.spec.js`, `// @vitest-${'environment'} ${window}
import { load } from 'spiraltorch';
import { expect, test } from 'vitest';
test('ranks', async () => expect([typeof document, await ${ranking}]).toEqual(['object', '${RIGHT}']), 60000);`);
    }
    const closing = 'Scripts may close only the windows that were opened by them.\n'; // from happy-dom, even for an empty test
    assert.match(quietly([peer('vitest/vitest.mjs'), 'run', '--no-color'], closing), /Tests {2}2 passed/);
});

test('pages have it by webpack, from another origin and in a service worker; a policy is named', { skip: needs.skip || missing('chromium') }, async () => {
    const server = http.createServer((request, response) => answer(path.join(project, 'node_modules/spiraltorch/'), request, response.setHeader('Access-Control-Allow-Origin', '*')));
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const far = `http://127.0.0.1:${server.address().port}`, tag = '<script src="node_modules/spiraltorch/spiraltorch.global.js"></script>';
    write('packed.js', `import { load } from 'spiraltorch';\n${ranking}${report};`);
    write('pack.cjs', `require(${JSON.stringify(peer('webpack'))})({ mode: 'production', entry: './packed.js', optimization: { minimize: false }, performance: false,
        output: { path: __dirname + '/packed' } }, (error, stats) => process.stderr.write(error?.stack ?? (stats.hasErrors() || stats.hasWarnings() ? stats.toString('errors-warnings') : '')));`);
    write('serving.js', `importScripts('${far}/spiraltorch.global.js');
onmessage = ({ source }) => spiraltorch.load({ wasm: '${far}/spiraltorch.wasm' }).then((st) => st.topk(new Int8Array([1, 9]), 1).indices[0], String).then((found) => source.postMessage(found));`);
    const pages = {
        webpack: '<script src="packed/main.js"></script>',
        script: `<script src="${far}/spiraltorch.global.js" crossorigin></script><script>spiraltorch.${ranking}${report}</script>`,
        module: `<script type="module">import { load } from '${far}/spiraltorch.js'; ${ranking}${report}</script>`,
        service: `<script>new Promise((resolve) => { navigator.serviceWorker.onmessage = ({ data }) => resolve(data);
            navigator.serviceWorker.register('serving.js').then(() => navigator.serviceWorker.ready).then(({ active }) => active.postMessage(0), (error) => resolve(String(error))); })${report}</script>`,
        policy: `<meta http-equiv="Content-Security-Policy" content="script-src 'self' 'unsafe-inline'">${tag}<script>spiraltorch.${ranking}${report}</script>`,
    };
    try {
        quietly(['pack.cjs']);
        server.prependListener('request', (_, response) => response.setHeader('Cross-Origin-Resource-Policy', 'cross-origin'));
        for (const [name, page] of Object.entries(pages)) write(`${name}.html`, `<!doctype html>${page}`);
        const found = await open('chromium', Object.keys(pages).map((name) => `../project/${name}.html`), { project: `${project}/` });
        assert.match(found.pop(), /^TypeError: wasm: .*'wasm-unsafe-eval'$/);
        assert.deepEqual(found, [RIGHT, RIGHT, RIGHT, 1]);
    } finally {
        server.closeAllConnections();
        server.close();
    }
});

test('Vite bundles it, with its modules and its worker beside', needs, async (context) => {
    writeFileSync(path.join(project, 'index.html'), '<!doctype html><script type="module" src="/page.js"></script>');
    writeFileSync(path.join(project, 'page.js'), `import { load } from 'spiraltorch';
load({ threads: 2 }).then(({ features }) => features.threads, String).then((body) => fetch('/done', { method: 'POST', body: JSON.stringify(body) }));
`);
    run(path.join(peers, 'node_modules/vite/bin/vite.js'), 'build', '--base', './', '--target', 'es2022', '--logLevel', 'warn');
    const built = readdirSync(path.join(project, 'dist/assets'));
    assert.equal(built.filter((name) => /^spiraltorch(-plain|-threads|-all)?-.*\.wasm$/.test(name)).length, 5, built.join());
    if (missing('chromium')) context.skip(missing('chromium'));
    else assert.deepEqual((await open('chromium', ['../project/index.html'], { project: path.join(project, 'dist/') }))[0], { on: true, count: 2, reason: '' });
});
