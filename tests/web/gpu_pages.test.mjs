// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_pages.test.mjs - the canvas page and the tuner's form, as a visitor uses them in Chromium, with WebGPU and without.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signalOfText } from '../../web/canvas/spectrogram.js';
import { missing, withTabs } from './browser.mjs';

const options = { skip: missing('chromium') }, NO_WEBGPU = 'delete Navigator.prototype.gpu', WIDTH = 512, HEIGHT = 256;
const at = (id) => `document.getElementById('${id}')`;
const says = (tab, id, pattern) => tab.until(`${pattern}.test(${at(id)}.textContent)`);

/** The RGBA bytes of the canvas that is shown. In Chromium, drawImage of a WebGPU canvas is blank once it has been presented. */
const pixelsOf = async (tab) => Buffer.from(await tab.evaluate(`(async () => {
    const context = new OffscreenCanvas(${WIDTH}, ${HEIGHT}).getContext('2d');
    const png = await fetch(document.querySelector('canvas:not([hidden])').toDataURL());
    context.drawImage(await createImageBitmap(await png.blob()), 0, 0);
    return btoa(Array.from(context.getImageData(0, 0, ${WIDTH}, ${HEIGHT}).data, (byte) => String.fromCharCode(byte)).join(''));
})()`), 'base64');

/** The brightness of a column's pixels, from the lowest frequency up. */
const columnOf = (pixels, x) =>
    Array.from({ length: HEIGHT }, (_, y) => pixels.subarray(4 * (y * WIDTH + x)).subarray(0, 3).reduce((a, b) => a + b)).reverse();

/** The frequency of a column's brightest pixel. */
function pitchAt(pixels, x) {
    const brightness = columnOf(pixels, x);
    return (brightness.indexOf(Math.max(...brightness)) * 4000) / HEIGHT;
}

/** One second of sines, as a WAV file with 16-bit samples. `gains` has a factor for each channel. */
function toneFile(tones, gains = [1]) {
    const RATE = 44100, channels = gains.length, words = (...numbers) => Buffer.from(Uint32Array.from(numbers).buffer);
    const sampleAt = (i) => tones.reduce((sum, hertz) => sum + 5000 * Math.sin((2 * Math.PI * hertz * i) / RATE), 0);
    const samples = Buffer.from(Int16Array.from({ length: channels * RATE }, (_, i) => gains[i % channels] * sampleAt(Math.floor(i / channels))).buffer);
    return Buffer.concat([Buffer.from('RIFF'), words(36 + samples.length), Buffer.from('WAVEfmt '),
        words(16, 1 | channels << 16, RATE, 2 * channels * RATE, 2 * channels | 16 << 16), Buffer.from('data'), words(samples.length), samples]);
}

const choose = (tab, name, bytes) => tab.evaluate(`{
    const transfer = new DataTransfer();
    transfer.items.add(new File([new Uint8Array([${[...bytes]}])], '${name}'));
    Object.assign(${at('sound')}, { files: transfer.files }).dispatchEvent(new Event('change'));
}`);

/** The images of the first text, of a typed one and of a sound file. */
async function visitCanvas(tab, device) {
    await says(tab, 'caption', /computed/);
    const first = await pixelsOf(tab);
    await tab.evaluate(`Object.assign(${at('text')}, { value: 'my<b>' }).dispatchEvent(new Event('input'))`);
    await says(tab, 'axis', /^my<b>$/);
    const typed = await pixelsOf(tab);
    await choose(tab, 'notes.txt', Buffer.from('no sound'));
    await says(tab, 'problem', /cannot decode notes.txt/);
    await choose(tab, 'tone.wav', toneFile([1000]));
    await says(tab, 'caption', /1.0 seconds of tone.wav/);
    const sound = await pixelsOf(tab);
    assert.match(await tab.evaluate('document.body.innerText'), device);
    for (const [pixels, x, hertz] of [[typed, 50, 440], [typed, 150, 880], [sound, 256, 1000]]) {
        assert.ok(Math.abs(pitchAt(pixels, x) - hertz) < 16, `${device}: ${pitchAt(pixels, x)} Hz instead of ${hertz}`);
    }
    return Buffer.concat([first, typed, sound]);
}

