// SPDX-License-Identifier: AGPL-3.0-or-later
// dialer.js - a WebSocket connection to a Python agent, which reconnects with backoff. spiraltorch/mesh/_websockets.py is the other end.
import { show } from './arrays.js';

const FIRST_PAUSE = 250, LONGEST_PAUSE = 8000; // milliseconds before dialing again; they double
const POLICY_VIOLATION = 1008; // the close code for a rejected token
const MOST_FAILURES = 3; // in a row, before they are reported

/** Returns the URL of a neighbor. Throws unless it is on the loopback, or encrypted and used with a token. */
export function checkAddress(address, token) {
    let url;
    try {
        url = new URL(address);
    } catch {
        // reported below
    }
    if (!/^wss?:$/.test(url?.protocol)) throw new TypeError(`neighbours: expected an address such as "ws://127.0.0.1:7002", got ${show(address)}`);
    if (url.username || url.password || url.search || url.hash) {
        throw new RangeError(`neighbours: the address of ${url.host} has credentials, a query or a fragment, which get logged; use the option token`);
    }
    const isLocal = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(url.hostname);
    if (!isLocal && (url.protocol !== 'wss:' || !token)) throw new RangeError(`neighbours: ${url.host} is not a loopback address, so it needs wss:// and a token`);
    return url.href;
}

export class Dialer {
    /** The frames that have arrived. null marks the end of a connection. */
    inbox = [];
    /** Why the listener rejected this agent for good, or ''. */
    rejection = '';
    #socket;
    #timer;
    #failures = 0;
    #options;

    /** @param {{ token: string, queue: number, largest: number, onActivity: () => void, warn: (text: string) => void }} options */
    constructor(address, options) {
        this.address = address;
        this.#options = options;
        this.#dial();
    }

    #dial() {
        const socket = this.#socket = new WebSocket(this.address), { token, queue, onActivity } = this.#options;
        socket.binaryType = 'arraybuffer';
        socket.onopen = () => {
            socket.send(`token ${token}`);
            socket.send(new Uint8Array(0)); // asks for the listener's id
        };
        socket.onmessage = ({ data }) => {
            this.#failures = 0;
            if (typeof data !== 'string' && this.inbox.length < queue) this.inbox.push(new Uint8Array(data));
            onActivity();
        };
        socket.onclose = (event) => this.#lose(event);
        socket.onerror = () => this.#lose({}); // Node sends no close event after a failed handshake
    }

    #lose({ code, reason }) {
        const { warn, onActivity } = this.#options;
        this.close();
        if (this.inbox.at(-1) !== null) this.inbox.push(null);
        if (code === POLICY_VIOLATION) {
            this.rejection = `${this.address} closed the connection: ${reason}`;
            warn(this.rejection);
        } else {
            this.#timer = setTimeout(() => this.#dial(), Math.min(FIRST_PAUSE * 2 ** this.#failures, LONGEST_PAUSE));
            if (++this.#failures === MOST_FAILURES) warn(`cannot connect to ${this.address}; is the agent running, with this page's origin in its origins?`);
        }
        onActivity();
    }

    /** Sends a frame. It is dropped if the connection is down or congested. */
    send(frame) {
        if (this.#socket?.readyState === WebSocket.OPEN && this.#socket.bufferedAmount < 2 * this.#options.largest + 65536) this.#socket.send(frame);
    }

    /** Gives up a silent connection, and dials again. */
    restart() {
        this.#lose({});
    }

    close() {
        const socket = this.#socket;
        clearTimeout(this.#timer);
        this.#socket = undefined;
        if (!socket) return;
        socket.onopen = socket.onmessage = socket.onclose = socket.onerror = null;
        socket.close();
    }
}
