// SPDX-License-Identifier: AGPL-3.0-or-later
// mesh.test.mjs - mesh.js by itself, and two Chromium tabs that train with a Python agent on the loopback. ST_TEST_MESH_PYTHON names a Python
// with the package, pyzmq and websockets. With ST_TEST_MESH_STEPS of 3000 or more, the model must match central training.
// ST_TEST_SCREENSHOT names a PNG file for a screenshot of a tab.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Agent } from '../../build/web/package/mesh.js';
import { accuracy } from '../../web/mesh/classifier.js';
import { missing, withTabs } from './browser.mjs';

const { ST_TEST_MESH_PYTHON: python = 'python3', ST_TEST_MESH_STEPS: steps = 90, ST_TEST_SCREENSHOT: screenshot } = process.env;
const example = fileURLToPath(new URL('../../examples/python/mesh_with_browsers.py', import.meta.url));
const lacksPython = spawnSync(python, ['-c', 'import numpy, spiraltorch.mesh, websockets.asyncio, zmq']).status !== 0;

test('invalid arguments are named', async () => {
    const w = new Float32Array(2);
    for (const [model, options, message] of [
        [[w], {}, /^model: expected an object/], [{ w: [1] }, {}, /^model: "w" is an Array/], [{ w: Float32Array.of(NaN) }, {}, /"w" has NaN/],
        [{ a: w, b: w.subarray(1) }, {}, /"a" and "b" overlap/], [{ w }, { id: -1 }, /^id:/], [{ w }, { share: 0 }, /^share:/],
        [{ w }, { damping: 2 }, /damping: 2/], [{ w }, { joins: 1 }, /^joins:/], [{ w }, { listen: 'x' }, /"listen" is not one of/],
        [{ w }, { neighbours: 'tcp://127.0.0.1:1' }, /^neighbours: expected/], [{ w }, { neighbours: 'ws://127.0.0.1:1/?token=x' }, /use the option token/],
        [{ w }, { neighbours: 'ws://mesh.invalid:1', token: 'x' }, /needs wss/], [{ w }, { neighbours: 'wss://mesh.invalid:1' }, /and a token/],
    ]) await assert.rejects(Agent.create(model, options), { message });
});

test('an agent without neighbors keeps its changes, and survives a NaN', async () => {
    const w = Float32Array.of(1, 2), agent = await Agent.create(new Map([['w', w]]), { id: 2n ** 63n });
    w[0] = NaN;
    assert.throws(() => agent.step(), { name: 'RangeError', message: /"w" has NaN/ });
    w[0] = -0.25;
    agent.step();
    await agent.settle();
    assert.deepEqual([[...w], agent.neighbours, agent.scale, agent.id], [[-0.25, 2], [], 1, 2n ** 63n]);
    agent.close();
    assert.throws(() => agent.step(), /closed/);
});

test('agents get different ids without the global crypto, as in Node 18', async (t) => {
    const original = Object.getOwnPropertyDescriptor(globalThis, 'crypto');
    delete globalThis.crypto;
    t.after(() => original && Object.defineProperty(globalThis, 'crypto', original));
    const agents = [await Agent.create({ w: Float32Array.of(1) }), await Agent.create({ w: Float32Array.of(1) })];
    assert.notEqual(agents[0].id, agents[1].id);
    for (const agent of agents) agent.close();
});

test('random frames from a neighbor change nothing, and are reported', async (t) => {
    const sockets = [], original = Object.getOwnPropertyDescriptor(globalThis, 'WebSocket');
    Object.defineProperty(globalThis, 'WebSocket', { configurable: true, value: class { constructor() { sockets.push(this); } close() {} } });
    t.after(() => original ? Object.defineProperty(globalThis, 'WebSocket', original) : delete globalThis.WebSocket);
    let state = 1;
    const below = (limit) => (state = state * 48271 % 2147483647) % limit;
    const w = Float32Array.of(1, 2), warnings = [];
    const agent = await Agent.create({ w }, { id: 5, neighbours: 'ws://127.0.0.1:1', onWarning: (text) => warnings.push(text) });
    t.after(() => agent.close());
    sockets[0].send = () => {};
    for (let count = 0; count < 500; count++) {
        const start = ['', 'id', 'no', 'STgm\x01', 'STgm\x02\x04', 'STgm\x02\x05', 'STgm\x02\x06'][below(7)];
        const length = [0, 1, 9, 10, 104, 176, 200, 900, 5000][below(9)];
        const frame = Uint8Array.from({ length }, (_, at) => at < start.length ? start.charCodeAt(at) : below(4) ? 0 : below(256));
        sockets[0].onmessage({ data: below(20) ? frame.buffer : start });
        agent.step();
    }
    assert.deepEqual([...w], [1, 2]);
    assert.ok(warnings.some((text) => /too large/.test(text)) && warnings.length > 3);
});

