// SPDX-License-Identifier: AGPL-3.0-or-later
// names.test.mjs - the name search page in Chromium. ST_TEST_SCREENSHOT names a PNG file for a screenshot.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { missing, withTabs } from './browser.mjs';
import { evaluate, needsPython, runPython, temporaryFile } from './python.mjs';

const folder = fileURLToPath(new URL('../../web/names/', import.meta.url));

test('the index of the page is what its script builds', needsPython, (context) => {
    const file = temporaryFile(context, 'mammals.index');
    runPython([`${folder}build_index.py`, file]);
    assert.ok(readFileSync(file).equals(readFileSync(`${folder}mammals.index`)), 'run web/names/build_index.py');
});

const options = { skip: missing('chromium') };
const status = (tab, text) => tab.until(`document.getElementById('status').value.startsWith(${JSON.stringify(text)})`);
const problem = (tab, pattern) => tab.until(`${pattern}.test(document.getElementById('problem').textContent)`);
const click = (tab, selector) => tab.evaluate(`document.querySelector(${JSON.stringify(selector)}).click()`);
const search = (tab, text) => tab.evaluate(`Object.assign(document.getElementById('query'), { value: ${JSON.stringify(text)} }).oninput();
    Array.from(document.querySelectorAll('#found li'), (row) => [row.firstChild.textContent, row.querySelector('output').value])`);
const discard = (tab, isConfirmed) => tab.evaluate(`confirm = () => ${isConfirmed}; document.getElementById('reset').click()`);
/** Resolves once the actions that the page has begun are over. */
const idle = (tab) => tab.evaluate(`navigator.locks.request('mammals.index', () => {})`);

async function download(tab) {
    await tab.evaluate(`HTMLAnchorElement.prototype.click = async function () { globalThis.saved = [...new Uint8Array(await (await fetch(this.href)).arrayBuffer())]; }`);
    await click(tab, '#download');
    await tab.until('globalThis.saved !== undefined');
    return Buffer.from(await tab.evaluate('saved'));
}

test('the page searches, adds and removes, and keeps that across a reload', options, (context) => withTabs(async (browser) => {
    const tab = await browser.open('/site/names/'), other = await browser.open('/site/names/');
    for (const each of [tab, other]) await status(each, '1,180 names, as Python saved them.');
    assert.match(await tab.evaluate(`document.querySelector('#found span').textContent`), /^bengal tiger$/i); // the opening query
    assert.deepEqual((await search(tab, 'Poodle'))[0], ['poodle', '1.00']); // so both languages compute the same vector
    assert.equal((await search(tab, 'hipopotamus'))[0][0], 'hippopotamus');
    await search(tab, 'größer quokka');
    await click(tab, '#add');
    await status(tab, '1,181 names, saved in this browser.');
    await search(other, 'poodle');
    await click(other, '#found button');
    await status(other, '1,180 names, saved in this browser.');
    await other.close();

    await tab.reload();
    await status(tab, '1,180 names, restored from this browser.');
    assert.notEqual((await search(tab, 'poodle'))[0][0], 'poodle');
    assert.equal((await search(tab, 'grosser quoka'))[0][0], 'größer quokka');
    if (process.env.ST_TEST_SCREENSHOT) writeFileSync(process.env.ST_TEST_SCREENSHOT, await tab.screenshot());

    if (!needsPython.skip) {
        const file = temporaryFile(context, 'changed.index');
        writeFileSync(file, await download(tab));
        assert.deepEqual(evaluate('index = st.Index.load(given, check=True)\nresult = len(index), "größer quokka" in index, "poodle" in index', file), [1180, true, false]);
    }
    await discard(tab, true);
    await status(tab, '1,180 names, as Python saved them.');
    assert.equal((await search(tab, 'poodle'))[0][0], 'poodle');
}, { seconds: 120 }));

test('Enter adds a name, in its field or on the button, and the field has the focus afterward', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/names/');
    await status(tab, '1,180 names');
    for (const [id, name, count] of [['query', 'snark', '1,181'], ['add', 'boojum', '1,182']]) {
        await search(tab, name);
        await tab.pressEnter(`document.getElementById('${id}')`);
        await status(tab, `${count} names, saved`);
        assert.equal(await tab.evaluate('document.activeElement.id'), 'query');
    }
}, { seconds: 120 }));

test('a double click removes one name, and discarding asks first', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/names/');
    await status(tab, '1,180 names');
    const [, [second]] = await search(tab, 'poodle');
    const point = await tab.evaluate(`{ const { x, y } = document.querySelector('#found button').getBoundingClientRect(); ({ x: x + 20, y: y + 10 }); }`);
    await tab.clickAt(point);
    await status(tab, '1,179 names');
    await tab.clickAt(point, 2);
    await discard(tab, false);
    await idle(tab);
    await tab.reload();
    await status(tab, '1,179 names, restored');
    assert.equal((await search(tab, 'poodle'))[0][0], second);
}, { seconds: 120 }));

test('a change that cannot be saved is undone, and its error stays', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/names/', `Cache.prototype.put = () => Promise.reject(new DOMException('full', 'QuotaExceededError'))`);
    await status(tab, '1,180 names');
    await search(tab, 'snark');
    await click(tab, '#add');
    await problem(tab, /could not be saved, and was undone: full/);
    assert.notEqual((await search(tab, 'snark'))[0][0], 'snark');
    assert.match(await tab.evaluate('document.body.innerText'), /was undone[^]*1,180 names, as Python/);
    await tab.reload();
    await status(tab, '1,180 names, as Python');
}, { seconds: 120 }));

test('other tabs find and download what one has added', options, () => withTabs(async ({ open }) => {
    const tabs = [await open('/site/names/'), await open('/site/names/'), await open('/site/names/', 'BroadcastChannel = class {}')];
    for (const tab of tabs) await status(tab, '1,180 names');
    const [first, second, withoutMessages] = tabs;
    await search(first, 'snark');
    await click(first, '#add');
    await status(second, '1,181 names');
    assert.equal((await search(second, 'snark'))[0][0], 'snark');
    assert.ok((await download(withoutMessages)).includes('snark'));
}, { seconds: 120 }));

test('a damaged index is reported, and stays until it is discarded', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/names/');
    await tab.evaluate(`caches.open('spiraltorch-names').then((cache) => cache.put('mammals.index', new Response('damaged')))`);
    await tab.reload();
    await problem(tab, /cannot be read.*Discard my changes/);
    assert.equal((await search(tab, 'poodle'))[0][0], 'poodle');
    await click(tab, '#found button');
    await idle(tab);
    await tab.reload();
    await problem(tab, /cannot be read/);
    await discard(tab, true);
    await problem(tab, /^$/);
    await tab.reload();
    await status(tab, '1,180 names, as Python');
    await idle(tab);
    await problem(tab, /^$/);
}, { seconds: 120 }));
