// SPDX-License-Identifier: AGPL-3.0-or-later
// run.mjs - runs a program that build.sh has linked, and reports as cmocka does. Each test gets a new instance.
//     node tests/wasm/run.mjs build/wasm-tests/simd/test_one_rank.wasm
//     node tests/wasm/run.mjs build/wasm-tests/simd/rank_check.wasm --configs 2000
// The system calls are the package's own, with arguments and standard output added.
import { readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { systemOf } from '../../web/src/module.js';

const [path, ...words] = process.argv.slice(2);
const program = basename(path, '.wasm'), build = basename(dirname(path));
const module = new WebAssembly.Module(readFileSync(path));

class Skip extends Error {}
class Exit extends Error {}

/** Maps the names of this program's tests in skipped.txt to their reasons. */
function readSkips() {
    const lines = readFileSync(new URL('skipped.txt', import.meta.url), 'utf8');
    return new Map(Array.from(lines.matchAll(new RegExp(`^(?:${build}/)?${program}::(\\w+) +(.+)$`, 'gm')), ([, name, reason]) => [name, reason]));
}

/** Returns the WASI imports that give a program its arguments, and pass its output on. */
function consoleOf(bytesAt) {
    const strings = [program, ...words].map((word) => Buffer.from(`${word}\0`));
    return {
        args_sizes_get(count, size) {
            bytesAt(count, 4).writeUInt32LE(strings.length);
            bytesAt(size, 4).writeUInt32LE(Buffer.concat(strings).length);
            return 0;
        },
        args_get(list, text) {
            let next = text;
            strings.forEach((string, i) => {
                bytesAt(list + 4 * i, 4).writeUInt32LE(next);
                next += string.copy(bytesAt(next, string.length));
            });
            return 0;
        },
        fd_write(_file, vectors, count, written) {
            const pieces = Array.from({ length: count }, (_, i) => bytesAt(vectors + 8 * i, 8));
            const text = Buffer.concat(pieces.map((piece) => bytesAt(piece.readUInt32LE(0), piece.readUInt32LE(4))));
            process.stdout.write(text);
            bytesAt(written, 4).writeUInt32LE(text.length);
            return 0;
        },
        proc_exit(status) {
            throw new Exit(`exit status ${status}`);
        },
    };
}

/** Runs main() in a new instance. isChosen(name) says whether to run a test. Throws unless the exit status is 0. */
function start(isChosen) {
    const memory = () => instance.exports.memory;
    const bytesAt = (address, size) => Buffer.from(memory().buffer, address >>> 0, size);
    const test = {
        is_chosen: (name) => isChosen(bytesAt(name).toString('utf8', 0, bytesAt(name).indexOf(0))),
        fail() {
            throw new Exit('an assertion failed');
        },
        skip() {
            throw new Skip();
        },
    };
    const undefinedFunctions = WebAssembly.Module.imports(module).filter((each) => each.module === 'env').map(({ name }) => [name, () => {
        throw new Skip(`skipped: the package has no ${name.replace('st_test_', '')}\n`);
    }]);
    const system = { ...systemOf(module, memory), ...consoleOf(bytesAt) };
    const instance = new WebAssembly.Instance(module, { wasi_snapshot_preview1: system, test, env: Object.fromEntries(undefinedFunctions) });
    instance.exports._start();
}

/** Runs one test, unless there is a reason to skip it. Returns cmocka's word for the outcome. */
function runTest(name, reason) {
    try {
        if (reason !== undefined) throw new Skip(`skipped: ${reason}\n`);
        start((each) => each === name);
        return '      OK';
    } catch (error) {
        process.stdout.write(error instanceof Skip ? error.message : `${error instanceof Exit ? error.message : error.stack}\n`);
        return error instanceof Skip ? ' SKIPPED' : ' FAILED ';
    }
}

/** Runs a program's tests. Returns what is wrong, or undefined. */
function runTests(names) {
    const skips = readSkips(), stale = [...skips.keys()].filter((name) => !names.includes(name));
    const outcomes = names.map((name) => {
        console.log(`[ RUN      ] ${name}`);
        const outcome = runTest(name, skips.get(name));
        console.log(`[ ${outcome} ] ${name}`);
        return outcome.trim();
    });

    if (outcomes.includes('FAILED')) return 'a test failed';
    if (stale.length > 0) return `skipped.txt names a test that does not exist: ${stale.join(', ')}`;
    return outcomes.includes('OK') ? undefined : 'no test ran; if that is right, list the program in skipped.txt';
}

// A program without cmocka, such as rank_check, does all its work in this first run. For it, a missing function is a failure.
const names = [];
start((name) => void names.push(name));
const problem = program.startsWith('test_') ? runTests(names) : undefined;
if (problem !== undefined) {
    console.log(`${program}: ${problem}`);
    process.exitCode = 1;
}
