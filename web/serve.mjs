#!/usr/bin/env node
// SPDX-License-Identifier: AGPL-3.0-or-later
// serve.mjs - the pages of build/web/site on the loopback, with the headers by which browsers isolate them: threads need that.
import { createReadStream, statSync } from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const types = { '.html': 'text/html; charset=utf-8', '.js': 'text/javascript', '.mjs': 'text/javascript', '.css': 'text/css', '.wasm': 'application/wasm', '.json': 'application/json',
    '.svg': 'image/svg+xml' };
const site = fileURLToPath(new URL('../build/web/site/', import.meta.url));
const usage = `usage: node web/serve.mjs [PORT]
Shows the pages of build/web/site at http://127.0.0.1:PORT/; PORT defaults to 8400, and 0 picks a free port.`;

/** Returns the path of the file in `folder` that a request's URL names, or undefined if there is none, or it is outside the folder. */
function fileOf(folder, url) {
    let name;
    try {
        name = decodeURIComponent(new URL(url, 'http://here').pathname);
    } catch {
        return undefined;
    }
    const file = path.join(folder, name.endsWith('/') ? `${name}index.html` : name);
    return file.startsWith(folder) && !file.includes('\0') && statSync(file, { throwIfNoEntry: false })?.isFile() ? file : undefined;
}

/** Serves a file from `folder`, a redirect or a 404. If `isolated` is true, it adds the cross-origin isolation headers, which threads need. */
export function answer(folder, request, response, isolated = true) {
    const file = fileOf(folder, request.url);
    if (isolated) {
        response.setHeader('Cross-Origin-Opener-Policy', 'same-origin');
        response.setHeader('Cross-Origin-Embedder-Policy', 'require-corp');
    }
    const [, name, query] = request.url.match(/^([^?]*)(.*)$/);
    if (!file && fileOf(folder, `${name}/`)) {
        // A page's relative links need the slash. The location is relative too, since the folder may be served under a prefix.
        response.writeHead(302, { location: `./${name.split('/').at(-1)}/${query}` }).end();
        return;
    }
    if (!file) {
        response.writeHead(404, { 'content-type': 'text/plain' }).end('Page not found.\n');
        return;
    }
    response.writeHead(200, { 'content-type': types[path.extname(file)] ?? 'application/octet-stream', 'cache-control': 'no-cache' });
    if (request.method === 'HEAD') response.end();
    else createReadStream(file).pipe(response);
}

/** Prints an error message, and sets the process's exit status. */
function fail(status, reason) {
    console.error(`serve.mjs: ${reason}`);
    process.exitCode = status;
}

function serve(words) {
    const [port = '8400'] = words;
    if (words.includes('--help')) return console.log(usage);
    if (words.length > 1 || !/^\d{1,5}$/.test(port) || port > 65535) return fail(2, `${words.join(' ')}: expected one port, from 0 to 65535\n${usage}`);
    if (!fileOf(site, '/')) return fail(1, 'build/web/site has no pages yet; sh tools/build_web.sh makes them');
    const server = http.createServer((request, response) => answer(site, request, response));
    server.on('error', ({ code, message }) => fail(1, code === 'EADDRINUSE' ? `port ${port} is taken; node web/serve.mjs 0 picks a free one` : message));
    server.listen(Number(port), '127.0.0.1', () => console.log(`http://127.0.0.1:${server.address().port}/`));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) serve(process.argv.slice(2));