test('the canvas shows the same spectrogram with WebGPU and without', options, (context) => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/'), onGpu = await visitCanvas(tab, /The GPU \(swiftshader\) computed/);
    await tab.evaluate(`${at('gpu')}.getContext('webgpu').getConfiguration().device.destroy()`);
    await says(tab, 'caption', /The CPU computed/);
    const onCpu = await visitCanvas(await open('/site/canvas/', NO_WEBGPU), /The CPU computed[^]*has no WebGPU/);
    const difference = onGpu.reduce((largest, byte, i) => Math.max(largest, Math.abs(byte - onCpu[i])), 0);
    context.diagnostic(`the largest difference is ${difference} of 255`);
    assert.ok(difference <= 2);
}, { webgpu: true }));

test('the canvas does not fold high tones down, and a long file name fits a phone', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/', NO_WEBGPU), name = 'recording_'.repeat(12);
    const fitsPhone = () => tab.screenshot(360).then(() => tab.evaluate('document.documentElement.scrollWidth <= innerWidth'));
    await says(tab, 'caption', /computed/);
    await choose(tab, `${name}.wav`, toneFile([700, 5000, 7000, 9000, 13000]));
    await says(tab, 'caption', /seconds of recording/);
    const pixels = await pixelsOf(tab), column = columnOf(pixels, WIDTH / 2), silence = Math.min(...column);
    assert.ok(Math.abs(pitchAt(pixels, WIDTH / 2) - 700) < 16);
    const brightestAbove = Math.max(...column.slice(HEIGHT / 4)); // 1 kHz
    assert.ok(brightestAbove - silence < 0.1 * (Math.max(...column) - silence), column.join());
    assert.ok(await fitsPhone());

    await choose(tab, `${name}.txt`, Buffer.from('no sound'));
    await says(tab, 'problem', /cannot decode/);
    assert.ok(await fitsPhone());
}));

test('the canvas shows every channel of a sound, at its place on the frequency scale', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/', NO_WEBGPU);
    await says(tab, 'caption', /computed/);
    await choose(tab, 'three.wav', toneFile([3000], [0, 0, 1]));
    await says(tab, 'caption', /seconds of three.wav/);
    assert.ok(Math.abs(pitchAt(await pixelsOf(tab), WIDTH / 2) - 3000) < 16);
    const hertzAtLabel = await tab.evaluate(`{
        const label = [...${at('scale')}.children].find((each) => each.textContent === '3 kHz').getBoundingClientRect();
        const image = ${at('cpu')}.getBoundingClientRect();
        (4000 * (image.bottom - (label.top + label.bottom) / 2)) / image.height;
    }`);
    assert.ok(Math.abs(hertzAtLabel - 3000) < 32, `${hertzAtLabel}`);
}));

test('the canvas shows stereo of opposite phase at its true frequency', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/', NO_WEBGPU);
    await says(tab, 'caption', /computed/);
    await choose(tab, 'opposite.wav', toneFile([1000], [1, -1]));
    await says(tab, 'caption', /seconds of opposite.wav/);
    const pixels = await pixelsOf(tab), column = columnOf(pixels, WIDTH / 2), pitch = pitchAt(pixels, WIDTH / 2);
    assert.ok(Math.abs(pitch - 1000) < 16, `${pitch} Hz`);
    assert.equal(column[HEIGHT / 2], Math.min(...column), '2 kHz is silent');
}));

test('the canvas draws on the CPU while the GPU still compiles', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/', 'GPUDevice.prototype.createComputePipelineAsync = () => new Promise(() => (globalThis.isCompiling = true))');
    await tab.until('globalThis.isCompiling');
    await tab.evaluate(`Object.assign(${at('device')}, { value: 'cpu' }).dispatchEvent(new Event('change'))`);
    await says(tab, 'caption', /The CPU computed/);
}, { seconds: 120 }));

test('after Back, the canvas shows the text that is in its field', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/canvas/', `${NO_WEBGPU}; addEventListener('unload', () => {})`); // which keeps it out of the back/forward cache
    await says(tab, 'caption', /computed/);
    await tab.evaluate(`${at('text')}.select(); document.execCommand('insertText', false, 'hi')`);
    await says(tab, 'axis', /^hi$/);
    await tab.evaluate(`location.assign('/site/')`);
    await tab.until(`location.pathname === '/site/' && document.readyState === 'complete'`);
    await tab.evaluate('history.back()');
    await tab.until(`document.readyState === 'complete' && /computed/.test(${at('caption')}?.textContent)`);
    assert.equal(await tab.evaluate(`${at('axis')}.textContent`), await tab.evaluate(`${at('text')}.value`));
}, { seconds: 120 }));

