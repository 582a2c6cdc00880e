// SPDX-License-Identifier: AGPL-3.0-or-later
// plot.js - the tuner page's plot of time versus columns.

const plot = document.getElementById('plot'), colours = { topk: '#e4572e', midk: '#2e86ab', bottomk: '#4c9f70', fft: '#9b6ad4' };

function shape(name, attributes, text) {
    const made = document.createElementNS('http://www.w3.org/2000/svg', name);
    for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
    if (text !== undefined) made.textContent = text;
    return plot.appendChild(made);
}

/** Both axes by powers: columns from 16 to 16 million, times from 100 ns to 1 s. A unit of the chart is a pixel. */
const LEFT = 76, RIGHT = 14, TOP = 30, BOTTOM = 50, HEIGHT = 420;
let width, results = [];
const x = (cols) => LEFT + ((width - LEFT - RIGHT) * (Math.log2(cols) - 4)) / 20;
const y = (ns) => HEIGHT - BOTTOM - ((HEIGHT - TOP - BOTTOM) * (Math.log10(ns) - 2)) / 7;
export const written = (number) => number.toLocaleString('en');
const label = (text, attributes) => shape('text', { 'text-anchor': 'middle', 'font-size': 13, fill: 'currentColor', ...attributes }, text);
const rule = (attributes) => shape('line', { stroke: 'currentColor', 'stroke-opacity': 0.14, ...attributes });

function drawAll() {
    width = plot.clientWidth;
    plot.replaceChildren();
    for (let power = 4; power <= 20; power += width < 560 ? 8 : 4) {
        label(written(2 ** power), { x: x(2 ** power), y: HEIGHT - BOTTOM + 20 });
        rule({ x1: x(2 ** power), x2: x(2 ** power), y1: TOP, y2: HEIGHT - BOTTOM });
    }
    ['100 ns', '1 µs', '10 µs', '100 µs', '1 ms', '10 ms', '100 ms', '1 s'].forEach((text, i) => {
        label(text, { x: LEFT - 8, y: y(10 ** (i + 2)) + 4, 'text-anchor': 'end' });
        rule({ x1: LEFT, x2: width - RIGHT, y1: y(10 ** (i + 2)), y2: y(10 ** (i + 2)) });
    });
    label('Columns per row', { x: (LEFT + width - RIGHT) / 2, y: HEIGHT - 6, 'font-weight': 600 });
    label('Time per call', { transform: `translate(12 ${y(10 ** 5.5)}) rotate(-90)`, 'font-weight': 600 });
    const legend = label('', { x: width - RIGHT, y: 16, 'text-anchor': 'end' });
    for (const kind of Object.keys(colours)) legend.append(shape('tspan', { dx: 8, fill: colours[kind] }, `●\u00a0${kind}`));
    results.forEach(show);
}
new ResizeObserver(() => width !== plot.clientWidth && drawAll()).observe(plot.parentElement);

function show({ entry: { kind, rows }, cols, k, ns, gain }) {
    if (gain > 0) shape('line', { x1: x(cols), x2: x(cols), y1: y(ns), y2: y(ns * Math.exp(gain)), stroke: colours[kind], 'stroke-width': 2 });
    const dot = shape('circle', { cx: x(cols), cy: y(ns), r: 3.5, fill: colours[kind] });
    dot.append(shape('title', {}, `${kind} ${k > 0 ? `${written(k)} ` : ''}of ${written(rows)} x ${written(cols)}: ${(ns / 1000).toPrecision(3)} µs, ${
        gain > 0 ? `${Math.exp(gain).toFixed(2)} times as fast as the default plan` : 'the default plan'}`));
}

/** Replaces the plotted results, which are those of results.js. */
export function plotResults(latest) {
    results = latest;
    drawAll();
}
