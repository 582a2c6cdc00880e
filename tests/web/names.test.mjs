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

test('the page searches, adds and removes, and keeps that across a reload', { skip: missing('chromium') }, (context) => withTabs(async (browser) => {
    const tab = await browser.open('/site/names/'), other = await browser.open('/site/names/');
    const status = (text, where = tab) => where.until(`document.getElementById('status').value.startsWith(${JSON.stringify(text)})`);
    const click = (selector, where = tab) => where.evaluate(`document.querySelector(${JSON.stringify(selector)}).click()`);
    const search = (text, where = tab) => where.evaluate(`Object.assign(document.getElementById('query'), { value: ${JSON.stringify(text)} }).oninput()`)
        .then(() => where.evaluate(`Array.from(document.querySelectorAll('#found li'), (row) => [row.firstChild.textContent, row.querySelector('output').value])`));

    for (const each of [tab, other]) await status('1,180 names, as Python saved them.', each);
    assert.match(await tab.evaluate(`document.querySelector('#found span').textContent`), /^bengal tiger$/i); // the opening query
    assert.deepEqual((await search('Poodle'))[0], ['poodle', '1.00']); // so both languages compute the same vector
    assert.equal((await search('hipopotamus'))[0][0], 'hippopotamus');
    await search('größer quokka');
    await click('#add');
    await status('1,181 names, saved in this browser.');
    await search('poodle', other);
    await click('#found button', other);
    await status('1,180 names, saved in this browser.', other);
    await other.close();

    await tab.evaluate('location.reload()');
    await status('1,180 names, restored from this browser.');
    assert.notEqual((await search('poodle'))[0][0], 'poodle');
    assert.equal((await search('grosser quoka'))[0][0], 'größer quokka');
    if (process.env.ST_TEST_SCREENSHOT) writeFileSync(process.env.ST_TEST_SCREENSHOT, await tab.screenshot());

    if (!needsPython.skip) {
        await tab.evaluate(`HTMLAnchorElement.prototype.click = async function () { globalThis.saved = [...new Uint8Array(await (await fetch(this.href)).arrayBuffer())]; }`);
        await click('#download');
        await tab.until('globalThis.saved !== undefined');
        const file = temporaryFile(context, 'changed.index');
        writeFileSync(file, Uint8Array.from(await tab.evaluate('saved')));
        assert.deepEqual(evaluate('index = st.Index.load(given, check=True)\nresult = len(index), "größer quokka" in index, "poodle" in index', file), [1180, true, false]);
    }
    await click('#reset');
    await status('1,180 names, as Python saved them.');
    assert.equal((await search('poodle'))[0][0], 'poodle');
}, { seconds: 120 }));