test('a character of several code points is one note', () => {
    const characters = ['e\u0301', '\u{1f469}\u200d\u{1f52c}', '\u{1f1ef}\u{1f1f5}'], { labels, channels: [samples] } = signalOfText(characters.join(''));
    assert.deepEqual([labels, samples.length], [characters, signalOfText('abc').channels[0].length]);
});

test('the tuner saves a winner while it runs, and names it when the time is up', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/tuner/'), shown = () => tab.evaluate('document.body.innerText');
    assert.match(await shown(), /the 50 most likely next tokens/);
    assert.doesNotMatch(await shown(), /--install/);
    // The second plan takes half the time of the first, and the third never finishes compiling.
    await tab.evaluate(`import('/site/spiraltorch/gpu_tune.js').then(({ GpuPlans: { prototype } }) => {
        const { check } = prototype;
        prototype.time = (candidate, runs) => [40, 20][candidate] * runs;
        prototype.check = function (candidate) { return candidate < 2 ? check.call(this, candidate) : new Promise(() => {}); };
        ${at('cols')}.value = 40; ${at('k')}.value = 2; ${at('budget')}.value = 9999; ${at('tune')}.click();
    })`);
    await says(tab, 'outcome', /^Compiling and timing plan 3/);
    const saved = JSON.parse(await tab.evaluate(`new Promise((resolve) => {
        HTMLAnchorElement.prototype.click = function () { resolve(fetch(this.href).then((response) => response.text())); };
        ${at('save')}.click();
    })`));
    assert.deepEqual(saved.map(({ sg }) => sg), [true]);
    assert.match(await shown(), /only to a device with subgroups[^]*--install tuner.json adds it to the installed table/);
    assert.doesNotMatch(await shown(), /without subgroups/);
    assert.match(await tab.evaluate(`${at('plans')}.lastChild.textContent`), new RegExp(`^20 ms at best: .*mk ${saved[0].mk} mkd ${saved[0].mkd} `));
    await tab.evaluate('performance.now = () => 1e9');
    await says(tab, 'outcome', /^Tried/);
    assert.match(await tab.evaluate(`${at('outcome')}.textContent`),
        /^Tried 2 of \d+ plans: plan 2 won, and was 2.00 times as fast as the default in interleaved runs. Allow more seconds/);
}, { webgpu: true }));

test('the tuner does not advise installing a table in which no plan has won', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/tuner/');
    // The budget ends before a second plan can be tried.
    await tab.evaluate(`${at('cols')}.value = 40; ${at('k')}.value = 2; ${at('tune')}.click(); performance.now = ((now) => () => (now += 1e6))(0)`);
    await says(tab, 'outcome', /^Tried 1 of/);
    assert.match(await tab.evaluate(`${at('outcome')}.textContent`), /only the default was measured.*Allow more seconds/);
    assert.doesNotMatch(await tab.evaluate('document.body.innerText'), /--install/);
}, { webgpu: true }));

test('the tuner starts before the adapter has answered, and stops with a verdict', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/tuner/', `const answered = new Promise((resolve) => (window.answer = resolve)), { requestAdapter } = GPU.prototype;
        GPU.prototype.requestAdapter = () => answered.then(() => requestAdapter.call(navigator.gpu));`);
    assert.deepEqual(await tab.evaluate(`[${['kind', 'k', 'rows', 'cols'].map(at)}].map(({ value }) => value)`), ['topk', '50', '1', '151936']);
    await tab.evaluate(`${at('cols')}.value = 40; ${at('budget')}.value = 9999; ${at('tune')}.click()`);
    await says(tab, 'outcome', /^Waiting for the GPU/);
    await tab.evaluate('answer()');
    await says(tab, 'outcome', /^k is 50/);
    await tab.evaluate(`${at('k')}.value = 2; ${at('tune')}.click()`);
    await says(tab, 'plans', /^[\d.,]+ ms at best: .*\(the default\).* ms at best/);
    await tab.evaluate(`${at('tune')}.textContent === 'Stop' && ${at('tune')}.click()`);
    await says(tab, 'outcome', /^Tried \d+ of \d+ plans: (plan \d+ won, and was [\d.]+ times|none .* the default stays)/);

    const without = await open('/site/tuner/', NO_WEBGPU);
    await without.evaluate(`${at('tune')}.click()`);
    await says(without, 'outcome', /^There is no GPU to measure: this runtime has no WebGPU/);
    assert.ok(await without.evaluate(`${at('grid')}.open`));
}, { webgpu: true }));
