// SPDX-License-Identifier: AGPL-3.0-or-later
// statistics.js - quantiles of rows, and statistics of moving windows.
import { countOf, dtypeByNumber, dtypes, flag, isList, optionsOf, rowsOf, word, wrongType } from './arrays.js';
import { bring, pin } from './pieces.js';

/** In the order of include/spiraltorch/quantile.h, rolling.h and web/src/rolling.c. */
const methods = ['linear', 'lower', 'higher', 'midpoint', 'nearest', 'inverted_cdf', 'averaged_inverted_cdf', 'closest_observation',
    'interpolated_inverted_cdf', 'hazen', 'weibull', 'median_unbiased', 'normal_unbiased'];
const nanRules = ['propagate', 'omit', 'error'], closedEnds = ['right', 'left', 'both', 'neither'], ties = ['average', 'min', 'max'];
const QUANTILES = 0, MAD = 1, RANK = 2;
const rollingOptions = ['minCount', 'center', 'closed', 'times', 'by'];

/** The median absolute deviation of the standard normal distribution. */
const NORMAL_MAD = 0.6744897501960817;

/** One quantile or a list of them, as a list. */
function pointsOf(q) {
    return Array.from(isList(q) ? q : [q], (point) => {
        if (typeof point !== 'number') throw wrongType('q', 'a number or a list of numbers', point);
        if (!(point >= 0 && point <= 1)) throw new RangeError(`q: ${point} is not from 0 to 1`);
        return point;
    });
}

/** Copies `count` results of `length` elements out of the module. `returned` is their dtype's number, or a status. */
function resultsOf(instance, returned, address, count, length) {
    const all = instance.view(dtypeByNumber(instance.result(returned)).Type, address, count * length);
    return Array.from({ length: count }, (_, i) => all.slice(i * length, (i + 1) * length));
}

/** Describes a plain array that has only numbers as one row. Allocating a typed copy of it would take longer than a quantile. */
function plainRowOf(x) {
    if (!Array.isArray(x)) return undefined;
    for (let i = 0; i < x.length; i++) if (typeof x[i] !== 'number') return undefined;
    return { data: x, dtype: dtypes.f64, rows: 1, cols: x.length };
}

export function quantile(instance, context, x, q, options) {
    const { method = 'linear', nan = 'propagate' } = optionsOf(options, ['method', 'nan']), points = pointsOf(q), count = points.length;
    const rules = [word(method, methods, 'method'), word(nan, nanRules, 'nan')];
    const input = pin(instance, plainRowOf(x) ?? rowsOf(x)), { dtype, rows, cols } = input;
    const Type = dtype.name === 'f32' || dtype.name.endsWith('f16') ? Float32Array : Float64Array;
    const found = cols === 0 ? points.map(() => new Type(rows).fill(NaN)) : instance.within(() => {
        const [at, list, values] = bring(instance, input, [count * 8, count * rows * 8]);
        instance.view(Float64Array, list, count).set(points);
        return resultsOf(instance, instance.exports.quantiles(context, dtype.number, at, rows, cols, ...rules, list, count, values), values, count, rows);
    });
    const results = input.shape?.length > 1 ? found : found.map(([value]) => value);
    return isList(q) ? results : results[0];
}

/** Converts an option that has a value for each column. Dates become milliseconds. */
function columnOf(list, cols, argument, Type, convert) {
    if (list === undefined) return undefined;
    if (!isList(list)) throw wrongType(argument, 'an array', list);
    if (list.length !== cols) throw new RangeError(`${argument}: has ${list.length} elements, and a row of x has ${cols}`);
    return Type.from(list, (value) => convert(value?.getTime?.() ?? value));
}

function timeOf(time) {
    if (Number.isSafeInteger(time) || (typeof time === 'bigint' && BigInt.asIntN(64, time) === time)) return BigInt(time);
    throw wrongType('times', 'integers or Dates', time);
}

/** Computes `count` results for each window. The statistic, its method and its parameters are those of web/src/rolling.c. */
async function roll(extension, x, window, options, statistic, method, parameters, count = 1) {
    const input = rowsOf(x), { dtype, rows, cols } = input, codes = new Map();
    if (typeof window !== 'number') throw wrongType('window', 'a number', window);
    if (!(window >= 1 && Math.floor(window) === window)) throw new RangeError(`window: ${window} is not a positive integer or Infinity`);
    const { center = false, closed = 'right', minCount = options.times || window === Infinity ? 1 : Math.min(window, 2 ** 31 - 1) } = options;
    countOf(minCount, 'minCount');
    if (!options.times && minCount > window + (closed === 'both')) throw new RangeError(`minCount: ${minCount} is more than a window of ${window} has`);
    const placing = [Math.min(window, 2 ** 62), minCount, flag(center, 'center'), word(closed, closedEnds, 'closed')];
    const times = columnOf(options.times, cols, 'times', BigInt64Array, timeOf);
    const groups = columnOf(options.by, cols, 'by', Int32Array, (key) => codes.get(key) ?? codes.set(key, codes.size).size - 1);
    const { instance, context } = extension.ready('rolling') ?? await extension.open('rolling', input);
    pin(instance, input);
    return instance.within(() => {
        const lists = [Float64Array.from(parameters), times, groups];
        const [at, values, ...addresses] = bring(instance, input, [count * rows * cols * 8, ...lists.map((list) => list?.byteLength ?? 0)]);
        const [parametersAt, timesAt, groupsAt] = lists.map((list, i) => (list ? instance.put(list, addresses[i]) : 0));
        return resultsOf(instance, instance.exports.rolling(context(), dtype.number, at, rows, cols, ...placing, timesAt, groupsAt, codes.size,
            statistic, method, parametersAt, count, values), values, count, rows * cols);
    });
}

export async function rollingQuantile(extension, x, q, window, given) {
    const options = optionsOf(given, [...rollingOptions, 'method']), { method = 'linear' } = options, points = pointsOf(q);
    const results = await roll(extension, x, window, options, QUANTILES, word(method, methods, 'method'), points, points.length);
    return isList(q) ? results : results[0];
}

export async function rollingMad(extension, x, window, given) {
    const options = optionsOf(given, [...rollingOptions, 'scale']), { scale = 1 } = options;
    if (typeof scale !== 'number' && scale !== 'normal') throw wrongType('scale', 'a number or "normal"', scale);
    return (await roll(extension, x, window, options, MAD, 0, [scale === 'normal' ? NORMAL_MAD : scale]))[0];
}

export async function rollingRank(extension, x, window, given) {
    const options = optionsOf(given, [...rollingOptions, 'method', 'descending', 'pct']), { method = 'average', descending = false, pct = false } = options;
    return (await roll(extension, x, window, options, RANK, word(method, ties, 'method'), [flag(descending, 'descending'), flag(pct, 'pct')]))[0];
}
