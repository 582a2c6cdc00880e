// SPDX-License-Identifier: AGPL-3.0-or-later
// serve.test.mjs - the program that shows the pages, as somebody starts it; a copy of it lies where no pages are built.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const program = fileURLToPath(new URL('../../web/serve.mjs', import.meta.url));

/** What a program that ends by itself says, and with which status. */
function run(file, ...words) {
    return new Promise((resolve) => execFile(process.execPath, [file, ...words], { timeout: 900000 },
        (error, stdout, stderr) => resolve({ status: error?.code ?? 0, stdout, stderr })));
}

test('what it cannot do is said in a line', async () => {
    const help = await run(program, '--help');
    assert.deepEqual([help.status, help.stderr], [0, '']);
    assert.match(help.stdout, /^usage: node web\/serve.mjs \[PORT\]\n/);
    for (const words of [['65536'], ['--port', '80'], ['8o'], ['']]) {
        const { status, stderr } = await run(program, ...words);
        assert.deepEqual([status, stderr.split('\n')[0]], [2, `serve.mjs: ${words.join(' ')}: expected one port, from 0 to 65535`]);
    }
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-')), copy = path.join(folder, 'web/serve.mjs'), other = http.createServer();
    try {
        mkdirSync(path.dirname(copy));
        cpSync(program, copy);
        assert.deepEqual(await run(copy, '0'), { status: 1, stdout: '', stderr: 'serve.mjs: build/web/site has no pages yet; sh tools/build_web.sh makes them\n' });
        await new Promise((resolve) => other.listen(0, '127.0.0.1', resolve));
        const { port } = other.address(), { status, stderr } = await run(program, String(port));
        assert.deepEqual([status, stderr], [1, `serve.mjs: port ${port} is taken; node web/serve.mjs 0 picks a free one\n`]);
    } finally {
        other.close();
        rmSync(folder, { recursive: true });
    }
});

test('pages come with the headers that threads need, and a folder gets its slash', async () => {
    const server = spawn(process.execPath, [program, '0'], { stdio: ['ignore', 'pipe', 'inherit'] });
    try {
        const address = String(await new Promise((resolve) => server.stdout.once('data', resolve))).trim(), page = await fetch(address);
        assert.match(await page.text(), /<title>SpiralTorch in the browser<\/title>/);
        assert.equal(page.headers.get('cross-origin-opener-policy'), 'same-origin');
        assert.equal((await fetch(new URL('none', address))).status, 404);
        const tuner = await fetch(new URL('tuner?a=1', address));
        assert.deepEqual([tuner.status, tuner.url], [200, `${address}tuner/?a=1`]);
    } finally {
        server.kill();
    }
});
