#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_sizes.mjs - prints the download sizes of the npm package's WebAssembly modules as Markdown.
import { readdirSync, readFileSync } from 'node:fs';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { printTable } from './report.mjs';

const folder = new URL('../../build/web/package/', import.meta.url);
const rows = readdirSync(folder).filter((name) => name.endsWith('.wasm')).map((name) => {
    const bytes = readFileSync(new URL(name, folder));
    return [`\`${name}\``, ...[bytes, gzipSync(bytes), brotliCompressSync(bytes)].map(({ length }) => length / 1024)];
});
printTable(['Module', 'Uncompressed (KiB)', 'gzip (KiB)', 'Brotli (KiB)'], rows);
