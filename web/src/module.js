// SPDX-License-Identifier: AGPL-3.0-or-later
// module.js - loads a WebAssembly module, supplies its system imports, manages its memory, and turns its errors into exceptions.
import { numbersOf } from './numbers.js';

/** The exception class for each status code of include/spiraltorch/status.h. Codes that are not listed throw a plain Error. */
const kinds = { '-1': RangeError, '-2': RangeError, '-3': RangeError, '-4': RangeError, '-8': TypeError, '-10': RangeError };
const names = ['ST_OK', 'ST_E_ARGUMENT', 'ST_E_MEMORY', 'ST_E_CAPACITY', 'ST_E_NAN', 'ST_E_DEVICE', 'ST_E_UNSUPPORTED', 'ST_E_IO',
    'ST_E_FORMAT', 'ST_E_STATE', 'ST_E_RANGE', 'ST_E_CONVERGENCE'];

/** The largest staging block for arguments and results that is kept between calls, so that small calls allocate nothing. */
const KEPT_BYTES = 1 << 26;
/** Alignments in bytes. Each array in the staging block is aligned as by malloc, enough for any dtype. The first starts a cache line. */
const ALIGNMENT = 16, CACHE_LINE = 64;

/** Returns the error that an engine's methods throw after close(). */
export const closed = () => new Error('the engine is closed; load() gives another');

const BESIDE = "the package's .wasm files must be next to the bundled script, or be passed to load({ wasm }); on a server, keep the package out of the bundle";

/** Whether Node's modules are there. That says nothing of what else is: tests give Node a window, and other runtimes have both. */
export const hasNode = typeof process === 'object' && !!process.versions?.node;

/** Frees what was not freed by hand, some time after its last use. */
export const released = typeof FinalizationRegistry === 'function' ? new FinalizationRegistry((free) => free()) : undefined;

/** Imports one of Node's built-in modules. The name is computed at run time, so that bundlers do not try to resolve it. */
export const node = async (name) => process.getBuiltinModule?.(name) ?? import(/* @vite-ignore */ /* webpackIgnore: true */ `node:${name}`);

const addressOfPath = (path) => `file:///${path.replaceAll('\\', '/').replace(/^\//, '').replace(/[%#?]/g, encodeURIComponent)}`;

/** The script that is running, where it is no ES module: a page tells only while it is first run. */
const script = globalThis.document?.currentScript?.src || (hasNode && typeof __filename === 'string' ? addressOfPath(__filename) : globalThis.location?.href);

/**
 * The address of one of the package's files. written gives new URL('./name', import.meta.url), which Vite and webpack look for as it is
 * written; bundles that are no ES modules have no import.meta.url, and the file is then beside the script.
 */
export function locate(name, written) {
    try {
        return resolve(written().href, here()); // that of Next.js is no whole address
    } catch {
        return resolve(name, script);
    }
}

/** The module that has more than selections. */
export const locateAll = () => locate('spiraltorch-all.wasm', () => new URL('./spiraltorch-all.wasm', import.meta.url));

function resolve(address, base) {
    try {
        return new URL(address, base);
    } catch {
        throw new TypeError(`wasm: "${address}" is not a valid URL here; give load({ wasm }) an absolute URL, or the module's bytes`);
    }
}

/** What a caller's address starts from: the page, or Node's folder. A window without workers is a test's. */
const here = () => (hasNode && (typeof Worker !== 'function' || !globalThis.location) ? addressOfPath(`${process.cwd()}/`) : globalThis.location?.href);

async function fetchBytes(url) {
    const files = url.protocol === 'file:' && hasNode && await node('fs').catch(() => undefined); // Node's fetch knows none
    if (files) {
        return files.promises.readFile((await node('url')).fileURLToPath(url.href)).catch((error) => {
            throw new TypeError(`wasm: ${url} cannot be read: ${error.message}; ${BESIDE}`);
        });
    }
    const response = await fetch(url.href).catch((error) => {
        throw new TypeError(`wasm: ${url} cannot be fetched: ${error.message}`);
    });
    if (!response.ok) throw new TypeError(`wasm: ${url} answered with status ${response.status}; ${BESIDE}`);
    const bytes = new Uint8Array(await response.arrayBuffer());
    if (String.fromCharCode(...bytes.subarray(0, 4)) !== '\0asm') {
        const type = response.headers.get('content-type') ?? 'something else';
        const remedy = url.pathname.includes('/.vite/deps/') ? "vite.config.js needs optimizeDeps: { exclude: ['spiraltorch'] }" : BESIDE;
        throw new TypeError(`wasm: ${url} answered with ${type}, and not with a WebAssembly module; ${remedy}`);
    }
    return bytes;
}

