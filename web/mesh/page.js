// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - starts the worker, and draws the decision regions of the model that it posts.
import { accuracy, CLASSES, pointOf, POINTS, predict } from './classifier.js';

const COLORS = [[11, 127, 138], [222, 122, 24], [134, 76, 191]], REACH = 2.2, CELLS = 56;
const [form, canvas, status, reason, warning, start, finish] = ['form', 'canvas', 'status', 'reason', 'warning', 'start', 'finish']
    .map((id) => document.getElementById(id));
const context = canvas.getContext('2d'), regions = new OffscreenCanvas(CELLS, CELLS);
const CLASS_KEY = 'spiraltorch-mesh-class';
let worker, state;

/** The class is kept across a reload, unless the browser blocks its storage. */
function withStorage(/** @type {(storage: Storage) => void} */ use) {
    try {
        use(sessionStorage);
    } catch {
        // the lobby still assigns a free class
    }
}

function drawRegions(model) {
    const image = new ImageData(CELLS, CELLS), at = (cell) => ((cell + 0.5) / CELLS * 2 - 1) * REACH;
    for (let cell = 0; cell < CELLS * CELLS; cell++) {
        const probabilities = predict(model, [at(cell % CELLS), -at(Math.floor(cell / CELLS))]);
        const mixed = [0, 1, 2].map((channel) => probabilities.reduce((sum, p, label) => sum + p * COLORS[label][channel], 0));
        image.data.set([...mixed.map((value) => 0.35 * value + 0.65 * 255), 255], 4 * cell);
    }
    regions.getContext('2d').putImageData(image, 0, 0);
    context.drawImage(regions, 0, 0, canvas.width, canvas.height);
}

function draw(model) {
    context.fillStyle = '#f1efe8';
    context.fillRect(0, 0, canvas.width, canvas.height);
    if (model) drawRegions(model);
    for (let label = 0; label < CLASSES; label++) {
        const isOwn = label === Number(form.elements.label.value);
        context.fillStyle = context.strokeStyle = `rgb(${COLORS[label]})`;
        for (let i = 0; i < POINTS; i++) {
            const [x, y] = pointOf(label, i);
            context.beginPath();
            context.arc((1 + x / REACH) * canvas.width / 2, (1 - y / REACH) * canvas.height / 2, isOwn ? 4 : 2.5, 0, 2 * Math.PI);
            context[isOwn ? 'fill' : 'stroke']();
        }
    }
}

function show({ data }) {
    if (data.warning) {
        warning.value = data.warning;
        return;
    }
    if (state === 'connecting' && data.state !== state) warning.value = ''; // what kept it from connecting is over
    state = data.state;
    if (data.label) {
        form.elements.label.value = data.label;
        withStorage((storage) => storage.setItem(CLASS_KEY, data.label));
    }
    start.disabled = form.elements.label.disabled = Boolean(data.label) && state !== 'finished' && state !== 'stopped';
    finish.disabled = state !== 'training' && state !== 'paused';
    if (!document.hidden || state !== 'training') draw(data.model);
    const measured = accuracy(data.model);
    status.value = `${state} · ${data.steps} steps · ${(100 * measured).toFixed(1)}% accuracy on all three classes`;
    if (reason.value !== data.reason) reason.value = data.reason; // a screen reader announces each assignment
    dispatchEvent(new CustomEvent('report', { detail: { ...data, accuracy: measured } }));
    worker.postMessage('drawn');
}

form.addEventListener('submit', (event) => {
    event.preventDefault();
    if (worker) worker.onmessage = null;
    worker?.terminate();
    worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
    worker.onmessage = show;
    worker.postMessage({ address: form.elements.address.value, token: form.elements.token.value.trim(), label: Number(form.elements.label.value) });
    warning.value = reason.value = '';
    state = 'connecting';
    start.textContent = 'Restart';
    finish.disabled = true;
});
finish.addEventListener('click', () => worker.postMessage('finish'));
form.elements.label.addEventListener('change', () => (state === 'connecting' ? form.requestSubmit() : draw()));
withStorage((storage) => (form.elements.label.value = storage.getItem(CLASS_KEY) ?? 1));
start.disabled = false;
draw();
