// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - sends the visitor's signal through the FFT and the fractal scheduler to a canvas, with WebGPU or without.
import { FractalCanvas, init, palettes } from '../spiraltorch/canvas.js';
import { load } from '../spiraltorch/spiraltorch.js';
import { BINS, FLOOR_DB, FRAMES, framesOf, LENGTH, levelsOf, signalOfFile, signalOfText } from './spectrogram.js';

/** Each depth halves the window, which resolves time better and pitch worse. */
const DEPTHS = 3;
const element = (id) => document.getElementById(id), shape = [FRAMES, LENGTH];
const report = (text) => (element('problem').textContent = text);
let st, gpuPath, signal = signalOfText(element('text').value), latest = 0;
/** Ends a drawing's wait for the GPU's compiler, which can take long. */
let stopWaiting;

const cpuPath = { name: 'The CPU', canvas: 'cpu', transform: async (data) => (await st.fft({ data, shape })).data,
    show: (fractal) => fractal.render(element('cpu')) };

async function openGpuPath() {
    if (!st.gpu) throw new Error(st.features.gpu.reason);
    const fft = await st.gpu.prepare('fft', { shape }), device = await st.gpu.device, context = element('gpu').getContext('webgpu');
    const { STORAGE, COPY_SRC, COPY_DST, MAP_READ } = GPUBufferUsage, size = 8 * FRAMES * LENGTH;
    const [input, values, readback] = [STORAGE | COPY_DST, STORAGE | COPY_SRC, MAP_READ | COPY_DST].map((usage) => device.createBuffer({ size, usage }));
    context.configure({ device, format: 'rgba8unorm', usage: GPUTextureUsage.COPY_DST | GPUTextureUsage.RENDER_ATTACHMENT });
    device.lost.then(redraw); // the loss blanks the canvas
    async function transform(frames) {
        const encoder = device.createCommandEncoder();
        device.queue.writeBuffer(input, 0, frames);
        fft.record(encoder, { input, values });
        encoder.copyBufferToBuffer(values, 0, readback, 0, size); // the scheduler runs on the CPU
        device.queue.submit([encoder.finish()]);
        await readback.mapAsync(GPUMapMode.READ);
        const spectra = new Float32Array(readback.getMappedRange().slice(0));
        readback.unmap();
        return spectra;
    }
    const name = `The GPU (${device.adapterInfo?.architecture || 'WebGPU'})`;
    return { name, canvas: 'gpu', transform, show: (fractal) => fractal.upload(device, context.getCurrentTexture()) };
}

async function drawWith(path) {
    const { channels, labels, name } = signal, relations = [];
    for (let depth = 0; depth < DEPTHS; depth++) {
        const spectra = [];
        for (const samples of channels) spectra.push(await path.transform(framesOf(samples, LENGTH >> depth)));
        relations.push(levelsOf(spectra));
    }
    const fractal = new FractalCanvas(DEPTHS, FRAMES, BINS, { palette: element('palette').value });
    fractal.range(FLOOR_DB, 0);
    relations.forEach((relation, depth) => fractal.push(relation, { depth }));
    for (const id of ['gpu', 'cpu']) element(id).hidden = id !== path.canvas;
    path.show(fractal);
    fractal.free();
    element('axis').replaceChildren(...labels.map((textContent) => Object.assign(document.createElement('span'), { textContent })));
    element('caption').textContent = `This is a spectrogram of ${name}: time runs to the right, frequency rises from 0 to 4 kHz, and color shows ` +
        `loudness. ${path.name} computed the FFTs of ${FRAMES} frames at ${DEPTHS} window lengths, which the fractal scheduler averaged on the CPU.`;
}

async function draw() {
    try {
        if (element('device').value === 'gpu') {
            const path = await Promise.race([(gpuPath ??= openGpuPath()), new Promise((resolve) => (stopWaiting = resolve))]);
            return path && await drawWith(path);
        }
    } catch (error) {
        Object.assign(element('device'), { value: 'cpu', disabled: true }).after(` (${error.message})`);
    }
    return drawWith(cpuPath);
}

let drawing = Promise.all([load(), init()]).then(([engine]) => {
    st = engine;
    element('palette').append(...palettes().map((name) => new Option(name, name, name === 'ember', name === 'ember')));
});

/** Drawings share their buffers, so each waits for the one before it. Of those that wait, only the latest runs. */
function redraw() {
    const number = ++latest;
    stopWaiting?.();
    drawing = drawing.then(() => st && number === latest && draw()).catch((error) => report(error.message));
}

function setSignal(next) {
    signal = next;
    report('');
    redraw();
}

element('text').oninput = ({ target }) => {
    element('sound').value = '';
    setSignal(signalOfText(target.value));
};
element('sound').onchange = ({ target, target: { files: [file] } }) => file && signalOfFile(file).then(
    (decoded) => target.files[0] === file && setSignal(decoded), // unless the visitor has moved on
    () => report(`This browser cannot decode ${file.name}. Try a WAV or MP3 file.`));
element('device').onchange = element('palette').onchange = redraw;
for (const id of ['text', 'sound', 'device', 'palette']) element(id).disabled = false;
redraw();
