// SPDX-License-Identifier: AGPL-3.0-or-later
// pack_pictures.mjs FOLDER FILE - writes the first 2,000 test images of the Fashion-MNIST in FOLDER, then their labels, as bytes compressed
// with gzip: for web/pictures.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

const COUNT = 2000, [folder, output] = process.argv.slice(2);
/** An IDX file: the bytes of its header, and of each item. */
const files = [['t10k-images-idx3-ubyte.gz', 16, 28 * 28], ['t10k-labels-idx1-ubyte.gz', 8, 1]];

const parts = files.map(([name, header, item]) => gunzipSync(readFileSync(path.join(folder, name))).subarray(header, header + COUNT * item));
writeFileSync(output, gzipSync(Buffer.concat(parts)));
