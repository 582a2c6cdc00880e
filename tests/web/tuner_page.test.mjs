// SPDX-License-Identifier: AGPL-3.0-or-later
// tuner_page.test.mjs - the tuner page: its worker, which gets Pause and Resume while it measures, and the results that it keeps.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { Tuner } from '../../build/web/package/tuner.js';
import { Results } from '../../web/tuner/results.js';
import { missing, withTabs } from './browser.mjs';

const send = (start) => globalThis.onmessage({ data: { start, device: 'cpu' } });

/** Sends Pause and Resume during the first call of a method. Returns the list of its calls. */
function interrupt(object, name) {
    const method = object[name], calls = [];
    object[name] = function (...args) {
        const pending = method.apply(this, args);
        if (calls.push(args) === 1) [false, true].forEach(send);
        return pending;
    };
    return calls;
}

test('resuming continues with one tuner, and one measurement at a time', async () => {
    const source = readFileSync(new URL('../../web/tuner/worker.js', import.meta.url), 'utf8')
        .replaceAll('../spiraltorch/', new URL('../../build/web/package/', import.meta.url));
    globalThis.onmessage = null;
    await import(`data:text/javascript,${encodeURIComponent(source)}`);
    const opened = interrupt(Tuner, 'open'), posted = [];
    interrupt(Tuner.prototype, 'next');
    await new Promise((resolve) => {
        globalThis.postMessage = ({ error, isPaused, progress }) => {
            if (isPaused) return;
            if (posted.push(error ?? progress.measured) === 2 || error) resolve();
        };
        send(true);
    });
    send(false);
    assert.deepEqual(posted, [1, 2]);
    assert.equal(opened.length, 1);
});

/** Gives Node a localStorage until the test ends. */
function useStorage(t) {
    const stored = new Map(), original = Object.getOwnPropertyDescriptor(globalThis, 'localStorage');
    const value = { getItem: (key) => stored.get(key) ?? null, setItem: (key, text) => stored.set(key, text) };
    Object.defineProperty(globalThis, 'localStorage', { configurable: true, value });
    t.after(() => (original ? Object.defineProperty(globalThis, 'localStorage', original) : delete globalThis.localStorage));
}

const entryOf = (cols, mk) => ({ kind: 'topk', rows: 1, cols_min: cols - 6, cols_max: cols + 6, k_max: 1, mk, gain: 1, mean_log_ns: 9 });
const addPoint = (ns, mk, more) => new Results().addGrid([{ kind: 1, rows: 1, cols: 16, k: 1, ns, gain: 1 }], [{ ...entryOf(16, mk), ...more }]);
const selected = (cols) => new Results().entries().findLast((entry) => entry.cols_min <= cols && cols <= entry.cols_max);
const addCall = (cols, mk, results = new Results()) => results.addCall({ cols, k: 1 }, entryOf(cols, mk), results.all());

test('each shape selects its own fastest result, whatever the order and the ranges', (t) => {
    useStorage(t);
    addPoint(200, 1);
    addPoint(100, 2);
    addPoint(300, 3);
    addCall(20, 4);
    assert.deepEqual([16, 20].map((cols) => selected(cols).mk), [2, 4]);
    addCall(16, 5); // on a busier machine, but it has beaten the table's plan
    assert.deepEqual([selected(16).mk, selected(16).gain, selected(20).mk], [5, 2, 4]);
});

test('a resumed grid does not bring back the plan that a call has beaten', (t) => {
    useStorage(t);
    addPoint(100, 1);
    addCall(16, 2);
    addPoint(100, 1); // the grid reports all of its points again
    assert.equal(selected(16).mk, 2);
});

test('a result of other kernels gives way to a new one, even if that is slower', (t) => {
    useStorage(t);
    addPoint(100, 1, { kernel_hash: 'a' });
    addPoint(200, 2, { kernel_hash: 'b' });
    assert.equal(selected(16).mk, 2);
    addCall(16, 3);
    assert.equal(selected(16).gain, 1, 'a gain over other kernels is not added');
});

test('damaged or foreign data in the storage is left out and reported, and costs no sound result', (t) => {
    useStorage(t);
    addPoint(100, 1);
    const key = 'spiraltorch-tuner', text = localStorage.getItem(key), [sound] = JSON.parse(text).results, results = new Results();
    const damaged = [null, { entry: {} }, { ...sound, cols: null }, { ...sound, entry: { ...sound.entry, kind: 'sort' } }];
    const partlySound = [...damaged.map((each) => ({ results: [sound, each], fillers: [] })), { results: [sound], fillers: [null] }];
    const unreadable = [text.slice(0, 50), '[]', '{"results":[],"fillers":"abc"}'];
    for (const stored of [...unreadable, ...partlySound.map((each) => JSON.stringify(each))]) {
        const kept = unreadable.includes(stored) ? [] : [sound.entry];
        localStorage.setItem(key, stored);
        assert.deepEqual(results.entries(), kept, stored);
        assert.match(results.problem, /cannot be read/, stored);
        addCall(100, 2); // in another tab
        assert.deepEqual(results.entries(), [...kept, entryOf(100, 2)], stored);
        assert.equal(results.problem, '', stored);
    }
});

