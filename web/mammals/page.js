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

/** Names stand above their nodes, or below, where no other stands: the chosen one, then the largest trees of its own. */
function write() {
    const pixel = canvas.width / canvas.clientWidth, size = 12.5 * pixel, middle = canvas.width / 2;
    taken.length = 0;
    Object.assign(context, { font: `600 ${size}px system-ui, sans-serif`, textAlign: 'center', textBaseline: 'middle', lineWidth: 3.5 * pixel,
        lineJoin: 'round', strokeStyle: '#16181f' });
    for (const node of new Set([disk.chosen, ...disk.tree, ...disk.heads])) {
        const half = context.measureText(names[node]).width / 2, x = disk.places[2 * node], gap = disk.tree.length > 40 ? size : size / 4;
        const y = [-0.95, 0.95].map((away) => disk.places[2 * node + 1] + away * size).find((top) => (
            Math.hypot(Math.abs(x - middle) + half, Math.abs(top - middle) + size / 2) < middle &&
            !taken.some((other) => Math.abs(other.x - x) < other.half + half + gap && Math.abs(other.y - top) < size + gap)));
        if (y === undefined) continue;
        taken.push({ x, y, half, size, node });
        context.fillStyle = node === disk.chosen ? '#fff' : `rgb(${Array.from(disk.colours.subarray(3 * node, 3 * node + 3), (part) => 0.6 * part + 102)})`;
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
element('animals').append(...[...names].sort().map((name) => new Option(name)));
element('find').onchange = ({ target: { value } }) => {
    const wanted = value.trim().toLowerCase(), first = (fits) => disk.order.find((node) => fits(names[node].toLowerCase()));
    const found = first((name) => name === wanted) ?? first((name) => name.includes(wanted));
    if (found === undefined) element('chosen').value = `No mammal here is called "${value}".`;
    choose(found);
};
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
start();
choose(root);
