// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - trains on one class, in step with the Python agent, and posts the model to the page. Workers keep running in background tabs.
// The Lobby of examples/python/mesh_with_browsers.py assigns the class, says when to train, and relays the agent's connection.
import { checkAddress } from '../spiraltorch/dialer.js';
import { Agent } from '../spiraltorch/mesh.js';
import { emptyModel, POINTS, train } from './classifier.js';

const LEARNING_RATE = 0.1, REPORT_MS = 250, REDIAL_MS = 1000;
const patience = 3600; // seconds; a tab must not go on by itself while the Python process is suspended
const model = emptyModel(), timer = setInterval(report, REPORT_MS);
/** @type {{ label: number, state: 'training' | 'paused' | 'finishing', reason: string } | undefined} the lobby's latest */
let order;
/** @type {{ state: 'finished' | 'stopped', reason: string } | undefined} */
let ending;
let lobby, agent, reported, steps = 0, undrawn = 0;

/** @returns {{ state: string, reason: string }} */
function statusNow() {
    if (ending) return ending;
    const hasJoined = agent && !agent.isJoining && agent.neighbours[0]?.exchanges > 0;
    return hasJoined || order?.state === 'finishing' ? order : { state: 'connecting', reason: '' };
}

/** Posts the model, unless the page is still drawing the last one. A change of state is always posted. */
function report() {
    const { state, reason } = statusNow();
    if (undrawn > 0 && state === reported) return;
    reported = state;
    undrawn++;
    postMessage({ model, steps, state, reason, label: order?.label });
}

/** Leaves for good, and keeps the model. Only the first call counts. */
function end(/** @type {'finished' | 'stopped'} */ state, /** @type {string} */ reason) {
    if (ending) return;
    ending = { state, reason };
    clearInterval(timer);
    agent?.close();
    lobby?.close();
    report();
}

async function trainUntilFinished(/** @type {string} */ address, /** @type {string} */ token) {
    const { label } = order, onWarning = (warning) => postMessage({ warning });
    agent = await Agent.create(model, { id: label, neighbours: address, token, share: POINTS, joins: true, patience, onWarning });
    if (ending) return agent.close();
    while (order.state !== 'finishing') {
        const { state } = statusNow(), trains = state === 'training';
        if (state !== reported) report();
        if (trains) {
            train(model, label, LEARNING_RATE);
            steps++;
        }
        await agent.step(Number(trains));
        await new Promise((resolve) => setTimeout(resolve, 4));
    }
    await agent.settle();
    end('finished', order.reason);
}

/** Asks the lobby for a class, again and again until it answers. */
function dial(/** @type {{ address: string, token: string, label: number }} */ request) {
    const { address, token, label } = request;
    lobby = new WebSocket(checkAddress(address, token));
    lobby.onopen = () => lobby.send(JSON.stringify({ token, label }));
    lobby.onmessage = ({ data }) => {
        const message = JSON.parse(data), isFirst = !order;
        if (message.refusal) return end('stopped', message.refusal);
        order = message;
        if (isFirst) trainUntilFinished(address, token).catch((error) => end('stopped', error.message));
        report();
    };
    lobby.onclose = () => {
        if (order?.state === 'finishing') return end('finished', order.reason); // Python has settled first
        if (order || ending) return end('stopped', 'Python has ended.');
        postMessage({ warning: `This page cannot connect to ${address}, and keeps trying. Is mesh_with_browsers.py running?` });
        setTimeout(dial, REDIAL_MS, request);
    };
}

onmessage = ({ data }) => {
    if (data === 'drawn') {
        undrawn--;
    } else if (data === 'finish') {
        lobby.send('finish');
    } else {
        try {
            dial(data);
        } catch (error) {
            end('stopped', error.message);
        }
    }
};