/** Makes the first two WebSockets lead to each other, with the greeting that a listener would send. Their agents need the ids 0 and 1. */
function joinSockets(t) {
    const sockets = [], original = Object.getOwnPropertyDescriptor(globalThis, 'WebSocket');
    class Socket {
        bufferedAmount = 0;
        constructor() { sockets.push(this); }
        send(frame) { sockets.find((each) => each !== this).onmessage?.({ data: frame.buffer }); }
        close() {}
    }
    Object.defineProperty(globalThis, 'WebSocket', { configurable: true, value: Socket });
    t.after(() => original ? Object.defineProperty(globalThis, 'WebSocket', original) : delete globalThis.WebSocket);
    return () => sockets.forEach((socket, id) => socket.onmessage({ data: Uint8Array.of(...Buffer.from('id'), 1 - id, 0, 0, 0, 0, 0, 0, 0).buffer }));
}

for (const [steps, expected] of [[[100, 200], 1], [[200, 100], 1], [[100, 103], 0]]) {
    test(`after ${steps.join(' and ')} steps, settle warns ${expected} times of an uneven finish`, async (t) => {
        const greet = joinSockets(t), models = steps.map(() => new Float32Array(1)), warnings = steps.map(() => []), agents = [];
        for (const [id, w] of models.entries()) {
            agents.push(await Agent.create({ w }, { id, neighbours: 'ws://127.0.0.1:1', share: 1, onWarning: (text) => warnings[id].push(text) }));
            t.after(() => agents[id].close());
        }
        greet();
        for (let step = 0; step < Math.max(...steps); step++) {
            agents.forEach((agent, id) => {
                const updates = Number(step < steps[id]);
                models[id][0] += updates;
                agent.step(updates);
            });
        }

        for (let round = 0; round < 2; round++) await Promise.all(agents.map((agent) => agent.settle({ tolerance: 1e-4 })));
        assert.deepEqual(warnings.map((each) => each.length), [expected, expected]);
        for (const text of warnings.flat()) assert.match(text, /stop training while another went on.*harmless with IID data/);
    });
}

/** Opens the demo page, and starts it. Its latest report is `last`. */
async function join(browser, address, token, label) {
    const tab = await browser.open('/site/mesh/index.html');
    await tab.evaluate(`addEventListener('report', ({ detail }) => { globalThis.last = detail; });
        for (const [name, value] of Object.entries(${JSON.stringify({ address, token, label })})) document.forms[0].elements[name].value = value;
        document.getElementById('start').click()`);
    return tab;
}

const skip = missing('chromium') || (lacksPython && 'no Python with spiraltorch, NumPy, pyzmq and websockets');

test('two tabs and a Python agent reach one model, with a tab closed and reopened', { skip }, async (t) => {
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-mesh-')), tokens = path.join(folder, 'tokens');
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const token = execFileSync(python, ['-m', 'spiraltorch.mesh', 'token', tokens], { encoding: 'utf8' }).trim();
    await withTabs(async (browser) => {
        const child = spawn(python, [example, '--listen', 'ws://127.0.0.1:*', '--origin', browser.origin, '--tokens', tokens], { stdio: ['pipe', 'pipe', 'inherit'] });
        t.after(() => child.kill());
        const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
        const expect = async (pattern) => {
            for (let line; !(line = await lines.next()).done;) if (pattern.test(line.value)) return pattern.exec(line.value);
            throw new Error(`the Python agent ended before printing ${pattern}`);
        };
        const [, address] = await expect(/^listening on (.*)/);

        const stranger = await join(browser, address, 'wrong', 1);
        await stranger.until('/the token is missing or not valid/.test(document.getElementById("warning").value)');
        await stranger.close();

        const tabs = [await join(browser, address, token, 1), await join(browser, address, token, 2)];
        await tabs[1].until(`globalThis.last?.steps >= ${steps / 3}`);
        await tabs[1].close();
        tabs[1] = await join(browser, address, token, 2);
        await tabs[1].until(`globalThis.last?.steps >= ${2 * steps / 3}`);
        if (screenshot) writeFileSync(screenshot, await tabs[1].screenshot());
        child.stdin.write('\n');
        await expect(/^paused/);
        for (const tab of tabs) await tab.evaluate('document.getElementById("finish").click()');
        for (const tab of tabs) await tab.until('last.state.startsWith("waiting")');
        child.stdin.end('\n');

        const models = [];
        for (const tab of tabs) {
            await tab.until('last.state === "settled"');
            models.push(await tab.evaluate('Object.fromEntries(Object.entries(last.model).map(([name, values]) => [name, [...values]]))'));
        }
        const [summary, own, central] = await expect(/^after .* ([\d.]+)% accuracy; .* ([\d.]+)%$/), biases = (await expect(/^output biases: (.*)/))[1].split(' ');
        t.diagnostic(`${summary}; tabs: ${models.map((model) => (100 * accuracy(model)).toFixed(1)).join(', ')}`);
        for (const [name, values] of Object.entries(models[0])) values.forEach((value, i) => assert.ok(Math.abs(value - models[1][name][i]) < 1e-5, name));
        biases.forEach((bias, i) => assert.ok(Math.abs(bias - models[0]['2.bias'][i]) < 1e-5));
        assert.ok(Math.abs(100 * accuracy(models[0]) - own) < 0.5, 'JavaScript and Python compute the same network');
        if (steps >= 3000) assert.ok(own >= central - 2 && central > 95, summary);
    });
});
