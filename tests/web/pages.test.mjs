// SPDX-License-Identifier: AGPL-3.0-or-later
// pages.test.mjs - the mammals and the image search in Chromium, and the controls of all pages before their scripts have run.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { missing, withTabs } from './browser.mjs';

const options = { skip: missing('chromium') }, at = (id) => `document.getElementById('${id}')`;

/** Records the labels of the latest frame. */
const WATCH_LABELS = `{
    const { prototype } = CanvasRenderingContext2D, { fillText, putImageData } = prototype;
    prototype.putImageData = function (image, ...rest) { globalThis.labels = {}; globalThis.image = image; putImageData.call(this, image, ...rest); };
    prototype.fillText = function (text, x, y) { labels[text] = { x, y, color: this.fillStyle }; fillText.call(this, text, x, y); };
}`;

test('the mammals show the path from an animal to the root', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/mammals/', WATCH_LABELS), still = () => tab.until(`${at('disk')}.dataset.moves === 'false'`);
    const highlighted = () => tab.evaluate(`Object.keys(labels).filter((name) => labels[name].color === '#ffffff')`);
    const path = ['zebra', 'equine', 'odd-toed ungulate', 'ungulate', 'placental', 'mammal'];
    await still();
    for (const width of [360, 960]) {
        await tab.screenshot(width);
        await tab.evaluate(`Object.assign(${at('find')}, { value: 'zebra' }).dispatchEvent(new Event('change'))`);
        await still();
        assert.deepEqual(await highlighted(), path);
    }
    assert.equal(await tab.evaluate('labels.rodent'), undefined);
    const brightPixels = await tab.evaluate('image.data.filter((_, i, bytes) => i % 4 === 0 && bytes.subarray(i, i + 3).every((byte) => byte > 180)).length');
    assert.ok(brightPixels > 600, `${brightPixels} pixels of the path`);

    await tab.clickAt(await tab.evaluate(`{
        const { x, y, width } = ${at('disk')}.getBoundingClientRect(), scale = width / ${at('disk')}.width;
        ({ x: x + scale * labels.ungulate.x, y: y + scale * labels.ungulate.y });
    }`));
    await still();
    assert.deepEqual(await highlighted(), path.slice(3));
    assert.ok(await tab.evaluate(`Object.keys(labels).length > 20`), 'its descendants are spread out');
}, { seconds: 300 }));

test('Find prefers a whole word, then the start of one, and works again on Enter', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/mammals/', 'requestAnimationFrame = () => {}');
    await tab.until(`!${at('find')}.disabled`);
    const find = (text) => tab.evaluate(`Object.assign(${at('find')}, { value: '${text}' }).dispatchEvent(new Event('change')); ${at('chosen')}.value`);
    assert.match(await find('tigr'), /^tigress,/); // and not "plantigrade mammal"
    assert.match(await find('potamus'), /^hippopotamus,/);
    assert.match(await find('MAN'), /^\w+ man,/); // and not "Manchester terrier"
    assert.match(await find('cro Magnon'), /^Cro-magnon,/);
    await tab.evaluate(`${at('disk')}.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowUp' }))`);
    assert.doesNotMatch(await tab.evaluate(`${at('chosen')}.value`), /^Cro-magnon,/);
    await tab.pressEnter(at('find'));
    assert.match(await tab.evaluate(`${at('chosen')}.value`), /^Cro-magnon,/);
}, { seconds: 120 }));

test('a laptop shows the epoch and the whole disk without scrolling', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/mammals/');
    await tab.until(`${at('epoch')}.textContent`);
    await tab.screenshot(1280, 800);
    for (const id of ['epoch', 'disk']) assert.ok(await tab.evaluate(`${at(id)}.getBoundingClientRect().bottom <= innerHeight`), id);
}, { seconds: 120 }));

test('the image search shows the chosen image beside its neighbors', options, (t) => withTabs(async ({ open }) => {
    const tab = await open('/site/pictures/');
    await tab.until(`${at('said')}.value !== '…'`);
    if (/without the images/.test(await tab.evaluate(`${at('said')}.value`))) return t.skip('the site has no images');
    const [clicked, shown] = await tab.evaluate(`${at('all')}.children[1999].click();
        [${at('all')}.children[1999], document.querySelector('header #chosen button')].map(({ style }) => style.backgroundPosition)`);
    assert.equal(shown, clicked);

    const neighbor = await tab.evaluate(`${at('found')}.firstChild.style.backgroundPosition`);
    await tab.pressEnter(`${at('found')}.firstChild`);
    assert.equal(await tab.evaluate(`document.querySelector('#chosen :focus')?.style.backgroundPosition`), neighbor);
}, { seconds: 120 }));

test('no control works before its handler is attached', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/');
    for (const page of ['canvas', 'mammals', 'mesh', 'names', 'report', 'tuner']) {
        const html = readFileSync(new URL(`../../web/${page}/index.html`, import.meta.url), 'utf8');
        // The fields of a form have no handlers: they are read when it is submitted.
        const enabled = await tab.evaluate(`Array.from(new DOMParser().parseFromString(${JSON.stringify(html)}, 'text/html')
            .querySelectorAll('button:enabled, :is(input, select):enabled:not(form *)'), ({ id }) => id)`);
        assert.deepEqual(enabled, [], page);
    }
}, { seconds: 120 }));
