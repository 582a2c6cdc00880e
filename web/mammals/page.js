// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - the map of mammals while it is trained, with its names, and the ways to move about on it.
import { init } from '../spiraltorch/canvas.js';
import { Hierarchy, readPairs } from '../spiraltorch/hierarchy.js';
import { Disk } from './disk.js';

/** Milliseconds in which most of a flight is over; and a distance that nobody sees. */
const EPOCHS = 300, FLIGHT_MS = 160, ARRIVED = 0.003;
const element = (id) => document.getElementById(id), canvas = element('disk'), context = canvas.getContext('2d'), slider = element('slider');
const [response] = await Promise.all([fetch('pairs.tsv'), init()]).catch((error) => {
    element('chosen').value = error.message;
    throw error;
});
const { names, pairs } = readPairs(await response.text()), root = names.indexOf('mammal');
const parents = new Int32Array(names.length).fill(-1);
for (let i = pairs.length - 2; i >= 0; i -= 2) parents[pairs[i]] = pairs[i + 1];
const disk = new Disk(canvas.width, parents, root), image = new ImageData(disk.pixels, canvas.width, canvas.height);
const history = new Float32Array(EPOCHS * 2 * names.length), isStill = matchMedia('(prefers-reduced-motion)');
const pointsOf = (epoch) => history.subarray((epoch - 1) * 2 * names.length, epoch * 2 * names.length);

/** The names that are written, with their places. */
const taken = [];
let hierarchy, seed = 0, trained = 0, shown = 0, lastFrame; // lastFrame: undefined while nothing moves

/** Offsets of a label from its node, in font sizes. Labels on the path must all be shown, so they may move away in a spiral. */
const BESIDE = [[0, -0.95], [0, 0.95]];
const AROUND = [...BESIDE, ...Array.from({ length: 400 }, (_, i) => [2 * Math.sin(i), Math.cos(i)].map((part) => part * (1 + i / 32)))];

/** Returns the first of the offsets at which a node's label is inside the disk and clear of the others, or undefined. */
function placeLabel(node, offsets, size, gap) {
    const half = context.measureText(names[node]).width / 2, middle = canvas.width / 2;
    for (const [right, down] of offsets) {
        const x = disk.places[2 * node] + right * size, y = disk.places[2 * node + 1] + down * size;
        const isInside = Math.hypot(Math.abs(x - middle) + half, Math.abs(y - middle) + size / 2) < middle;
        const collides = (other) => Math.abs(other.x - x) < other.half + half + gap && Math.abs(other.y - y) < size + gap;
        if (isInside && !taken.some(collides)) return { x, y, half, size, node, isMoved: right !== 0 };
    }
    return undefined;
}

/** Labels the path to the root in white, and then, if there is space, the largest subtrees of the chosen node. */
function write() {
    const pixel = canvas.width / canvas.clientWidth, size = 12.5 * pixel, gap = disk.tree.length > 40 ? size : size / 4;
    taken.length = 0;
    Object.assign(context, { font: `600 ${size}px system-ui, sans-serif`, textAlign: 'center', textBaseline: 'middle', lineJoin: 'round' });
    for (const node of new Set([...disk.path, ...disk.tree])) {
        const label = disk.path.includes(node) ? placeLabel(node, AROUND, size, size / 4) : placeLabel(node, BESIDE, size, gap);
        if (label) taken.push(label);
    }
    Object.assign(context, { strokeStyle: '#fff8', lineWidth: pixel });
    context.beginPath();
    for (const { x, y, node } of taken.filter(({ isMoved }) => isMoved)) {
        context.moveTo(disk.places[2 * node], disk.places[2 * node + 1]);
        context.lineTo(x, y);
    }
    context.stroke();
    Object.assign(context, { strokeStyle: '#16181f', lineWidth: 3.5 * pixel });
    for (const { x, y, node } of taken) {
        const lightened = Array.from(disk.colours.subarray(3 * node, 3 * node + 3), (part) => 0.6 * part + 102);
        context.fillStyle = disk.path.includes(node) ? '#fff' : `rgb(${lightened})`;
        context.strokeText(names[node], x, y);
        context.fillText(names[node], x, y);
    }
    Object.assign(context, { strokeStyle: '#fff', lineWidth: 1.5 * pixel });
    context.beginPath();
    context.arc(disk.places[2 * disk.chosen], disk.places[2 * disk.chosen + 1], 5.5 * pixel, 0, 2 * Math.PI);
    context.stroke();
}

