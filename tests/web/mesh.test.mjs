// SPDX-License-Identifier: AGPL-3.0-or-later
// mesh.test.mjs - mesh.js by itself, and two Chromium tabs that train with a Python agent on the loopback. ST_TEST_MESH_PYTHON names a Python
// with the package, pyzmq and websockets. With ST_TEST_MESH_STEPS of 3000 or more, the model must match central training.
// ST_TEST_SCREENSHOT names a PNG file for a screenshot of a tab.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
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
        [{ w }, { damping: 2 }, /damping: 2/], [{ w }, { joins: 1 }, /^joins:/], [{ w }, { waits: 'no' }, /^waits:/],
        [{ w }, { listen: 'x' }, /"listen" is not one of/],
        [{ w }, { neighbours: 'tcp://127.0.0.1:1' }, /^neighbours: expected/], [{ w }, { neighbours: 'ws://127.0.0.1:1/?token=x' }, /use the option token/],
        [{ w }, { neighbours: 'ws://mesh.invalid:1', token: 'x' }, /needs wss/], [{ w }, { neighbours: 'wss://mesh.invalid:1' }, /and a token/],
    ]) await assert.rejects(Agent.create(model, options), { message });
});

test('an agent without neighbors keeps its changes, and survives a NaN', async () => {
    const w = Float32Array.of(1, 2), agent = await Agent.create(new Map([['w', w]]), { id: 2n ** 63n, share: 4 });
    w[0] = NaN;
    assert.throws(() => agent.step(), { name: 'RangeError', message: /"w" has NaN/ });
    w[0] = -0.25;
    await agent.step();
    await agent.settle();
    assert.deepEqual([[...w], agent.neighbours, agent.progress, agent.id], [[-0.25, 2], [], 0.25, 2n ** 63n]);
    agent.close();
    assert.throws(() => agent.step(), /closed/);
});

