// SPDX-License-Identifier: AGPL-3.0-or-later
// mesh.js - a peer of the Ameba mesh for browsers: the agent of mesh.h, which dials Python agents over WebSockets. The frames are those of
// spiraltorch/mesh/_links.py. mesh.d.ts documents the interface.
import { optionsOf, show, whole } from './arrays.js';
import { checkAddress, Dialer } from './dialer.js';
import { compile, Instance, locate, textOf } from './module.js';

const LIMIT = 2 ** 28, PIECE = 2 ** 17; // of mesh.h
const FIRST_PAUSE = 0.25, LONGEST_PAUSE = 8; // seconds before an unanswered request is repeated; they double
const FAREWELL = 2; // seconds that a settled agent stays for neighbors that do not know yet
const LONGEST_TURN = 0.004; // seconds after which a step yields to the event loop even without a wait, so that messages arrive
const UNEVEN_FINISH = 'saw an agent stop training while another went on, so the model may have forgotten the data of the one that stopped. '
    + 'This is harmless with IID data. Otherwise, train all agents for the same number of epochs';
const UNRELATED = 'started from other weights than this agent, and one of them has trained, so their mean would be useless. Initialize all '
    + "models with the same seed, or give joins: true to the agent that is to adopt the other's model, or joins: false to average them";
const NO_SHARE = 'share: is missing, but the model has changed. Give the steps of one epoch, so that agents keep in step. '
    + "Or give waits: false, and a faster agent's data weighs more";
const OPTIONS = ['id', 'neighbours', 'token', 'run', 'share', 'waits', 'joins', 'damping', 'patience', 'onWarning', 'wasm'];

const now = () => performance.now() / 1000;
const random = () => crypto.getRandomValues(new BigUint64Array(1))[0];
const bytesOf = (text) => new TextEncoder().encode(text);

function identifier(value, argument) {
    if (!(Number.isSafeInteger(value) || typeof value === 'bigint') || value < 0 || value >= 2n ** 64n) {
        throw new RangeError(`${argument}: expected an integer from 0 to below 2^64, got ${show(value)}`);
    }
    return BigInt(value);
}

function positive(value, argument) {
    if (typeof value !== 'number' || !(value > 0)) throw new RangeError(`${argument}: expected a number above 0, got ${show(value)}`);
    return value;
}

/** Returns [name, array] pairs, sorted by name as Python sorts a dict. */
function entriesOf(model) {
    const entries = model instanceof Map ? [...model] : typeof model === 'object' && model !== null && !(Symbol.iterator in model) ? Object.entries(model) : [];
    if (entries.length === 0) throw new TypeError(`model: expected an object or a Map of Float32Arrays by name, got ${show(model)}`);
    for (const [name, array] of entries) {
        if (typeof name !== 'string' || name.includes('\0')) throw new TypeError(`model: ${show(name)} is not a valid name`);
        if (array?.[Symbol.toStringTag] !== 'Float32Array' || array.length === 0) {
            throw new TypeError(`model: "${name}" is ${show(array)}; expected a Float32Array that is not empty`);
        }
    }
    const overlap = (a, b) => a.buffer === b.buffer && a.byteOffset < b.byteOffset + b.byteLength && b.byteOffset < a.byteOffset + a.byteLength;
    entries.forEach(([name, array], i) => {
        const other = entries.find((each, j) => j < i && overlap(each[1], array));
        if (other) throw new RangeError(`model: "${other[0]}" and "${name}" overlap; list each element once`);
    });
    return entries.sort(([a], [b]) => (a < b ? -1 : 1));
}

export class Agent {
    static #all = new Set(); // the open agents of this thread
    #instance;
    #agent;
    #arrays;
    #data;
    #message;
    #fields;
    #peers = [];
    #patience;
    #run;
    #onWarning;
    #warned = new Set();
    #wake = () => {};
    #pending = ''; // the method whose promise must be awaited first
    #steppedAt = now();
    #yieldedAt = now();

    static async create(model, options) {
        const { wasm = locate('spiraltorch-mesh.wasm', () => new URL('./spiraltorch-mesh.wasm', import.meta.url)) } = optionsOf(options, OPTIONS);
        const instance = await Instance.create(await compile(wasm));
        if (!instance.exports.agent_open) throw new TypeError('wasm: is not spiraltorch-mesh.wasm');
        return new Agent(instance, entriesOf(model), options ?? {});
    }