function frame(now) {
    if (trained < EPOCHS) {
        hierarchy.next();
        if (shown === trained++) shown++;
        pointsOf(trained).set(hierarchy.points);
    }
    disk.draw(pointsOf(shown), isStill.matches ? 1 : 1 - Math.exp(-Math.max(now - lastFrame, 1) / FLIGHT_MS));
    context.putImageData(image, 0, 0);
    write();
    Object.assign(slider, { max: EPOCHS, value: shown });
    element('epoch').textContent = `epoch ${shown} of ${EPOCHS}`;
    const moves = trained < EPOCHS || disk.left > ARRIVED;
    canvas.dataset.moves = moves;
    lastFrame = moves ? now : undefined;
    if (moves) requestAnimationFrame(frame);
}

function wake() {
    if (lastFrame !== undefined) return;
    lastFrame = performance.now();
    canvas.dataset.moves = true;
    requestAnimationFrame(frame);
}

function start() {
    hierarchy?.free();
    hierarchy = new Hierarchy(names.length, pairs, { epochs: EPOCHS, seed: ++seed });
    trained = shown = 0;
    wake();
}

/** A mammal's name, and what it is a kind of, so many steps towards the root. */
function lineOf(node, steps) {
    return node < 0 ? '' : names[node] + (steps > 0 && parents[node] >= 0 ? `, a kind of ${lineOf(parents[node], steps - 1)}` : '');
}

function choose(node) {
    if (!(node >= 0)) return;
    disk.choose(node);
    const kinds = disk.sizes[node] - 1;
    element('chosen').value = lineOf(node, 2) + (kinds > 0 ? `: ${kinds.toLocaleString('en')} ${kinds > 1 ? 'kinds' : 'kind'}` : '');
    element('name').textContent = '';
    wake();
}

function nodeAt({ offsetX, offsetY }) {
    const pixel = canvas.width / canvas.clientWidth, x = offsetX * pixel, y = offsetY * pixel;
    return taken.find((name) => Math.abs(name.x - x) < name.half && Math.abs(name.y - y) < name.size / 2)?.node ?? disk.nearest(x, y, 16 * pixel);
}

canvas.onpointermove = (event) => {
    const { offsetX, offsetY } = event, label = element('name'), isLeft = offsetX < canvas.clientWidth / 2;
    label.textContent = lineOf(nodeAt(event), 12);
    label.style.top = `${canvas.offsetTop + offsetY + 14}px`;
    label.style.left = isLeft ? `${canvas.offsetLeft + offsetX + 14}px` : 'auto';
    label.style.right = isLeft ? 'auto' : `${canvas.parentElement.clientWidth - canvas.offsetLeft - offsetX + 14}px`;
};
canvas.onpointerleave = () => (element('name').textContent = '');
canvas.onclick = (event) => choose(nodeAt(event));
canvas.onkeydown = (event) => {
    const { chosen } = disk, siblings = disk.kindsOf(parents[chosen]), at = siblings.indexOf(chosen);
    const ways = { ArrowUp: parents[chosen], ArrowDown: disk.kindsOf(chosen)[0], ArrowLeft: siblings.at(at - 1), ArrowRight: siblings[(at + 1) % siblings.length] };
    if (!(event.key in ways) || event.altKey || event.metaKey) return;
    event.preventDefault();
    choose(ways[event.key]);
};
element('animals').append(...names.toSorted((a, b) => a.localeCompare(b, 'en')).map((name) => new Option(name)));

/** Lowercase words between single spaces, with one more space at each end. */
const wordsOf = (/** @type {string} */ text) => ` ${text.toLowerCase().replaceAll(/[\s-]+/g, ' ').trim()} `;

/** Chooses the mammal with the typed name, or else with that whole word, the start of a word, or any part of one. */
function find() {
    const { value } = element('find'), wanted = wordsOf(value), first = (fits) => disk.order.find((node) => fits(wordsOf(names[node])));
    let found = value.trim() ? first((name) => name === wanted) : root;
    for (const part of [wanted, wanted.trimEnd(), wanted.trim()]) found ??= first((name) => name.includes(part));
    if (found === undefined) element('chosen').value = `No mammal here is called "${value}".`;
    choose(found);
}

element('find').onchange = find;
element('find').onkeydown = ({ key }) => void (key === 'Enter' && find()); // an unchanged text fires no change event
slider.oninput = () => {
    shown = Math.max(Math.min(slider.valueAsNumber, trained), Math.min(trained, 1));
    wake();
};
element('all').onclick = () => {
    element('find').value = '';
    choose(root);
};
element('again').onclick = start;
addEventListener('resize', wake);
for (const id of ['find', 'all', 'slider', 'again']) element(id).disabled = false;
start();
choose(root);