// In Chromium, the page of version 0.12.0 measured the start of the CPU's grid and one call on SwiftShader, and saved tuner.json.
test('the results that a release stored open whole, give the same table, and can be continued', (t) => {
    const read = (name) => readFileSync(new URL(`../released/13/stored/${name}`, import.meta.url), 'utf8');
    const text = read('tuner_page.json'), table = JSON.parse(read('tuner.json')), results = new Results();
    useStorage(t);
    localStorage.setItem('spiraltorch-tuner', text);
    assert.deepEqual(results.all(), JSON.parse(text).results);
    assert.deepEqual(results.entries(), table);
    assert.equal(results.problem, '');
    addCall(100, 2);
    assert.deepEqual(results.entries(), [...table, entryOf(100, 2)]);
});

// In Node, results.js of version 0.13.0 was cleared twice, and then stored the call of the test above.
test('results that a release stored after Clear keep their count of clearings', (t) => {
    const text = readFileSync(new URL('../released/14/stored/tuner_page.json', import.meta.url), 'utf8'), results = new Results();
    const [call] = JSON.parse(text).results;
    useStorage(t);
    localStorage.setItem('spiraltorch-tuner', text);
    assert.deepEqual([results.all(), results.clearings, results.problem], [[call], 2, '']);
    addCall(100, 2);
    assert.deepEqual([results.entries(), results.clearings], [[call.entry, entryOf(100, 2)], 2]);
});

const options = { skip: missing('chromium') }, at = (id) => `document.getElementById('${id}')`;
const says = (tab, id, pattern) => tab.until(`${pattern}.test(${at(id)}.textContent)`);
const click = (tab, id) => tab.evaluate(`${at(id)}.click()`);
const save = async (tab) => JSON.parse(await tab.evaluate(`new Promise((resolve) => {
    HTMLAnchorElement.prototype.click = function () { resolve(fetch(this.href).then((response) => response.text())); };
    ${at('save')}.click();
})`));

/**
 * Gives the plans fixed times, in the page and in its worker: 130 ms, but 34 ms for `second` and 1 ms for `best`. Without these names, it
 * takes them from the first race, whose third plan never ends. Whoever holds the lock "gpu" delays all measurements.
 */
const fixTimes = (origin, names) => `import { Race, RIGHT } from '${origin}/site/spiraltorch/race.js';
    globalThis.names = ${JSON.stringify(names)};
    Race.prototype.measure = async function (candidate, runs) {
        globalThis.names ??= { second: this.nameOf(1), best: this.nameOf(3) };
        if (${!names} && candidate === 2) await new Promise(() => {});
        await navigator.locks.request('gpu', () => {});
        this.verdicts[candidate] = RIGHT;
        this.bestMs[candidate] = { [names.second]: 34, [names.best]: 1 }[this.nameOf(candidate)] ?? 130;
        return 1e6 * this.bestMs[candidate] * runs;
    };`;
const urlOf = (source) => `URL.createObjectURL(new Blob([${source}], { type: 'text/javascript' }))`;

async function tuneCall(tab, patch) {
    await tab.evaluate(`import(${urlOf(JSON.stringify(patch))}).then(() => {
        ${at('kind')}.value = 'midk'; ${at('cols')}.value = 16; ${at('k')}.value = 1; ${at('budget')}.value = 9999; ${at('tune')}.click();
    })`);
}

/** Starts the grid, with a module that runs first in its worker. */
const startGrid = (tab, patch) => tab.evaluate(`{
    const patch = ${urlOf(JSON.stringify(patch))};
    globalThis.Worker = class extends Worker {
        constructor(url, given) { super(${urlOf('`import "${patch}"; import "${url}";`')}, given); }
    };
    ${at('grid')}.open = true;
    ${at('start')}.click();
}`);

