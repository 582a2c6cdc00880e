// SPDX-License-Identifier: AGPL-3.0-or-later
// threads.js - loads the CPU selection module, with threads if they are requested and available. Each thread is a worker with its own
// instance of the module, and all instances share one memory (threads.c).
import { compile, hasNode, Instance, locate, node } from './module.js';

/**
 * Sizes of the shared memory, in WebAssembly pages of 64 KiB. INITIAL_PAGES must match tools/build_web.sh. The memory's limit is MOST_PAGES
 * (4 GiB) if possible, and at least FEWEST_PAGES.
 */
const INITIAL_PAGES = 64, MOST_PAGES = 65536, FEWEST_PAGES = 4096;
/** The timeout for a worker to start, in milliseconds. */
const PATIENCE = 30000;

const ONE_WANTED = 'one thread is the default; pass load({ threads }) for more';
const NOT_ISOLATED = 'the page is not isolated: its server must send Cross-Origin-Opener-Policy: same-origin and Cross-Origin-Embedder-Policy: require-corp';
/** Browsers say nothing of why. */
const UNLOADED = 'worker.js is missing, comes without Cross-Origin-Embedder-Policy: require-corp (from another origin: Access-Control-Allow-Origin), or is forbidden by the page\'s worker-src';

const locateShared = () => locate('spiraltorch-threads.wasm', () => new URL('./spiraltorch-threads.wasm', import.meta.url));
export const locateExtra = () => locate('spiraltorch-threads-extra.wasm', () => new URL('./spiraltorch-threads-extra.wasm', import.meta.url));

async function countProcessors() {
    if (typeof Worker === 'function') return globalThis.navigator?.hardwareConcurrency ?? 1;
    const { availableParallelism, cpus } = await node('os');
    return availableParallelism?.() ?? cpus().length;
}

/** Returns the reason why this runtime cannot use threads, or '' if it can. */
function missing() {
    if (typeof SharedArrayBuffer !== 'function') {
        return globalThis.crossOriginIsolated === false ? NOT_ISOLATED : 'this runtime has no SharedArrayBuffer';
    }
    return hasNode || typeof Worker === 'function' ? '' : 'this runtime has no workers';
}

/** Returns whether this thread may block in Atomics.wait(). A page's main thread may not. */
function maySleep() {
    try {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 1); // which is 0: it does not sleep here
        return true;
    } catch {
        return false;
    }
}

/** Creates the shared memory. Some systems reserve its maximum size up front, so if that fails, it retries with half the maximum. */
function makeMemory(maximum = MOST_PAGES) {
    try {
        return new WebAssembly.Memory({ initial: INITIAL_PAGES, maximum, shared: true });
    } catch (error) {
        if (maximum <= FEWEST_PAGES) throw error;
        return makeMemory(maximum / 2);
    }
}

async function makeWorker() {
    const beside = new URL('./worker.js', locateShared()).href;
    if (typeof Worker !== 'function') return new (await node('worker_threads')).Worker((await node('url')).fileURLToPath(beside));
    const options = { type: 'module', name: 'spiraltorch' };
    if (/^https?:/.test(beside) && new URL(beside).origin !== globalThis.location?.origin) { // browsers refuse such a worker, but not such an import
        return new Worker(URL.createObjectURL(new Blob([`import ${JSON.stringify(beside)};`], { type: 'text/javascript' })), options);
    }
    try {
        return new Worker(new URL('./worker.js', import.meta.url), { type: 'module', name: 'spiraltorch' }); // as bundlers look for it
    } catch {
        return new Worker(beside, options);
    }
}

/** Starts a worker, and resolves to it once it is running. `place` is the address of its control block, from make_worker in threads.c. */
async function startWorker(module, memory, place) {
    const worker = await makeWorker();
    const once = (event, call) => (worker.addEventListener ? worker.addEventListener(event, call, { once: true }) : worker.once(event, call));
    let timer;
    try {
        await new Promise((resolve, reject) => {
            once('message', resolve);
            once('error', (error) => reject(new Error(error.message || UNLOADED)));
            timer = setTimeout(() => reject(new Error(`it did not begin within ${PATIENCE / 1000} s`)), PATIENCE);
            worker.postMessage({ module, memory, place });
        });
    } catch (error) {
        worker.terminate();
        throw new Error(`a worker cannot be started: ${error.message}`);
    } finally {
        clearTimeout(timer);
    }
    worker.unref?.(); // Node ends without waiting for it
    return worker;
}

/** Instantiates the module on a shared memory, and starts threads - 1 workers. If some fail to start, it goes on with fewer. */
async function openShared(module, threads) {
    const memory = makeMemory(), instance = await Instance.create(module, memory), { settle, make_worker: make, add_worker: add } = instance.exports;
    const workers = [];
    settle(maySleep() ? 1 : 0, await countProcessors());
    const started = await Promise.allSettled(Array.from({ length: threads - 1 }, async () => {
        const place = make();
        if (place === 0) throw new Error('there is no memory for a thread');
        workers.push(await startWorker(module, memory, place));
        add(place);
    }));
    const reason = workers.length > 0 ? '' : started[0]?.reason.message ?? ONE_WANTED;
    return { instance, threads: 1 + workers.length, reason, end: () => workers.forEach((worker) => worker.terminate()) };
}

/**
 * Opens the module that selects on the CPU.
 * @param {() => URL} own gives the package's file that has one thread
 * @param {{ wasm?: unknown, threads: number, against?: string, shared?: () => URL }} options wasm: a module to take instead; threads: how many are wanted, the
 *   caller's among them; against: why there can be but one; shared: gives the package's file that has threads
 * @returns {Promise<{ instance: Instance, threads: number, reason: string, end: () => void }>} reason: why there is but one; end: to be
 *   called when the instance's context is closed
 */
export async function openCpu(own, { wasm, threads, against, shared = locateShared }) {
    const given = wasm === undefined ? undefined : await compile(wasm);
    const isShared = given && WebAssembly.Module.imports(given).some(({ kind }) => kind === 'memory'), none = missing();
    if (isShared && none) throw new TypeError(`wasm: this module needs shared memory, and ${none}`);
    if (isShared) return openShared(given, threads);
    let reason = threads === 1 ? ONE_WANTED : given ? 'wasm: the module that was given has one thread' : against || none;
    if (!reason) {
        try {
            return await openShared(await compile(shared), threads);
        } catch (error) {
            reason = error.message; // one thread gives the same answers
        }
    }
    return { instance: await Instance.create(given ?? await compile(own)), threads: 1, reason, end() {} };
}