/** Compiles a module from an address, its bytes or itself; or from what a function gives, which is asked no sooner. */
export async function compile(given) {
    const source = typeof given === 'function' ? given() : given;
    if (source instanceof WebAssembly.Module) return source;
    const isAddress = typeof source === 'string' || typeof source?.href === 'string';
    if (!isAddress && Object.prototype.toString.call(source) !== '[object ArrayBuffer]' && !ArrayBuffer.isView(source)) {
        throw new TypeError('wasm: expected a URL, the bytes of a module, or a WebAssembly.Module');
    }
    const bytes = isAddress ? await fetchBytes(resolve(source.href ?? source, here())) : source;
    try {
        return await WebAssembly.compile(bytes);
    } catch (error) {
        if (/Content Security Policy|CSP|unsafe-eval|disallowed by embedder/.test(error.message)) {
            throw new TypeError("wasm: the page's Content-Security-Policy forbids WebAssembly; its script-src needs 'wasm-unsafe-eval'");
        }
        throw new TypeError(`wasm: the module cannot be compiled here: ${error.message}`);
    }
}

/**
 * Returns the WASI imports for a module. It gets a clock, an empty environment, and the number conversions of numbers.js. There are no
 * files and no standard output, so all other calls fail with EBADF, except proc_exit, which throws.
 */
export function systemOf(module, memoryOf) {
    const BAD_FILE = 8, system = {};
    const at = (address, size) => new DataView(memoryOf().buffer, address >>> 0, size);
    for (const { module: from, name, kind } of WebAssembly.Module.imports(module)) {
        if (from === 'wasi_snapshot_preview1' && kind === 'function') system[name] = () => BAD_FILE;
    }
    return Object.assign(system, numbersOf(memoryOf), {
        environ_sizes_get(count, bytes) {
            at(count, 4).setUint32(0, 0, true);
            at(bytes, 4).setUint32(0, 0, true);
            return 0;
        },
        environ_get: () => 0,
        clock_time_get(_clock, _precision, time) {
            at(time, 8).setBigUint64(0, BigInt(Math.round(performance.now() * 1e6)), true);
            return 0;
        },
        proc_exit(code) {
            throw new Error(`the WebAssembly module ended with ${code}`);
        },
    });
}

/** Jest's jsdom hides TextDecoder. */
const decoder = typeof TextDecoder === 'function' ? new TextDecoder('utf-8', { ignoreBOM: true }) : undefined;
export const textOf = (bytes) => decoder?.decode(bytes) ?? globalThis.Buffer.from(bytes).toString();
export const bytesOf = (text) => (typeof TextEncoder === 'function' ? new TextEncoder().encode(text) : globalThis.Buffer.from(text));

/**
 * Returns whether a typed array's buffer is detached, by a transfer or by growth of WebAssembly memory. A detached array has length 0 like
 * an empty one, but creating a view of its buffer throws.
 */
export function isDetached(array) {
    if (array.length > 0) return false;
    try {
        new Uint8Array(array.buffer);
        return false;
    } catch {
        return true;
    }
}

/** A view of a typed array's bytes. */
export const byteView = (array) => new Uint8Array(array.buffer, array.byteOffset, array.byteLength);

/** An instance with its memory. */
export class Instance {
    #block = 0;
    #blockBytes = 0;
    /** Receives the pieces of a file that the module writes: their offset, and a view of their bytes. */
    onBytes;

    /**
     * Instantiates and initializes a module.
     * @param {WebAssembly.Module} module
     * @param {WebAssembly.Memory} [memory] the shared memory, for a module that imports its memory
     */
    static async create(module, memory) {
        const made = new Instance();
        const system = systemOf(module, () => made.memory);
        system.write_bytes = (at, address, count) => made.onBytes(at, made.view(Uint8Array, address, count));
        let instance;
        try {
            instance = await WebAssembly.instantiate(module, { wasi_snapshot_preview1: system, env: { memory } });
        } catch (error) {
            throw new TypeError(`wasm: is not this package's module: ${error.message}`);
        }
        made.exports = instance.exports;
        made.memory = memory ?? instance.exports.memory;
        if (!made.exports.select || !made.exports._initialize) throw new TypeError("wasm: is not this package's module");
        made.exports._initialize();
        return made;
    }

