// SPDX-License-Identifier: AGPL-3.0-or-later
// pack_pictures.mjs FILE - the first 2,000 test pictures of Fashion-MNIST, then their labels, as bytes by gzip: for web/pictures. They come
// from Debian's dataset-fashion-mnist, or the folder that FASHION names; without them no file is made, and the page says so.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

const COUNT = 2000, folder = process.env.FASHION ?? '/usr/share/datasets/fashion-mnist';
/** An IDX file: the bytes of its header, and of each item. */
const files = [['t10k-images-idx3-ubyte.gz', 16, 28 * 28], ['t10k-labels-idx1-ubyte.gz', 8, 1]];

if (files.every(([name]) => existsSync(path.join(folder, name)))) {
    const parts = files.map(([name, header, item]) => gunzipSync(readFileSync(path.join(folder, name))).subarray(header, header + COUNT * item));
    writeFileSync(process.argv[2], gzipSync(Buffer.concat(parts)));
} else console.log(`pack_pictures.mjs: no Fashion-MNIST in ${folder} (Debian: dataset-fashion-mnist): the search demo will have no images`);
