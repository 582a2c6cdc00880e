// SPDX-License-Identifier: AGPL-3.0-or-later
// in_page.mjs - runs tests of this folder in a page: it stands for node:test and node:assert there, with as much of them as the tests use.
const tests = [], preparations = [];

/** Posts a page's result, and goes to the next page, if there is one. */
export async function done(result) {
    const response = await fetch('/done', { method: 'POST', body: JSON.stringify(result) }), next = await response.text();
    if (next) location.assign(next);
}

export const before = (prepare) => void preparations.push(prepare);
export const test = (name, options, run = options) => void tests.push({ name, run, skip: typeof options === 'object' && options.skip });

/** Runs what was given to test(): names of what passed, what those returned, and reasons of what failed. */
export async function runAll() {
    const passed = [], returned = [], failed = [];
    for (const prepare of preparations) await prepare();
    for (const { name, run, skip } of tests) {
        if (skip) continue;
        try {
            returned.push(await run());
            passed.push(name);
        } catch (error) {
            failed.push(`${name}: ${error}\n${error.stack}`);
        }
    }
    return { passed, returned, failed };
}

function isEqual(a, b) {
    if (Object.is(a, b)) return true;
    if (typeof a !== 'object' || typeof b !== 'object' || !a || !b || a.constructor !== b.constructor) return false;
    const keys = Object.keys(a);
    return keys.length === Object.keys(b).length && keys.every((key) => Object.hasOwn(b, key) && isEqual(a[key], b[key]));
}

function fail(words, fallback) {
    throw new Error(words ?? fallback);
}

/** expected: a regular expression for the message, or properties of the error, each a value or a regular expression. */
function checkError(error, expected = {}) {
    const wanted = expected instanceof RegExp ? { message: expected } : expected;
    for (const [name, value] of Object.entries(wanted)) {
        if (value instanceof RegExp ? !value.test(error[name]) : value !== error[name]) fail(undefined, `the error's ${name} is ${error[name]}, and not ${value}`);
    }
}

const assert = {
    ok: (value, words) => value || fail(words, 'it is not so'),
    equal: (a, b, words) => Object.is(a, b) || fail(words, `${a} is not ${b}`),
    deepEqual: (a, b, words) => isEqual(a, b) || fail(words, `${JSON.stringify(a)} is not ${JSON.stringify(b)}`),
    throws(call, expected) {
        let error;
        try {
            call();
        } catch (thrown) {
            error = thrown;
        }
        if (error === undefined) fail(undefined, 'nothing was thrown');
        checkError(error, expected);
    },
    rejects: (promise, expected) => promise.then(() => fail(undefined, 'nothing was rejected'), (error) => checkError(error, expected)),
};
export default assert;
