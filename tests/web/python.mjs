// SPDX-License-Identifier: AGPL-3.0-or-later
// python.mjs - runs programs with the Python package of the build in ST_BUILD, and with the interpreter ST_PYTHON.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const { ST_BUILD: build = '', ST_PYTHON: python = 'python3' } = process.env;

/** The options of a test that needs Python. */
export const needsPython = { skip: !existsSync(`${build}/python`) && 'ST_BUILD has no Python package' };

/** Runs Python with these arguments, and returns its output. */
export const runPython = (words, input) =>
    execFileSync(python, words, { env: { ...process.env, PYTHONPATH: `${build}/python` }, input, encoding: 'utf8', maxBuffer: 1 << 28 });

/** Runs a program that has `np`, `st` and the value `given`, and returns its variable `result`. */
export const evaluate = (program, given = null) => JSON.parse(runPython(['-c', `import json, sys, numpy as np, spiraltorch as st
given = json.load(sys.stdin)
${program}
print(json.dumps(result, default=lambda array: array.tolist()).replace("NaN", "null"))`], JSON.stringify(given)), (_, value) => value ?? NaN);

/** Returns the path of a file in a folder that is removed after the test. */
export function temporaryFile(context, name) {
    const folder = mkdtempSync(path.join(tmpdir(), 'spiraltorch-'));
    context.after(() => rmSync(folder, { recursive: true }));
    return path.join(folder, name);
}
