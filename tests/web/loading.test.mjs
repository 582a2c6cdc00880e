// SPDX-License-Identifier: AGPL-3.0-or-later
// loading.test.mjs - where Node has a module from, and that all of its memory is of use.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import { test } from 'node:test';
import { howOf, kinds, rowsOf } from '../../build/web/package/arrays.js';
import { compile, Instance } from '../../build/web/package/module.js';
import { select } from '../../build/web/package/pieces.js';
import { load } from '../../build/web/package/spiraltorch.js';

const file = new URL('../../build/web/package/spiraltorch.wasm', import.meta.url);

test('a module comes from an address, as bytes or compiled; anything else is refused', async () => {
    const bytes = await readFile(file), [x] = [new Float32Array([1, 2])];
    const server = http.createServer((request, response) => {
        const isPage = request.url === '/page';
        response.setHeader('content-type', isPage ? 'text/html' : 'application/octet-stream');
        response.statusCode = request.url === '/none' ? 404 : 200;
        response.end(isPage ? '<!doctype html><title>Not found</title>' : bytes);
    });
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = `http://127.0.0.1:${server.address().port}`;
    try {
        for (const wasm of [bytes, await WebAssembly.compile(bytes), `${address}/module`, new URL(`${address}/module`)]) {
            assert.equal((await load({ wasm })).topk(x, 1).indices[0], 1);
        }
        for (const [wasm, message] of [[`${address}/page`, /^wasm: .*\/page answered with text\/html, and not with/], [`${address}/none`, /status 404/],
            [new Uint8Array(8), /^wasm: the module cannot be compiled/], [5, /^wasm: expected a URL/],
            ['file:///none.wasm', /^wasm: .* cannot be read/]]) {
            await assert.rejects(load({ wasm }), { name: 'TypeError', message });
        }
    } finally {
        server.close();
    }
});

test('calls work past 2 GB, where addresses come as negative numbers', async () => {
    const instance = await Instance.create(await compile(new URL('spiraltorch-all.wasm', file))), context = instance.exports.open(1);
    for (let i = 0; i < 2; i++) instance.allocate(1e9); // nobody writes there, so the system gives no memory for it
    assert.ok(instance.lay([1 << 20])[0] < 0);
    instance.useTable(context, '[{"rows": 1, "cols_min": 1, "cols_max": 9, "k_max": 2, "sg": false, "mk": 2, "gain": 0.25}]');
    const request = { kind: kinds.topk, lo: 0, hi: 2, how: howOf(), IndexType: Int32Array };
    assert.deepEqual(select(instance, context, rowsOf(new Float32Array([3, 1, 4])), request), { values: new Float32Array([4, 3]), indices: new Int32Array([2, 0]) });
    assert.throws(() => instance.allocate(2e9), { name: 'RangeError', message: 'no memory for 2000000000 bytes' });
});

test('inputs are copied to the start of a cache line, wherever the block was allocated', async () => {
    const instance = await Instance.create(await compile(file));
    for (let bytes = 16; bytes <= 1 << 20; bytes *= 2) {
        instance.allocate(bytes + 16);
        assert.equal(instance.lay([bytes, 8])[0] % 64, 0);
    }
});

test('a page that only selects stays within its download budget', async () => {
    const sizeOf = async (name) => (await readFile(new URL(name, file))).length, script = await sizeOf('spiraltorch.global.js');
    for (const [name, budget] of [['spiraltorch.wasm', 523000], ['spiraltorch-plain.wasm', 491000], ['spiraltorch-threads.wasm', 578000]]) {
        const size = script + await sizeOf(name);
        assert.ok(size <= budget, `${name} and the script have ${size} bytes`);
    }
});
