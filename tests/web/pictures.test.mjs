// SPDX-License-Identifier: AGPL-3.0-or-later
// pictures.test.mjs - the fractal canvas, and the mammals beside what the native program makes of them.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { before, test } from 'node:test';
import init, { FractalCanvas, palettes } from '../../build/web/package/canvas.js';
import { Hierarchy, readPairs } from '../../build/web/package/hierarchy.js';
import { Disk } from '../../web/mammals/disk.js';

const program = process.env.SPIRALTORCH, mammals = new URL('../../web/mammals/pairs.tsv', import.meta.url);
before(() => init());

test('a thousand frames keep their memory and their place', () => {
    const fractal = new FractalCanvas(8, 32, 16, { palette: 'grey' }), relation = new Float32Array(32 * 16);
    let first;
    for (let frame = 0; frame < 1000; frame++) {
        relation.fill(frame % 2);
        relation[0] = 0.5;
        fractal.push(relation, { coherence: 0.5, depth: frame % 3 });
        const pixels = fractal.refresh();
        first ??= pixels;
        assert.equal(pixels, first);
    }
    assert.ok(first.length === 32 * 16 * 4 && first[3] === 255);
    fractal.range(-1, 1);
    relation.fill(1);
    for (let i = 0; i < 8; i++) fractal.push(relation);
    assert.deepEqual(Array.from(fractal.refresh().subarray(0, 4)), [255, 255, 255, 255]);
    fractal.free();
    assert.throws(() => fractal.refresh(), /freed/);
});

test('an empty ring renders as a transparent canvas', () => {
    globalThis.ImageData ??= class { constructor(data, width, height) { Object.assign(this, { data, width, height }); } };
    const frames = [], canvas = { getContext: () => ({ putImageData: (image) => frames.push(Array.from(image.data)) }) };
    const fractal = new FractalCanvas(64, 2, 1, { palette: 'grey' });
    fractal.render(canvas);
    fractal.push(Float32Array.of(0, 1));
    fractal.render(canvas);
    assert.deepEqual(frames, [[0, 0, 0, 0, 0, 0, 0, 0], [0, 0, 0, 255, 255, 255, 255, 255]]);
});

test('what a picture refuses is named', () => {
    assert.ok(palettes().includes('aurora'));
    assert.throws(() => new FractalCanvas(8, 32, 16, { palette: 'mud' }), { name: 'TypeError', message: /^palette: "mud" is not one of grey, / });
    assert.throws(() => new FractalCanvas(8, 32, 16, { colours: 'grey' }), { name: 'TypeError', message: 'options: "colours" is not one of rows, cols, palette' });
    assert.throws(() => new FractalCanvas(0, 32, 16), { name: 'RangeError', message: /capacity/ });
    const fractal = new FractalCanvas(2, 4, 4);
    assert.throws(() => fractal.refresh(), /empty/);
    assert.throws(() => fractal.push(new Float32Array(3)), { name: 'RangeError', message: 'relation: has 3 elements, and not 4 x 4' });
    assert.throws(() => fractal.push(new Float32Array(16).fill(NaN)), { name: 'RangeError' });
    assert.throws(() => new Hierarchy(3, Int32Array.of(0, 7)), { name: 'RangeError' });
    assert.throws(() => readPairs('a\tb\nc'), { message: /^line 2: / });
});

test("the mammals end in the native program's places", { skip: program ? false : 'SPIRALTORCH names no program' }, () => {
    const epochs = 40, { names, pairs } = readPairs(readFileSync(mammals, 'utf8')), hierarchy = new Hierarchy(names.length, pairs, { epochs });
    while (hierarchy.next());
    const written = execFileSync(program, ['embed', '--quiet', '--dim', '2', '--epochs', String(epochs), '--comment', '#', mammals.pathname], { encoding: 'utf8' });
    const lines = written.trimEnd().split('\n').map((line) => line.split('\t'));
    assert.deepEqual(lines.map(([name]) => name), names);
    assert.deepEqual(Float32Array.from(lines.flatMap(([, x, y]) => [Number(x), Number(y)])), Float32Array.from(hierarchy.points));
});

test('no mammal is drawn at the rim, and a chosen tree fills the disk', () => {
    const { names, pairs } = readPairs(readFileSync(mammals, 'utf8')), hierarchy = new Hierarchy(names.length, pairs), parents = new Int32Array(names.length).fill(-1);
    while (hierarchy.next());
    for (let i = pairs.length - 2; i >= 0; i -= 2) parents[pairs[i]] = pairs[i + 1];
    const disk = new Disk(900, parents, names.indexOf('mammal')), { places } = disk;
    const away = (node, x, y) => Math.hypot(places[2 * node] - x, places[2 * node + 1] - y);
    for (const node of [disk.chosen, names.indexOf('dog'), ...Array.from({ length: 19 }, (_, i) => 61 * (i + 1))]) {
        disk.choose(node);
        disk.draw(hierarchy.points);
        assert.ok(names.every((_, each) => away(each, 450, 450) < 446), names[node]);
        assert.equal(disk.nearest(places[2 * node], places[2 * node + 1]), node);
        const lonely = disk.tree.filter((one) => disk.tree.every((other) => other === one || away(other, places[2 * one], places[2 * one + 1]) >= 10));
        assert.ok(2 * lonely.length >= disk.tree.length || disk.tree.length > 300, names[node]); // the four largest have no such room
    }
});
