// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - searches an index that Python built, changes it, and keeps it in the browser's storage.
import { load } from '../spiraltorch/spiraltorch.js';

const FILE = 'mammals.index', BUCKETS = 256, SHOWN = 10;
const element = (id) => document.getElementById(id), create = (tag, properties) => Object.assign(document.createElement(tag), properties);
const typedName = () => element('query').value.trim();

let engine, storage, index, origin;

/** Counts the byte trigrams of a name in hashed buckets, like build_index.py. */
function embed(name) {
    const bytes = new TextEncoder().encode(`  ${name.toLowerCase()} `), counts = new Uint8Array(BUCKETS);
    for (let i = 0; i + 2 < bytes.length; i++) counts[Math.imul(bytes[i] << 16 | bytes[i + 1] << 8 | bytes[i + 2], 0x9e3779b1) >>> 24]++;
    return counts;
}

/** Loads the index that this browser has saved, or else Python's. */
async function openIndex() {
    const saved = await storage.match(FILE), response = saved ?? await fetch(FILE);
    if (!response.ok) throw new Error(`${FILE} cannot be fetched: status ${response.status}`);
    const opened = await engine.index(await response.arrayBuffer());
    index?.free();
    index = opened;
    origin = saved ? 'restored from this browser' : 'as Python saved them';
}

/** Applies a change to the latest saved index, so that tabs do not overwrite each other's changes. */
const change = (apply) => navigator.locks.request(FILE, async () => {
    await openIndex();
    apply();
    await storage.put(FILE, new Response(index.toBytes()));
    origin = 'saved in this browser';
});

function show() {
    const name = typedName(), start = performance.now(), { values, ids } = index.search(embed(name), name ? SHOWN : 0);
    const time = name ? ` The search took ${(performance.now() - start).toFixed(2)} ms.` : '';
    element('found').replaceChildren(...ids.map((id, i) => {
        const row = create('li');
        row.append(create('span', { textContent: id }), create('progress', { value: values[i] }), create('output', { value: values[i].toFixed(2) }),
            create('button', { textContent: 'Remove', ariaLabel: `Remove ${id}`, onclick: () => act(() => change(() => index.remove(id))) }));
        return row;
    }));
    element('add').disabled = !name || index.has(name);
    element('status').value = `${index.rows.toLocaleString('en-US')} names, ${origin}.${time}`;
}

/** Runs an action, and then shows the results or its error. */
async function act(action) {
    try {
        await action();
        show();
    } catch (error) {
        element('status').value = error.message;
    }
}

element('query').oninput = () => act(() => {});
element('form').onsubmit = (event) => {
    const name = typedName();
    event.preventDefault();
    act(() => change(() => index.add(embed(name), { ids: name, replace: true })));
};
element('reset').onclick = () => act(async () => {
    await storage.delete(FILE);
    await openIndex();
});
element('download').onclick = () => act(() => {
    const href = URL.createObjectURL(new Blob([index.toBytes()]));
    create('a', { href, download: FILE }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
});

await act(async () => {
    if (!globalThis.caches) throw new Error('This page needs HTTPS or localhost, to use the browser\'s storage.');
    [engine, storage] = await Promise.all([load({ gpu: false }), caches.open('spiraltorch-names')]);
    await openIndex();
    element('controls').disabled = false;
});