test('training needs a share, or waits: false', async () => {
    const w = new Float32Array(1), agent = await Agent.create({ w }), free = await Agent.create({ w }, { waits: false });
    await agent.step();
    w[0] = 1;
    assert.throws(() => agent.step(), { name: 'TypeError', message: /^share: is missing.*waits: false/ });
    await free.step();
    assert.equal(w[0], 1);
    for (const each of [agent, free]) each.close();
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
        const start = ['', 'id', 'no', 'STgm\x01', 'STgm\x03\x04', 'STgm\x03\x05', 'STgm\x03\x06'][below(7)];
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

test('a step that is not awaited is an error, and no wait outlasts the patience', async (t) => {
    joinSockets(t);
    const w = new Float32Array(1), agent = await Agent.create({ w }, { neighbours: 'ws://127.0.0.1:1', share: 1, patience: 0.3 }), began = Date.now();
    t.after(() => agent.close());
    w[0] = 1;
    const waiting = agent.step();
    assert.throws(() => agent.step(), /write await agent.step\(\)/);
    await waiting;
    assert.ok(Date.now() - began > 250);
    await agent.step();
    assert.equal(agent.progress, 2);
});

test('an agent that started from other weights is rejected', async (t) => {
    const greet = joinSockets(t), models = [Float32Array.of(1), Float32Array.of(5)], agents = [];
    for (const [id, w] of models.entries()) {
        agents.push(await Agent.create({ w }, { id, neighbours: 'ws://127.0.0.1:1', share: 1, onWarning() {} }));
        t.after(() => agents[id].close());
    }
    greet();
    models[1][0] = 6;
    await assert.rejects(async () => {
        for (let step = 0; step < 20; step++) for (const agent of agents) await agent.step();
    }, /started from other weights.*same seed.*joins: true/);
    assert.deepEqual(models.map(([value]) => value), [1, 6]);
});

for (const [steps, expected] of [[[100, 200], 1], [[200, 100], 1], [[100, 103], 0]]) {
    test(`after ${steps.join(' and ')} steps, settle warns ${expected} times of an uneven finish`, async (t) => {
        const greet = joinSockets(t), models = steps.map(() => new Float32Array(1)), warnings = steps.map(() => []), agents = [];
        for (const [id, w] of models.entries()) {
            agents.push(await Agent.create({ w }, { id, neighbours: 'ws://127.0.0.1:1', share: 1, onWarning: (text) => warnings[id].push(text) }));
            t.after(() => agents[id].close());
        }
        greet();
        for (let step = 0; step < Math.max(...steps); step++) {
            for (const [id, agent] of agents.entries()) { // in one thread, neither may wait for the other
                const updates = Number(step < steps[id]);
                models[id][0] += updates;
                await agent.step(updates);
            }
        }

        for (let round = 0; round < 2; round++) await Promise.all(agents.map((agent) => agent.settle({ tolerance: 1e-4 })));
        assert.deepEqual(warnings.map((each) => each.length), [expected, expected]);
        for (const text of warnings.flat()) assert.match(text, /stop training while another went on.*harmless with IID data/);
    });
}

/** Fills in fields of the demo page, and starts it. Its latest report is `last`. */
async function start(tab, fields) {
    await tab.until('!document.getElementById("start").disabled');
    await tab.evaluate(`globalThis.last = undefined;
        addEventListener('report', ({ detail }) => { globalThis.last = detail; });
        for (const [name, value] of Object.entries(${JSON.stringify(fields)})) document.forms[0].elements[name].value = value;
        document.getElementById('start').click()`);
    return tab;
}

/** Opens the demo page, and starts it. `script` runs before the page's own. */
const join = async (browser, address, token, label, script) => start(await browser.open('/site/mesh/index.html', script), { address, token, label });

/** Starts Python. `expect` resolves to the match of the next line that matches a pattern. `errors` returns its stderr so far. */
function runPython(t, words) {
    const child = spawn(python, words);
    t.after(() => child.kill());
    let stderr = '';
    child.stderr.on('data', (part) => { stderr += part; }).pipe(process.stderr, { end: false });
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const expect = async (pattern) => {
        for (let line; !(line = await lines.next()).done;) if (pattern.test(line.value)) return pattern.exec(line.value);
        throw new Error(`the Python agent ended before printing ${pattern}`);
    };
    return { child, expect, errors: () => stderr };
}

/** Starts the example. It prints a token only if it has no file of `tokens`. */
async function runExample(t, { origin, listen = 'ws://127.0.0.1:*', tokens }) {
    const running = runPython(t, [example, '--listen', listen, '--origin', origin, ...(tokens ? ['--tokens', tokens] : [])]);
    const [, token] = tokens ? [] : await running.expect(/^token: (.*)/), [, address] = await running.expect(/^listening on (.*)/);
    return { ...running, token, address };
}

/** Returns a token file, and the tokens of its two lines. */
function makeTokens(t) {
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-tokens-')), file = path.join(folder, 'tokens');
    t.after(() => rmSync(folder, { recursive: true }));
    const script = 'import sys; from spiraltorch.mesh import make_token; print(make_token(sys.argv[1]), make_token(sys.argv[1]))';
    return [file, ...spawnSync(python, ['-c', script, file], { encoding: 'utf8' }).stdout.trim().split(' ')];
}

const revokeLastToken = (file) => writeFileSync(file, readFileSync(file, 'utf8').split('\n')[0]);

/** Connects without a browser, and sends the messages. `first` resolves to the first reply, and `closed` to the end of the connection. */
async function call(t, address, messages, headers = {}) {
    const socket = new WebSocket(address, { headers }), replies = [];
    t.after(() => socket.close());
    socket.onmessage = ({ data }) => replies.push(data);
    const closed = once(socket, 'close').then(([{ code }]) => ({ code, replies }));
    const first = Promise.race([once(socket, 'message'), closed]).then(() => replies[0]);
    await Promise.race([once(socket, 'open'), closed]);
    for (const message of messages) socket.send(message);
    return { socket, first, closed };
}

const request = (token) => JSON.stringify({ token, label: 1 });
const withoutBrowser = { skip: lacksPython && 'no Python with spiraltorch, NumPy, pyzmq and websockets', timeout: 120_000 };
const skip = missing('chromium') || withoutBrowser.skip;
const WARNING = 'document.getElementById("warning").value', CLASS = 'document.forms[0].elements.label.value';
/** Waits until the page shows a state, and a reason that matches. */
const shows = (tab, state, reason = /^$/) =>
    tab.until(`document.getElementById('status').value.startsWith('${state} ') && ${reason}.test(document.getElementById('reason').value)`);
const finish = (tab) => tab.evaluate('document.getElementById("finish").click()');

// It descends toward 0, and the tab toward 1.
const QUADRATIC = `
import sys, time, numpy, spiraltorch.mesh
w = numpy.zeros(1, "f4")
with spiraltorch.mesh.Agent({"w": w}, 0, "ws://127.0.0.1:*", key=False, origins=sys.argv[1], share=50, patience=600) as agent:
    print(agent.address, flush=True)
    while agent.progress < 4:
        w -= 0.05 * (1 - agent.progress / 4) * w
        agent.step()
        time.sleep(float(sys.argv[2]))
    agent.settle()`;

test('a tab keeps in step with a slower or a faster Python agent', { skip }, (t) => withTabs(async (browser) => {
    const tab = await browser.open('/site/mesh/index.html');
    for (const [pythonSeconds, tabMilliseconds] of [[0.024, 4], [0.004, 24]]) {
        const [address] = await runPython(t, ['-c', QUADRATIC, browser.origin, pythonSeconds]).expect(/^ws:.*/);
        const [value, count, warnings] = await tab.evaluate(`(async () => {
            const { Agent } = await import('/site/spiraltorch/mesh.js'), w = new Float32Array(1), warnings = [];
            const agent = await Agent.create({ w }, { neighbours: '${address}', share: 50, patience: 600, onWarning: (text) => warnings.push(text) });
            let count = 0;
            for (; agent.progress < 4; count++) {
                w[0] -= 0.05 * (1 - agent.progress / 4) * (w[0] - 1);
                await agent.step();
                await new Promise((resolve) => setTimeout(resolve, ${tabMilliseconds}));
            }
            await agent.settle();
            agent.close();
            return [w[0], count, warnings];
        })()`);
        t.diagnostic(`the optimum is 0.5, and they reach ${value}`);
        assert.ok(Math.abs(value - 0.5) < 0.05, `${value}`);
        assert.deepEqual([count, warnings], [200, []]);
    }
}));

// Counts the worker's reports. While `isBusy`, the page seems to be still drawing.
const WATCH_WORKER = `{
    const Real = Worker;
    globalThis.reports = 0;
    globalThis.Worker = class extends Real {
        constructor(...words) {
            super(...words);
            this.addEventListener('message', () => { globalThis.reports++; });
        }
        postMessage(data) {
            if (data !== 'drawn' || !globalThis.isBusy) super.postMessage(data);
        }
    };
}`;

test('the page shows its real state', { skip }, (t) => withTabs(async (browser) => {
    const { token, address } = await runExample(t, browser);

    // The address has no listener until the relay is opened.
    let relayed = 0;
    const relay = net.createServer((socket) => {
        relayed++;
        const onward = net.connect(new URL(address).port, '127.0.0.1');
        for (const each of [socket, onward]) each.on('error', () => {}).pipe(each === socket ? onward : socket);
    });
    await new Promise((resolve) => relay.listen(0, '127.0.0.1', resolve));
    const { port } = relay.address();
    await new Promise((resolve) => relay.close(resolve));
    t.after(() => relay.close());
    const first = await join(browser, `ws://127.0.0.1:${port}`, token, 1, WATCH_WORKER);
    await first.until(`/cannot connect/.test(${WARNING}) && last.state === 'connecting'`);
    assert.ok(await first.evaluate('document.getElementById("warning").getBoundingClientRect().bottom < document.getElementById("canvas").getBoundingClientRect().top'));
    relay.listen(port, '127.0.0.1');
    await first.until(`last.state === 'training' && last.steps > 0`);
    assert.equal(await first.evaluate(WARNING), '');
    assert.equal(relayed, 2, "one forwarded port carries the lobby's connection and the agent's");

    // At most the report of the new state and the one before it are under way.
    await first.evaluate('globalThis.isBusy = true; globalThis.reports = 0; new Promise((resolve) => setTimeout(resolve, 2000))');
    const reports = await first.evaluate('reports');
    assert.ok(reports <= 2, `${reports} reports`);
    await first.evaluate('globalThis.isBusy = false');
}));

const BLOCK_STORAGE = `Object.defineProperty(window, 'sessionStorage', { get() { throw new DOMException('blocked', 'SecurityError'); } })`;

test('a refused token or origin ends the attempt, and spaces around a token do no harm', { skip }, (t) => withTabs(async (browser) => {
    const elsewhere = await runExample(t, { origin: 'http://127.0.0.1:1' }), { child, token, address } = await runExample(t, browser);
    const tab = await join(browser, elsewhere.address, elsewhere.token, 1, BLOCK_STORAGE);
    await shows(tab, 'stopped', new RegExp(`--origin ${browser.origin}$`));
    await shows(await start(tab, { address, token: 'wrong' }), 'stopped', /token is missing or not valid/);
    await shows(await start(tab, { address: 'http://127.0.0.1:1' }), 'stopped', /expected an address/);
    await shows(await start(tab, { address, token: ` ${token}\t ` }), 'training');
    child.kill();
    await shows(tab, 'stopped', /Python has ended/);
}, { seconds: 300 }));

test('the example checks its address, and ends without waiting if no tab came', { skip }, () => {
    const run = (address) => spawnSync(python, [example, '--listen', address], { encoding: 'utf8', input: '\n\n' });
    assert.match(run('ws://127.0.0.1').stderr, /is not a loopback address/);
    assert.match(run('ws://mesh.invalid:7002').stderr, /is not a loopback address/);
    const { status, stderr } = run('ws://localhost:*');
    assert.deepEqual([status, stderr], [0, '']);
});

for (const host of ['127.0.0.2', '::1']) {
    test(`the example listens on ${host}`, withoutBrowser, async (t) => {
        const probe = net.createServer().listen(0, host), isAvailable = await once(probe, 'listening').then(() => true, () => false);
        probe.close();
        if (!isAvailable) return t.skip(`this machine has no ${host}`);
        const start = net.isIPv6(host) ? `ws://[${host}]:` : `ws://${host}:`;
        const { token, address } = await runExample(t, { origin: 'http://127.0.0.1:1', listen: `${start}*` });
        assert.ok(address.startsWith(start), address);
        assert.match(await (await call(t, address, [request(token)])).first, /"label": 1/);
    });
}

test('the example normalizes --origin, checks it first, and needs only a token of other programs', withoutBrowser, async (t) => {
    const { token, address } = await runExample(t, { origin: 'http://LOCALHOST:80' });
    assert.match(await (await call(t, address, [], { origin: 'http://localhost:1' })).first, /--origin http:\/\/localhost:1"/);
    assert.match(await (await call(t, address, [request(token)], { origin: 'http://localhost' })).first, /"label": 1/);
    assert.match(await (await call(t, address, [request('wrong')])).first, /token is missing or not valid/);
    assert.match(await (await call(t, address, [request(token)])).first, /"label": 2/);
});

test('the example closes malformed and silent connections, and prints nothing', withoutBrowser, async (t) => {
    const { child, errors, address } = await runExample(t, { origin: 'http://127.0.0.1:1' }), silent = await call(t, address, []);
    for (const message of ['', 'x', '{}', '[]', '{"token": 1, "label": 1}', '['.repeat(500_000), Uint8Array.of(255)]) {
        assert.deepEqual(await (await call(t, address, [message])).closed, { code: 1000, replies: [] });
    }
    for (const message of ['token x', request('\ud800')]) assert.equal((await (await call(t, address, [message])).closed).code, 1008);
    for (const text of ['', 'x\r\n\r\n', 'GET / HTTP/1.1\r\n\r\n']) {
        await once(net.connect(new URL(address).port, '127.0.0.1').end(text).resume(), 'close');
    }
    await silent.closed;
    child.stdin.end('\n\n');
    assert.deepEqual([await once(child, 'close'), errors()], [[0, null], '']);
});

test('a revoked token cannot finish, and its agent is rejected', withoutBrowser, async (t) => {
    const [tokens, kept, revoked] = makeTokens(t), { address } = await runExample(t, { origin: 'http://127.0.0.1:1', tokens });
    const tab = await call(t, address, [request(revoked)]), agent = await call(t, address, [`token ${revoked}`, new Uint8Array(0)]);
    await Promise.all([tab.first, agent.first]);
    revokeLastToken(tokens);
    tab.socket.send('finish');
    assert.match((await tab.closed).replies.at(-1), /token was revoked/);
    assert.equal((await agent.closed).code, 1008);
    assert.match(await (await call(t, address, [request(kept)])).first, /"label": 1, "state": "paused"/);
});

// The example's last moments: its agent has closed and its token file is deleted, while the lobby still serves.
const LAST_MOMENTS = `
import os, runpy, sys, numpy, spiraltorch.mesh
example, tokens, origin = runpy.run_path(sys.argv[1]), sys.argv[2], "http://127.0.0.1:1"
with spiraltorch.mesh.Agent({"w": numpy.zeros(1, "f4")}, 0, "ws://127.0.0.1:*", origins=origin, tokens=tokens) as agent:
    lobby = example["Lobby"](example["loopback_address"]("ws://127.0.0.1:*"), origin, tokens, agent)
    print(lobby.address, flush=True)
    while not lobby.finish_reason:
        agent.step()
os.remove(tokens)
print("deleted", flush=True)
input()`;

test('a tab that is finishing is not refused when the token file is deleted', withoutBrowser, async (t) => {
    const [tokens, token] = makeTokens(t), { child, expect } = runPython(t, ['-c', LAST_MOMENTS, example, tokens]);
    const [address] = await expect(/^ws:.*/), tab = await call(t, address, [request(token), 'finish']);
    await expect(/^deleted/);
    assert.deepEqual(await (await call(t, address, [`token ${token}`])).closed, { code: 1000, replies: [] });
    await new Promise((resolve) => setTimeout(resolve, 1500)); // three checks of the token
    child.stdin.end('\n');
    assert.deepEqual((await tab.closed).replies, []);
});

test('a tab with a revoked token stops, and frees its class', { skip }, (t) => withTabs(async (browser) => {
    const [tokens, kept, revoked] = makeTokens(t), { address } = await runExample(t, { origin: browser.origin, tokens });
    const first = await join(browser, address, kept, 1), second = await join(browser, address, revoked, 2);
    for (const tab of [first, second]) await shows(tab, 'training');
    revokeLastToken(tokens);
    await shows(second, 'stopped', /token was revoked/);
    await shows(first, 'paused', /purple tab has left/);
    await start(second, { address, token: kept });
    for (const tab of [first, second]) await shows(tab, 'training');
}, { seconds: 300 }));

test('a new tab takes the free class, and a good model survives a reload and Finish', { skip }, (t) => withTabs(async (browser) => {
    const { child, expect, token, address } = await runExample(t, browser), exit = once(child, 'exit');
    const first = await join(browser, address, token, 1);
    await first.until(`last.state === 'training'`);
    const second = await join(browser, address, token, 1);
    await second.until(`last.state === 'training' && ${CLASS} === '2'`);
    await shows(await join(browser, address, token, 1), 'stopped', /Two other tabs/);
    await first.until('last.accuracy > 0.98');
    assert.deepEqual(await first.evaluate(`[last.state, ${CLASS}]`), ['training', '1']);

    await second.reload();
    await shows(first, 'paused', /purple tab has left/);
    const pausedAt = await first.evaluate('last.steps');
    const [stepsLater, kept] = await first.evaluate('new Promise((resolve) => setTimeout(() => resolve([last.steps, last.accuracy]), 2000))');
    t.diagnostic(`accuracy without the second tab: ${kept}`);
    assert.equal(stepsLater, pausedAt);
    assert.ok(kept > 0.9, `${kept}`);
    assert.equal(await second.evaluate(CLASS), '2');
    await (await start(second, { address, token })).until('last.steps > 100 && last.accuracy > 0.98');

    await finish(second);
    for (const tab of [first, second]) await shows(tab, 'finished', /Finish was clicked in the purple tab/);
    const [summary, final] = await expect(/^after .*: ([\d.]+)% accuracy;/);
    t.diagnostic(summary);
    assert.ok(final > 90, summary);
    assert.deepEqual(await exit, [0, null]);
}, { seconds: 600 }));

test('two tabs and a Python agent reach one model, with a tab closed and reopened', { skip }, async (t) => {
    await withTabs(async (browser) => {
        const { child, expect, token, address } = await runExample(t, browser);
        const tabs = [await join(browser, address, token, 1), await join(browser, address, token, 2)];
        await tabs[1].until(`globalThis.last?.steps >= ${steps / 3}`);
        await tabs[1].close();
        tabs[1] = await join(browser, address, token, 2);
        await tabs[1].until(`globalThis.last?.steps >= ${2 * steps / 3}`);
        if (screenshot) writeFileSync(screenshot, await tabs[1].screenshot());
        child.stdin.write('\n');
        await expect(/^paused: Python/);
        for (const tab of tabs) await shows(tab, 'paused', /Python has paused/);
        child.stdin.end('\n');

        const models = [];
        for (const tab of tabs) {
            await shows(tab, 'finished', /Enter was pressed/);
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
