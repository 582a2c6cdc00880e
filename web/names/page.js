// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - searches an index that Python built, changes it, and keeps it in the browser's storage.
import { load } from '../spiraltorch/spiraltorch.js';

const FILE = 'mammals.index', BUCKETS = 256, SHOWN = 10;
const element = (id) => document.getElementById(id), create = (tag, properties) => Object.assign(document.createElement(tag), properties);
const typedName = () => element('query').value.trim();

const otherTabs = new BroadcastChannel(FILE);
let engine, storage, index, origin;

/** Counts the byte trigrams of a name in hashed buckets, like build_index.py. */
function embed(name) {
    const bytes = new TextEncoder().encode(`  ${name.toLowerCase()} `), counts = new Uint8Array(BUCKETS);
    for (let i = 0; i + 2 < bytes.length; i++) counts[Math.imul(bytes[i] << 16 | bytes[i + 1] << 8 | bytes[i + 2], 0x9e3779b1) >>> 24]++;
    return counts;
}

async function readOriginal() {
    const response = await fetch(FILE);
    if (!response.ok) throw new Error(`${FILE} cannot be fetched: status ${response.status}`);
    return engine.index(await response.arrayBuffer());
}

/** Returns the index that this browser has saved, or undefined if there is none. */
async function readSaved() {
    try {
        const response = await storage.match(FILE);
        return response && await engine.index(await response.arrayBuffer());
    } catch (error) {
        throw new Error(`The index saved in this browser cannot be read (${error.message}). "Discard my changes" restores the original.`);
    }
}

function adopt(opened, description) {
    index?.free();
    index = opened;
    origin = description;
}

/** Loads the index that this browser has saved, or else Python's. If the saved one is damaged, Python's can still be searched. */
async function openIndex() {
    let saved;
    try {
        saved = await readSaved();
    } finally {
        adopt(saved ?? await readOriginal(), saved ? 'restored from this browser' : 'as Python saved them');
        search();
    }
}

/** Applies a change to a copy of the latest saved index. The page uses that copy only once it is saved. */
async function change(apply) {
    const changed = await readSaved() ?? await readOriginal();
    try {
        apply(changed);
        await storage.put(FILE, new Response(changed.toBytes()));
    } catch (error) {
        changed.free();
        throw new Error(`The change could not be saved, and was undone: ${error.message}`);
    }
    adopt(changed, 'saved in this browser');
    otherTabs.postMessage('changed');
}

/** Runs an action while no other runs, in any tab. Its error stays in view until the next action. */
async function act(action) {
    try {
        await navigator.locks.request(FILE, action);
        element('problem').textContent = '';
    } catch (error) {
        element('problem').textContent = error.message;
    }
}

function showStatus(more = '') {
    element('add').disabled = !typedName() || index.has(typedName());
    element('status').value = `${index.rows.toLocaleString('en-US')} names, ${origin}.${more}`;
}

/** A removed name keeps its row until the next search, so that a second click does not hit the name below it. */
function rowOf(id, similarity) {
    const row = create('li'), button = create('button', { textContent: 'Remove', ariaLabel: `Remove ${id}` });
    button.onclick = () => act(async () => {
        await change((changed) => changed.has(id) && changed.remove(id));
        row.className = 'removed';
        Object.assign(button, { disabled: true, ariaLabel: `Removed ${id}` });
        showStatus();
    });
    row.append(create('span', { textContent: id }), create('progress', { value: similarity }), create('output', { value: similarity.toFixed(2) }), button);
    return row;
}

function search() {
    const name = typedName(), start = performance.now(), { values, ids } = index.search(embed(name), name ? SHOWN : 0);
    showStatus(name ? ` The search took ${(performance.now() - start).toFixed(2)} ms.` : '');
    element('found').replaceChildren(...ids.map((id, i) => rowOf(id, values[i])));
    element('controls').disabled = false;
}

element('query').oninput = search;
element('form').onsubmit = (event) => {
    const name = typedName();
    event.preventDefault();
    element('query').focus(); // the button is about to be disabled, and would lose the focus
    act(async () => {
        await change((changed) => changed.add(embed(name), { ids: name, replace: true }));
        search();
    });
};
element('reset').onclick = () => confirm('Discard all names that you added, and restore those that you removed?') && act(async () => {
    await storage.delete(FILE);
    otherTabs.postMessage('changed');
    await openIndex();
});
element('download').onclick = () => act(async () => {
    await openIndex(); // another tab's message may still be on its way
    const href = URL.createObjectURL(new Blob([index.toBytes()]));
    create('a', { href, download: FILE }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
});

try {
    if (!globalThis.caches) throw new Error('This page needs HTTPS or localhost, to use the browser\'s storage.');
    [engine, storage] = await Promise.all([load({ gpu: false }), caches.open('spiraltorch-names')]);
    otherTabs.onmessage = () => act(openIndex);
    await act(openIndex);
} catch (error) {
    element('problem').textContent = error.message;
}