    /** Use Agent.create. Each agent has its own instance of the module, whose memory goes with it. */
    constructor(instance, entries, options) {
        if (!(instance instanceof Instance)) throw new TypeError('use await Agent.create(model, options)');
        const { id = random() >> 11n, neighbours = [], token = '', run = 0, share, waits = true, joins = null, damping = 1, patience = 60 } = options;
        if (typeof token !== 'string') throw new TypeError('token: expected a string');
        if (joins !== null && typeof joins !== 'boolean') throw new TypeError(`joins: expected true, false or null, got ${show(joins)}`);
        if (typeof waits !== 'boolean') throw new TypeError(`waits: expected true or false, got ${show(waits)}`);
        const addresses = new Set((Array.isArray(neighbours) ? neighbours : [neighbours]).map((address) => checkAddress(address, token)));
        this.#onWarning = options.onWarning ?? ((text) => console.warn(text));
        if (typeof this.#onWarning !== 'function') throw new TypeError(`onWarning: expected a function, got ${show(options.onWarning)}`);
        this.id = identifier(id, 'id');
        this.#instance = instance;
        this.#patience = positive(patience, 'patience');
        this.#run = identifier(run, 'run');
        this.#open(entries, joins === null ? -1 : Number(joins), share === undefined ? 0 : positive(share, 'share'), positive(damping, 'damping'), waits);
        const largest = instance.exports.agent_message_size(this.#agent);
        this.#message = { address: instance.allocate(largest), largest };
        this.#fields = instance.allocate(7 * 8);
        const settings = { token, largest, queue: 8 + largest / (8 * PIECE), onActivity: () => this.#wake(), warn: (text) => this.#warn(text) };
        this.#peers = [...addresses].map((address) => ({ dialer: new Dialer(address, settings), id: undefined, silence: 0, due: 0, pause: FIRST_PAUSE, refusal: '' }));
        Agent.#all.add(this);
    }

    #open(entries, joins, share, damping, waits) {
        const instance = this.#instance, put = (array) => {
            const address = instance.allocate(array.byteLength);
            instance.view(array.constructor, address, array.length).set(array);
            return address;
        };
        this.#arrays = entries.map(([name, array]) => ({ name, array, length: array.length, address: instance.allocate(array.byteLength) }));
        this.#data = put(Uint32Array.from(this.#arrays, ({ address }) => address));
        this.#copyIn();
        this.#agent = instance.exports.agent_open(entries.length, put(bytesOf(entries.map(([name]) => `${name}\0`).join(''))),
            put(Int32Array.from(this.#arrays, ({ length }) => length)), this.#data, this.id, this.#run, random(), joins, share, damping,
            this.#patience, waits);
        if (this.#agent === 0) throw this.#outOfRange() ?? instance.failure();
    }

    get neighbours() {
        return this.#links().map(({ id, exchanges, residual }) => ({ id, exchanges, residual }));
    }

    get progress() {
        return this.#status().progress;
    }

    get isJoining() {
        return this.#status().isJoining !== 0;
    }

    step(updates = 1) {
        if (whole(updates, 'updates') < 0) throw new RangeError(`updates: ${updates} is below 0`);
        this.#checkUsable();
        this.#stepping(updates);
        return this.#keepInStep();
    }

    async settle(options) {
        const { tolerance = 1e-6, timeout = Infinity } = optionsOf(options, ['tolerance', 'timeout']);
        if (!(positive(tolerance, 'tolerance') >= 1e-8)) throw new RangeError(`tolerance: ${tolerance}; give at least 1e-8`);
        const deadline = now() + positive(timeout, 'timeout');
        this.#checkUsable();
        this.#pending = 'settle';
        try {
            await this.#comeToRest(tolerance, deadline);
        } finally {
            this.#pending = '';
            if (this.#agent) this.#instance.exports.agent_settle(this.#agent, -1);
        }
    }

    close() {
        for (const { dialer } of this.#peers) dialer.close();
        if (this.#agent) this.#instance.exports.agent_close(this.#agent);
        this.#agent = 0;
        this.#peers = [];
        Agent.#all.delete(this);
        this.#wake();
    }

    #checkUsable() {
        if (!this.#agent) throw new Error('the agent is closed');
        if (this.#pending) throw new Error(`the agent is still waiting for its neighbors; write await agent.${this.#pending}()`);
    }

    #warn(text, topic = text) {
        if (this.#warned.has(topic)) return;
        this.#warned.add(topic);
        this.#onWarning(`agent ${this.id}: ${text}`);
    }

    #status() {
        this.#instance.exports.agent_status(this.#agent, this.#fields);
        const [isSettled, isJoining, hasRejoined, progress, mustWait, isRejected, hasUnevenFinish] = this.#instance.view(Float64Array, this.#fields, 7);
        return { isSettled, isJoining, hasRejoined, progress, mustWait, isRejected, hasUnevenFinish };
    }

    #link(id) {
        if (id === undefined || !this.#instance.exports.agent_link(this.#agent, id, this.#fields)) return undefined;
        const [awaits, isSettled, exchanges, residual, isRefused] = this.#instance.view(Float64Array, this.#fields, 5);
        return { id, awaits, isSettled, exchanges, residual, isRefused };
    }

    #links() {
        return this.#peers.flatMap(({ id }) => this.#link(id) ?? []).filter(({ isRefused }) => !isRefused);
    }

    #expectsSomeone() {
        return this.#peers.some(({ id, silence }) => id === undefined && silence < this.#patience);
    }

    /** Whether this thread also steps another agent of this mesh, which may stand still during a wait. */
    #takesTurns() {
        const count = (agent) => agent.#arrays.reduce((sum, { length }) => sum + length, 0);
        return [...Agent.#all].some((other) => other.id !== this.id && other.#run === this.#run && count(other) === count(this));
    }

    #copyIn() {
        for (const { name, array, length, address } of this.#arrays) {
            if (array.length !== length) throw new RangeError(`model: "${name}" was transferred or resized`);
            this.#instance.view(Float32Array, address, length).set(array);
        }
    }

    #outOfRange() {
        for (const { name, array } of this.#arrays) {
            const value = array.find((each) => !(Math.abs(each) <= LIMIT));
            if (value !== undefined) return new RangeError(`model: "${name}" has ${value}; values must be finite and below 2^28. Nothing was shared`);
        }
        return undefined;
    }

    /** Adds the local changes, exchanges messages, and writes the result to the arrays. */
    #stepping(updates) {
        const instance = this.#instance, time = now();
        this.#copyIn();
        instance.exports.agent_expect(this.#agent, this.#expectsSomeone());
        const status = instance.exports.agent_begin_step(this.#agent, this.#data, updates, time);
        if (status !== 0) {
            const failure = instance.failure(status);
            throw failure.message.startsWith('sharing.share') ? new TypeError(NO_SHARE) : this.#outOfRange() ?? failure;
        }
        if (this.#status().mustWait && this.#takesTurns()) instance.exports.agent_end_wait(this.#agent);
        const passed = Math.min(time - this.#steppedAt, this.#patience / 8); // this agent's own pause is not the others' silence
        this.#steppedAt = time;
        try {
            for (const peer of this.#peers) this.#exchange(peer, time, passed);
        } finally {
            instance.exports.agent_end_step(this.#agent, this.#data);
            for (const { array, length, address } of this.#arrays) array.set(instance.view(Float32Array, address, length));
        }
        this.#review();
    }

    #review() {
        const { hasRejoined } = this.#status();
        for (const { dialer, refusal } of this.#peers) if (refusal) this.#warn(`${dialer.address} ${refusal}`);
        if (hasRejoined) this.#warn("was restarted, and has adopted a neighbor's model (or it is new, and that neighbor was restarted); give joins: false to average its own instead");
    }

    /** Throws if this agent was rejected as a newcomer. With `isStrict`, also for any other refusal. */
    #checkAdmitted(isStrict) {
        if (this.#status().isRejected && !this.#expectsSomeone()) {
            throw new Error(`agent ${this.id}: agent ${this.#peers.find(({ id }) => this.#link(id)?.isRefused).id} ${UNRELATED}`);
        }
        const refused = isStrict && this.#peers.find(({ refusal, dialer }) => refusal || dialer.rejection);
        if (refused) throw new Error(`agent ${this.id}: ${refused.dialer.rejection || `${refused.dialer.address} ${refused.refusal}`}`);
    }

    /** Resolves when a frame arrives, or after some milliseconds. */
    async #pause(milliseconds) {
        await new Promise((resolve) => {
            const timer = setTimeout(resolve, milliseconds);
            this.#wake = () => resolve(clearTimeout(timer));
        });
        this.#yieldedAt = now();
    }

    async #keepInStep() {
        this.#checkAdmitted(false);
        if (!this.#status().mustWait) {
            if (this.#peers.length > 0 && now() > this.#yieldedAt + LONGEST_TURN) await this.#pause(0);
            return;
        }
        this.#pending = 'step';
        try {
            do {
                this.#checkAdmitted(!this.#links().some(({ exchanges }) => exchanges));
                await this.#pause(50);
                if (!this.#agent) throw new Error('the agent is closed');
                this.#stepping(0);
            } while (this.#status().mustWait);
        } finally {
            this.#pending = '';
            if (this.#agent) this.#instance.exports.agent_end_wait(this.#agent);
        }
    }

    #exchange(peer, time, passed) {
        const { exports } = this.#instance;
        peer.silence += passed;
        for (const frame of peer.dialer.inbox.splice(0)) this.#take(peer, frame);
        if (peer.id !== undefined && peer.silence > this.#patience) {
            this.#take(peer, null);
            peer.dialer.restart();
        }
        const link = this.#link(peer.id);
        if (!link) return;
        if (!link.awaits) Object.assign(peer, { due: 0, pause: FIRST_PAUSE });
        if (time >= peer.due) {
            Object.assign(peer, { due: time + Math.min(peer.pause, this.#patience / 4), pause: Math.min(2 * peer.pause, LONGEST_PAUSE) });
            while (this.#send(peer, exports.agent_write) && !this.#link(peer.id).awaits);
        }
        this.#send(peer, exports.agent_write_progress);
    }

    /** Sends the message that an export writes, and returns whether there was one. */
    #send(peer, write) {
        const instance = this.#instance, { address } = this.#message, size = write(this.#agent, peer.id, address);
        if (size < 0) throw instance.failure(size);
        if (size > 0) peer.dialer.send(instance.view(Uint8Array, address, size).slice());
        return size > 0;
    }

    /** Handles a frame, or with null the end of a connection. */
    #take(peer, frame) {
        const instance = this.#instance, { address, largest } = this.#message, start = frame && String.fromCharCode(...frame.subarray(0, 2));
        let status = 0;
        if (frame === null) {
            if (peer.id !== undefined) instance.exports.agent_drop(this.#agent, peer.id);
            peer.id = undefined;
        } else if (start === 'no') {
            peer.refusal = `rejected this agent: ${textOf(frame.subarray(2, 300))}`;
        } else if (start === 'id' && frame.length >= 10) {
            const id = new DataView(frame.buffer).getBigUint64(2, true);
            if (peer.id !== undefined) return;
            status = instance.exports.agent_connect(this.#agent, id);
            if (status === 0) Object.assign(peer, { id, silence: 0, refusal: '' });
        } else if (frame.length > largest + 1024) {
            peer.refusal = `was rejected: a message of ${frame.length} bytes is too large for this model`;
        } else {
            const [place] = frame.length > largest ? instance.lay([frame.length]) : [address];
            instance.view(Uint8Array, place, frame.length).set(frame);
            status = instance.exports.agent_read(this.#agent, place, frame.length);
            if (status !== 0 && this.#link(peer.id)?.isRefused) {
                this.#warn(`agent ${peer.id} was rejected: it ${UNRELATED}`);
                return;
            }
            if (status === 0) peer.silence = 0;
        }
        if (status !== 0) peer.refusal = `was rejected: ${instance.failure(status).message}`;
    }

    async #comeToRest(tolerance, deadline) {
        let hasAnnounced = false, farewell = Infinity;
        for (const patientUntil = this.isJoining ? now() + this.#patience : Infinity; ;) {
            if (!this.#agent) throw new Error('the agent is closed');
            const missing = this.#peers.filter(({ id }) => id === undefined);
            if (!hasAnnounced && !this.#expectsSomeone()) {
                this.#instance.exports.agent_settle(this.#agent, tolerance);
                hasAnnounced = true;
            }
            this.#stepping(0);
            const { isSettled, isJoining, hasUnevenFinish } = this.#status(), links = this.#links();
            this.#checkAdmitted(true);
            farewell = isSettled ? Math.min(farewell, now() + FAREWELL) : Infinity;
            if (isSettled && (now() > farewell || links.every((link) => link.isSettled))) {
                for (const { dialer } of missing) this.#warn(`has settled without ${dialer.address}, whose model may differ`);
                if (hasUnevenFinish) this.#warn(UNEVEN_FINISH);
                return;
            }
            if (isJoining && now() > patientUntil && !links.some((link) => link.exchanges)) {
                throw new Error(`agent ${this.id} joins, and no neighbor has a model to begin with`);
            }
            if (now() > deadline) throw new Error(`agent ${this.id} has not settled within the timeout`);
            await this.#pause(50);
        }
    }
}