    /**
     * Returns a typed array over the module's memory. Any call into the module may grow the memory, which detaches earlier views. Addresses
     * past 2 GiB arrive as negative numbers, hence the >>> 0.
     */
    view(Type, address, length) {
        return new Type(this.memory.buffer, address >>> 0, length);
    }

    /** Like view(), but returns a copy, which stays valid. */
    take(Type, address, length) {
        return this.view(Type, address, length).slice();
    }

    /** Copies a typed array to an address, and returns that. */
    put(array, address) {
        this.view(Uint8Array, address, array.byteLength).set(byteView(array));
        return address;
    }

    text(address) {
        const bytes = this.view(Uint8Array, address);
        return textOf(bytes.slice(0, bytes.indexOf(0)));
    }

    /** Throws an exception with the C library's error message, unless `status` is ST_OK. */
    check(status) {
        if (status !== 0) throw this.failure(status);
    }

    /** Checks what an export returns that gives either a status or a count or address. No address is within 256 bytes of 4 GiB. */
    result(returned) {
        if (returned < 0 && returned >= -256) throw this.failure(returned);
        return returned;
    }

    /** Checks what an export returns that gives an address, or 0 if it fails. status: that of such a failure, if it is known. */
    address(returned, status) {
        if (returned === 0) throw this.failure(status);
        return returned;
    }

    isStatus(status, name) {
        return names[-status] === name;
    }

    /**
     * Returns an exception with the C library's last error message. For an export that only returned NULL, omit `status`: the result is
     * then a RangeError with the code ST_E_ARGUMENT.
     */
    failure(status) {
        const message = this.text(this.exports.message());
        const error = new (kinds[status] ?? (status === undefined ? RangeError : Error))(message);
        error.code = names[-status] ?? 'ST_E_ARGUMENT';
        return error;
    }

    /** Copies a string, until the next call of lay, and returns its address and its length in bytes. */
    putText(text) {
        const bytes = bytesOf(text);
        return [this.put(bytes, this.lay([bytes.length])[0]), bytes.length];
    }

    /** Returns the string that an export has allocated, and releases it. The address 0 throws the export's failure. */
    takeText(address, status) {
        const text = this.text(this.address(address, status));
        this.exports.release(address);
        return text;
    }

    /** Makes a context plan its calls with a tuning table. `table` is the text of a tuner.json. */
    useTable(context, table) {
        this.check(this.exports.use_table(context, ...this.putText(table)));
    }

    /** Allocates memory in the module, and returns its address, or throws. The caller frees it with exports.release(). */
    allocate(bytes) {
        const address = bytes < 2 ** 32 ? this.exports.allocate(bytes) : 0;
        if (address === 0) throw Object.assign(new RangeError(`no memory for ${bytes} bytes`), { code: 'ST_E_MEMORY' });
        return address;
    }

    /**
     * Lays out arrays of the given sizes in bytes in the reusable staging block, and returns their addresses. They are valid until the next
     * call of lay() or release().
     */
    lay(sizes) {
        let bytes = 0;
        const places = sizes.map((size) => {
            const place = bytes;
            bytes += Math.ceil(size / ALIGNMENT) * ALIGNMENT;
            return place;
        });
        bytes += CACHE_LINE;
        if (bytes > this.#blockBytes) {
            this.release();
            this.#block = this.allocate(bytes);
            this.#blockBytes = bytes;
        }
        // Large typed arrays start 16 bytes into a page. On AMD Zen 3, copying one to 32 bytes into a page is six times slower.
        const start = Math.ceil(this.#block / CACHE_LINE) * CACHE_LINE;
        return places.map((place) => start + place);
    }

    /** Frees the staging block if it is larger than `most` bytes. Without an argument, it always does. */
    release(most = 0) {
        if (this.#blockBytes <= most) return;
        this.exports.release(this.#block);
        this.#block = this.#blockBytes = 0;
    }

    /** Runs call(), which may use lay(), and returns its result. Afterward, it frees the staging block if that exceeds KEPT_BYTES. */
    within(call) {
        try {
            return call();
        } finally {
            this.release(KEPT_BYTES);
        }
    }
}