test('the file has the best plan that was measured, and the browser keeps it', options, () => withTabs(async ({ origin, open }) => {
    const tab = await open('/site/tuner/');
    await tuneCall(tab, fixTimes(origin));
    await says(tab, 'outcome', /plan 3/);
    assert.ok(await tab.evaluate(`${at('start')}.disabled`));
    await click(tab, 'tune');
    await says(tab, 'outcome', /plan 2 won, and was 3.82 times/);
    const names = await tab.evaluate('names');

    await startGrid(tab, fixTimes(origin, names));
    await says(tab, 'plot', /midk 1 of 1 x 16: [^,]*, 130.00 times/);

    // Pause, while a grid point waits for the GPU.
    await tab.evaluate(`new Promise((held) => navigator.locks.request('gpu', () => new Promise((resolve) => held(void (globalThis.release = resolve)))))`);
    await tab.until('navigator.locks.query().then(({ pending }) => pending.length > 0)');
    await click(tab, 'start');
    await tab.evaluate('new Promise((resolve) => setTimeout(resolve, 300))');
    assert.deepEqual(await tab.evaluate(`[${at('tune')}.disabled, ${at('start')}.disabled]`), [true, true]);
    await tab.evaluate('release()');
    await tab.until(`!${at('tune')}.disabled && ${at('start')}.textContent === 'Resume'`);

    const saved = await save(tab), verdict = await tab.evaluate(`${at('verdict')}.textContent`);
    const own = saved.filter(({ kind, rows, cols_min, cols_max }) => kind === 'midk' && rows === 1 && cols_min <= 16 && cols_max >= 16);
    assert.deepEqual(own.filter(({ k_min = 0 }) => k_min <= 1).map(({ gain }) => Math.round(Math.exp(gain))), [130]);
    await tab.evaluate(`location.assign('/site/')`);
    await tab.until(`location.pathname !== '/site/tuner/' && document.readyState === 'complete'`);
    await tab.evaluate('history.back()');
    await says(tab, 'entries', /^Entries/);
    await tab.reload();
    assert.deepEqual(await save(tab), saved);
    assert.equal(await tab.evaluate(`${at('verdict')}.textContent`), verdict);

    await tuneCall(tab, fixTimes(origin, names));
    await says(tab, 'outcome', /none was clearly faster, so the plan in use stays/);
    assert.equal(await tab.evaluate(`${at('plans')}.querySelector('small').textContent`), names.best);
    assert.deepEqual(await save(tab), saved);

    for (const [isConfirmed, entries] of [[false, /^Entries/], [true, /^The table is empty/]]) {
        await tab.evaluate(`confirm = () => ${isConfirmed}; ${at('clear')}.click()`);
        await tab.reload();
        assert.match(await tab.evaluate(`${at('entries')}.textContent`), entries);
    }
}, { webgpu: true, seconds: 600 }));

test('CPU entries get no advice to install them, and can be saved when the storage is full', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/tuner/', `delete Navigator.prototype.gpu;
        Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError'); };`);
    await says(tab, 'note', /no GPU/);
    await click(tab, 'start');
    await says(tab, 'entries', /^Entries/);
    const shown = await tab.evaluate('document.body.innerText');
    assert.match(shown, /cannot keep the results[^]*timed in WebAssembly/);
    assert.doesNotMatch(shown, /--install|keeps them/);
    assert.equal((await save(tab))[0].backend, 'cpu');
}, { seconds: 300 }));

test('Pause does not wait for the end of a grid point', options, () => withTabs(async ({ origin, open }) => {
    const tab = await open('/site/tuner/', `new BroadcastChannel('measured').onmessage = () => { globalThis.measurements = (globalThis.measurements ?? 0) + 1; }`);
    await startGrid(tab, `import { Race } from '${origin}/site/spiraltorch/race.js';
        const channel = new BroadcastChannel('measured');
        Race.prototype.measure = () => new Promise((resolve) => setTimeout(resolve, 50)).then(() => channel.postMessage(''));
        Race.prototype.run = async function () { for (;;) await this.measure(0, 1); };`);
    await tab.until('measurements > 0');
    await click(tab, 'start');
    await says(tab, 'start', /^Resume/);
    const pausedAt = await tab.evaluate('measurements');
    const later = await tab.evaluate('new Promise((resolve) => setTimeout(() => resolve(measurements), 1000))');
    assert.ok(later <= pausedAt + 1, 'only the last measurement may be reported late');
    await click(tab, 'start');
    await tab.until(`measurements > ${later + 1}`);
}, { webgpu: true, seconds: 120 }));

test('Clear also ends the grid of another tab, even one that gets no event', options, () => withTabs(async ({ open }) => {
    const NO_WEBGPU = 'delete Navigator.prototype.gpu;', other = await open('/site/tuner/', `${NO_WEBGPU} confirm = () => true`);
    for (const hearsStorage of [true, false]) {
        const tab = await open('/site/tuner/', `${NO_WEBGPU} addEventListener('storage', (event) => ${hearsStorage} || event.stopImmediatePropagation())`);
        await says(tab, 'note', /no GPU/);
        await click(tab, 'start');
        await says(tab, 'entries', /^Entries/);
        await click(tab, 'start');
        await says(tab, 'start', /^Resume/);
        await says(other, 'entries', /^Entries/);
        await click(other, 'clear');
        await tab.until(`JSON.parse(localStorage.getItem('spiraltorch-tuner')).results.length === 0`);
        if (!hearsStorage) await click(tab, 'start');
        await says(tab, 'start', /^Start/);
        await says(tab, 'entries', /^The table is empty/);
    }
}, { seconds: 180 }));

test('the size limit is given in MiB', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/tuner/');
    await tab.evaluate(`${at('rows')}.value = 1000; ${at('tune')}.click()`);
    await says(tab, 'outcome', /256|268435456/);
    assert.match(await tab.evaluate(`${at('outcome')}.textContent`), /array of 580 MiB, but the tuner takes at most 256 MiB. Choose fewer/);
    assert.ok(await tab.evaluate(`Object.assign(${at('cols')}, { value: 3e9 }).validity.rangeOverflow`));
}, { webgpu: true, seconds: 120 }));
