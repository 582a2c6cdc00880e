// SPDX-License-Identifier: AGPL-3.0-or-later
/** Element types. Selection is exact and deterministic: results are bit-identical in every build, including ties and NaN. */

export type DType = 'f32' | 'f64' | 'f16' | 'bf16' | 'i8' | 'u8' | 'i16' | 'u16' | 'i32' | 'u32' | 'i64' | 'u64';

export type Elements =
    | Float32Array | Float64Array | Int8Array | Uint8Array | Uint8ClampedArray | Int16Array | Uint16Array | Int32Array | Uint32Array
    | BigInt64Array | BigUint64Array;

/** An array with a shape. Selection is along the last axis. For f16 and bf16, pass a Uint16Array and set `dtype`. */
export interface Rows<T extends Elements = Elements> {
    readonly data: T;
    readonly shape?: readonly number[] | SeveralAxes;
    /** Another name for shape, which tensors of ONNX Runtime and Transformers.js have. */
    readonly dims?: readonly number[] | SeveralAxes;
    readonly dtype?: DType;
}

/** A plain array, which is read as float64. null and undefined count as NaN. */
export type Numbers = readonly (number | null | undefined)[];

/** Plain rows of equal length, which are read as float64. */
export type NumberRows = readonly (Numbers | Elements | NumberRows)[];

/** An input of plain numbers. */
export type PlainInput = Numbers | NumberRows | (Omit<Rows, 'data'> & { readonly data: Numbers });

/** Any input. */
export type Input = Elements | Rows | PlainInput;

/** The methods of NumPy's quantile. */
export type QuantileMethod =
    | 'linear' | 'lower' | 'higher' | 'midpoint' | 'nearest' | 'inverted_cdf' | 'averaged_inverted_cdf' | 'closest_observation'
    | 'interpolated_inverted_cdf' | 'hazen' | 'weibull' | 'median_unbiased' | 'normal_unbiased';

export interface QuantileOptions {
    /** A row with NaN gives NaN (the default), is ranked without them, or throws a RangeError. A row without numbers gives NaN. */
    nan?: 'propagate' | 'omit' | 'error';
    /** 'linear' by default, as in NumPy and d3. */
    method?: QuantileMethod;
}

/** An array of quantiles of X. Half precision gives float32. Integers give float64, or their own type if the method never interpolates. */
export type Statistics<X> =
    X extends Float32Array | { readonly data: Float32Array } ? Float32Array
    : X extends Float64Array | readonly unknown[] | { readonly data: Float64Array | Numbers } ? Float64Array
    : Elements;

/** A quantile of X: a number for an input with one axis, and otherwise an array with one value per row. */
export type Statistic<X> =
    X extends BigInt64Array | BigUint64Array ? number | bigint
    : X extends Elements | Numbers ? number
    : X extends NumberRows | { readonly shape: SeveralAxes } | { readonly dims: SeveralAxes } ? Statistics<X>
    : number | Statistics<X> | (X extends { readonly data: BigInt64Array | BigUint64Array } ? bigint : never);

/** A shape with at least two axes. */
export type SeveralAxes = readonly [number, number, ...number[]];

/** How windows are placed along the last axis, as in pandas. */
export interface RollingOptions {
    /** NaN is omitted, and a window with fewer numbers than this gives NaN. The default is window, or 1 with times or a window of Infinity. */
    minCount?: number;
    /** Centers each window on its element. By default, the window ends there. */
    center?: boolean;
    /** Which ends of its interval a window includes; 'right' by default. */
    closed?: 'right' | 'left' | 'both' | 'neither';
    /** The time of each column, as integers or Dates, sorted within each group. window is then a duration: milliseconds for Dates. */
    times?: Elements | readonly (number | bigint | Date)[];
    /** A key for each column. A window has only elements with the same key. Keys are compared as in a Map, and Dates by their time. */
    by?: Elements | readonly unknown[];
}

export type IndexType = Int32ArrayConstructor | BigInt64ArrayConstructor;
export type Indices<I extends IndexType> = I extends BigInt64ArrayConstructor ? BigInt64Array : Int32Array;

export interface SelectOptions<I extends IndexType = Int32ArrayConstructor> {
    /** true (the default) orders results by rank; false returns the same elements by ascending index. */
    sorted?: boolean;
    /**
     * How NaN sorts: above Infinity (the default), below -Infinity, or always last. 'error' throws a RangeError that locates the first
     * NaN.
     */
    nan?: 'greatest' | 'least' | 'last' | 'error';
    /** The array type of the indices; Int32Array by default. */
    indices?: I;
}

export interface WindowOptions<I extends IndexType = Int32ArrayConstructor> extends SelectOptions<I> {
    descending?: boolean;
}

/** k elements per row, in row-major order. For a typed array subclass, such as Node's Buffer, values has the base type. */
export interface Selection<T, I> {
    values: T;
    indices: I;
}

export interface Band<T, I> extends Selection<T, I> {
    /** The number of elements within the bounds in each row. values and indices concatenate the rows. */
    counts: Int32Array;
}

export interface StreamOptions<I extends IndexType = Int32ArrayConstructor> extends WindowOptions<I> {
    /** f32 by default. */
    dtype?: DType;
    /** Ranks lo (0 by default) to hi - 1 are kept. */
    lo?: number;
    hi: number;
    /** The total number of elements, if known. Windows near the end of the order then need less memory. */
    length?: number;
}

export interface Stream<I extends IndexType = Int32ArrayConstructor> {
    readonly pushed: number;
    push(chunk: Input): this;
    /** Ends the stream and returns the window. Indices refer to the whole row. */
    finish(): Selection<Elements, Indices<I>>;
    /** Ends the stream without a result. */
    close(): void;
}

/** An array in the engine's WebAssembly memory. Calls read it without a copy. */
export interface EngineArray<T extends Elements = Elements> extends Rows<T> {
    readonly length: number;
    readonly shape: readonly number[];
    readonly dtype: DType;
    /**
     * Read this property again after every call, because memory growth detaches older views. With threads, it uses a SharedArrayBuffer.
     * This view keeps the array from being garbage-collected, but a subarray of it does not.
     */
    readonly data: T;
    free(): void;
}

/** Real numbers, or complex numbers as interleaved real and imaginary parts. In `shape`, a complex number counts as one element. */
export interface Signal<T extends Float32Array | Float64Array = Float32Array | Float64Array> {
    readonly data: T;
    readonly shape?: readonly number[];
}

export interface TransformOptions {
    /** The axis or axes to transform; the last by default. Negative axes count from the end. */
    axes?: number | readonly number[];
    /** Normalization, as in NumPy: divide the inverse by n (the default), both directions by sqrt(n), or the forward transform by n. */
    norm?: 'backward' | 'ortho' | 'forward';
}

export interface Spectrum<T> {
    data: T;
    shape: number[];
}

export type Metric = 'l2' | 'dot' | 'cosine' | 'hamming';

/** Search results in row-major order, with the same count for each query. The nearest comes first, and ties go to the lowest row. */
export interface Neighbours {
    /** Squared distances for l2 and bit counts for hamming (ascending); otherwise dot products or cosines (descending). Computed in double precision. */
    values: Float64Array;
    /** Row numbers: positions among the index's current vectors, in the order in which they were added. */
    indices: Int32Array;
    /** The ids of these rows, if the index has `ids`. Padding is -1, or null among strings. */
    ids?: (Id | null)[];
}

/** The ids of an index are all strings, or all 64-bit integers other than -1. Integers of 2^53 and above are bigints. */
export type Id = number | bigint | string;

/** One id or several. */
export type Ids = Id | Iterable<Id>;

/** A set of ids that is looked up once, for many searches. An id matches whenever the index has it, also if it is added later. */
export interface IndexFilter {
    /** Frees the memory now, instead of at garbage collection or with the index. */
    free(): void;
}

export interface IndexOptions {
    /** l2 by default. A saved index has its own. */
    metric?: Metric;
    /** An id for each vector; by default, its row number. */
    ids?: Ids;
    /**
     * true (the default) also stores float32 and float64 vectors as int8, which makes searches faster and never changes a result. It takes
     * one more byte per element.
     */
    firstPass?: boolean;
}

/** A vector must pass all of these filters. Unknown ids and padding are ignored. Integers that look like a mask throw. */
export interface SearchOptions {
    /** The ids to search. */
    search?: Ids | Iterable<Id | null> | IndexFilter;
    /** The ids to exclude. */
    leaveOut?: Ids | Iterable<Id | null> | IndexFilter;
    /** Is called with each row number, and returns whether to search that row. It must not change the index. */
    keep?: (row: number) => unknown;
}

export interface Index {
    /** The number of vectors. */
    readonly rows: number;
    /** The length of a vector; 0 until that is known. */
    readonly cols: number;
    readonly metric: Metric;
    /** The id of each row. It is undefined for an index that was created from a matrix without ids, until that is changed. */
    readonly ids?: readonly Id[];
    /**
     * Finds the k nearest rows for one query vector or a batch. If fewer than k match, fewer are returned. A row at the distance NaN does
     * not match. Shorter results of a batch are padded to the longest, with value NaN, index -1, and id -1 or, for strings, null.
     */
    search(queries: Input, k: number, options?: SearchOptions): Neighbours;
    /**
     * Copies one vector or several into the index, converted to its dtype, and returns their ids. By default, ids continue from the highest
     * one ever used. An existing id throws a RangeError unless replace is true. After an error, nothing has been added.
     * A float32 index with the metric l2 throws a RangeError if it would move a number by more than 1e-6.
     */
    add(vectors: Input, options?: { ids?: Ids; replace?: boolean }): Id[];
    /** Removes vectors, and returns how many existed. The row numbers of later vectors decrease; their ids stay. */
    remove(ids: Ids): number;
    has(id: Id): boolean;
    /** Returns a copy of a vector, or undefined. For f16 and bf16, it is a Float32Array. */
    get(id: Id): Elements | undefined;
    filter(ids: Ids): IndexFilter;
    /** Returns the index as a file for SpiralTorch.index and Python's Index.load. It contains no removed vectors. */
    toBytes(): Uint8Array;
    /** Frees the memory now, instead of at garbage collection. */
    free(): void;
}

export interface Feature {
    on: boolean;
    /** Why the feature is off; empty if it is on. */
    reason: string;
}

export interface ArrayOf {
    f32: Float32Array; f64: Float64Array; f16: Uint16Array; bf16: Uint16Array; i8: Int8Array; u8: Uint8Array; i16: Int16Array;
    u16: Uint16Array; i32: Int32Array; u32: Uint32Array; i64: BigInt64Array; u64: BigUint64Array;
}

/** A buffer on the engine's GPU device. By default, it is one row of f32. */
export interface GpuRows {
    readonly data: GpuBuffer;
    readonly shape?: readonly number[];
    readonly dtype?: DType;
}

/** Minimal types for WebGPU's GPUBuffer and GPUDevice. Full types come with TypeScript 5.9 and later, or with @webgpu/types. */
export type GpuBuffer = { readonly size: number; destroy(): void };
export type GpuDevice = { readonly queue: object; destroy(): void };
/** A GPUCommandEncoder or a GPUComputePassEncoder. */
export type GpuEncoder = { beginComputePass(): unknown } | { dispatchWorkgroups(count: number): unknown };

/** Something for each array of a prepared selection. All are contiguous, and outputs have `width` elements per row. */
export interface GpuArrays<T> {
    input: T;
    /** An i32 for each row, clamped to [0, cols]. A row with fewer than k elements is padded with index -1 and value 0. */
    lengths?: T;
    values?: T;
    indices?: T;
}

export interface PrepareOptions extends Omit<SelectOptions, 'indices'> {
    /** The input's shape. Selection is along the last axis. */
    shape: readonly number[];
    /** f32 by default. */
    dtype?: DType;
    /** true selects from only the first lengths[row] elements of each row. */
    lengths?: boolean;
    /** false omits the values. */
    values?: boolean;
    /** The type of the indices, Int32Array by default. false omits them. */
    indices?: IndexType | boolean;
    /** Where each array starts in its buffer, in bytes: any multiple of its element's size, and 0 by default. */
    offsets?: Partial<GpuArrays<number>>;
}

/** A compiled selection for one shape, from Gpu.prepare. It belongs to the device that the engine had then. */
export interface PreparedSelection {
    /** The number of compute dispatches that record appends. */
    readonly dispatches: number;
    /** The elements in each row of the outputs: k, or the part of a window that is within the row. */
    readonly width: number;
    /**
     * Appends the selection to an encoder, without copying, creating buffers, submitting or reading back. In a compute pass, it replaces the
     * pipeline and bind group 0. Pass the arrays that it was prepared with, in buffers with STORAGE usage whose sizes cover whole 32-bit words.
     * An output needs another buffer than input and lengths. If this throws, as it does once the device is lost, the encoder is unchanged.
     */
    record(encoder: GpuEncoder, buffers: GpuArrays<GpuBuffer>): void;
    /**
     * Waits for the recordings that were submitted since the last status(), and reads 16 bytes back. It rejects if one met a NaN with
     * nan: 'error', if the device was lost, or if the driver ran a kernel incorrectly. After the last two, prepare the selection again.
     * It does not see commands that WebGPU rejected, as for a destroyed buffer or another device's: use an error scope for those.
     */
    status(): Promise<void>;
    /** Destroys its scratch memory now, instead of at garbage collection. Submit what was recorded first. */
    free(): void;
}

/** An FFT along the last axis. The arrays hold interleaved (real, imaginary) pairs of f32, and shape counts pairs. */
export interface PrepareFftOptions extends Pick<TransformOptions, 'norm'> {
    shape: readonly number[];
    dtype?: 'f32';
    inverse?: boolean;
}

/** A compiled FFT, which is used like a prepared selection. Its width is the length of a row, and values receives the transform. */
export interface PreparedFft extends Omit<PreparedSelection, 'record'> {
    record(encoder: GpuEncoder, buffers: { input: GpuBuffer; values: GpuBuffer }): void;
}

export interface TuneOptions {
    /** Seconds, including compiling; 10 by default, and Infinity tries every plan. The first plan is timed even if that takes longer. */
    budget?: number;
    /** An AbortSignal that ends the budget early. The promise still resolves, to the result so far. */
    signal?: { readonly aborted: boolean };
    /** Called after each plan with the result so far, which gpu.table already includes. */
    onProgress?: (tuning: Tuning) => void;
}

export interface Tuning {
    /**
     * The plans that were tried, starting with the one that prepare used before. choice is a plan's kernel configuration, and ns its best time
     * per call in nanoseconds. ns is 0 if it has a problem: it gave a wrong answer, or the device refused it.
     */
    plans: { kernels: string[]; choice: string; ns: number; problem?: 'wrong' | 'refused' }[];
    /** The number of plans that an unlimited budget would try. */
    candidates: number;
    /** The winner's position in plans. It is 0 unless another plan was significantly faster. */
    winner: number;
    /** How many times as fast as the first plan the winner was, in interleaved runs. */
    speedup: number;
}

/** Position p of a view, in row-major order, refers to the element at base plus the sum of p's coordinates times the strides. */
export interface StridedView {
    /** Up to eight axes. */
    shape: readonly number[];
    /** In elements, and those of a contiguous array by default. They may be 0 or negative. */
    strides?: readonly number[];
    /** 0 by default. */
    base?: number;
}

/** Two buffers with STORAGE usage and a u32 for each position of a view. Either may be omitted. */
export interface ViewOutputs {
    elements?: GpuBuffer;
    /** Receives each position divided by segmentLength, rounded down. */
    segments?: GpuBuffer;
    /** The size of the last axis by default. */
    segmentLength?: number;
}

/** Selection on WebGPU, bit-identical to the CPU. If the device is lost, the promise is rejected and the next call requests a new device.
 * To replace a device that you passed to load(), call load() again. */
export interface Gpu {
    readonly device: Promise<GpuDevice>;
    /** The number of compute dispatches in the last call. */
    readonly dispatches: number;
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    topk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Promise<Selection<Float64Array, Indices<I>>>;
    topk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    midk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Promise<Selection<Float64Array, Indices<I>>>;
    midk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    bottomk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Promise<Selection<Float64Array, Indices<I>>>;
    bottomk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<T, Indices<I>>>;
    window<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<Float64Array, Indices<I>>>;
    window<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    /** Compiles a selection or an FFT for use in your own command encoders, and runs it once on a temporary input to test the driver. */
    prepare(kind: 'topk' | 'midk' | 'bottomk', options: PrepareOptions & { k: number }): Promise<PreparedSelection>;
    prepare(kind: 'window', options: PrepareOptions & { lo: number; hi: number; descending?: boolean }): Promise<PreparedSelection>;
    prepare(kind: 'fft', options: PrepareFftOptions): Promise<PreparedFft>;
    /**
     * Times the plans for one call of prepare, with arrays of up to 256 MiB, on normally distributed data in full rows. A winner joins table,
     * and later calls use it, at any offsets. It also applies to cols and k within a factor of 1.4, in place of an earlier winner there.
     * Await each call before the next.
     */
    tune(kind: 'topk' | 'midk' | 'bottomk', options: PrepareOptions & TuneOptions & { k: number }): Promise<Tuning>;
    tune(kind: 'fft', options: PrepareFftOptions & TuneOptions): Promise<Tuning>;
    /** The loaded table and the winners of tune, as the text of a tuner.json for load({ table }). */
    readonly table: string;
    /** The ND indexer: writes the element and the segment of each position of a view. Resolves when its kernel has been submitted. */
    viewIndex(view: StridedView, outputs: ViewOutputs): Promise<void>;
}

export interface SpiralTorch {
    readonly features: { simd: Feature; threads: Feature & { count: number }; gpu: Feature };
    /** null if WebGPU is unavailable; features.gpu.reason says why. */
    readonly gpu: Gpu | null;

    /** The k largest elements of each row, largest first. In all selections, ties go to the lowest index. */
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    topk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Selection<Float64Array, Indices<I>>;
    /** The k middle elements of each row, in ascending order. k = 1 gives the lower median. */
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    midk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Selection<Float64Array, Indices<I>>;
    /** The k smallest elements of each row, smallest first. */
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    bottomk<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, k: number, options?: SelectOptions<I>): Selection<Float64Array, Indices<I>>;
    /** The elements at ranks lo to hi - 1 of each row. As with slice, the range is clipped to the row. */
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Selection<T, Indices<I>>;
    window<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, lo: number, hi: number, options?: WindowOptions<I>): Selection<Float64Array, Indices<I>>;
    /** The elements x with lower <= x <= upper of each row, by ascending index. */
    compact<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lower: number | bigint, upper: number | bigint, options?: { indices?: I }): Band<T, Indices<I>>;
    compact<I extends IndexType = Int32ArrayConstructor>(x: PlainInput, lower: number | bigint, upper: number | bigint, options?: { indices?: I }): Band<Float64Array, Indices<I>>;
    /** Selects a window from one long row that arrives in chunks. Memory use depends on the window, not on the row's length. */
    stream<I extends IndexType = Int32ArrayConstructor>(options: StreamOptions<I>): Stream<I>;
    /** The median of each row. Of an even number of elements, the default method gives the mean of the middle two. */
    median<X extends Input>(x: X, options?: QuantileOptions): Statistic<X>;
    /** The quantile q, from 0 to 1, of each row, as NumPy computes it. A list of q gives a list of results. */
    quantile<X extends Input>(x: X, q: number, options?: QuantileOptions): Statistic<X>;
    quantile<X extends Input>(x: X, q: readonly number[] | Float64Array, options?: QuantileOptions): Statistic<X>[];
    /**
     * The median of a window that moves along each row. The result has one value per element of x. window is a number of elements, a
     * duration if options.times is given, or Infinity for all elements so far. The first rolling call fetches the second module.
     */
    rollingMedian<X extends Input>(x: X, window: number, options?: RollingOptions & { method?: QuantileMethod }): Promise<Statistics<X>>;
    /** Like rollingMedian, for any quantile. A list of q gives a list of results. */
    rollingQuantile<X extends Input>(x: X, q: number, window: number, options?: RollingOptions & { method?: QuantileMethod }): Promise<Statistics<X>>;
    rollingQuantile<X extends Input>(x: X, q: readonly number[] | Float64Array, window: number, options?: RollingOptions & { method?: QuantileMethod }): Promise<Statistics<X>[]>;
    /** The median absolute deviation of each window, divided by scale. 'normal' estimates the standard deviation of normal data. */
    rollingMad<X extends Input>(x: X, window: number, options?: RollingOptions & { scale?: number | 'normal' }): Promise<Statistics<X>>;
    /** The rank of each element in its window, from 1. method ranks ties; pct divides by the count of numbers in the window. */
    rollingRank(x: Input, window: number, options?: RollingOptions & { method?: 'average' | 'min' | 'max'; descending?: boolean; pct?: boolean }): Promise<Float64Array>;
    /**
     * Creates an exact nearest-neighbor index from a copy of the rows of x, of any dtype; 64-bit integers become float64, or throw if that
     * would round them. Plain arrays are stored as float64, an array of Float32Arrays as float32, and both as bytes for
     * hamming. [] gives an empty index. x may also be the bytes of a file from toBytes or Python's Index.save. The first call fetches
     * the second module.
     */
    index(x: (Exclude<Input, Elements | Numbers | NumberRows> & ({ readonly shape: readonly number[] } | { readonly dims: readonly number[] })) | NumberRows | ArrayBuffer | Uint8Array, options?: IndexOptions): Promise<Index>;
    /** The FFT of complex input of any length. The first transform fetches the FFT module. */
    fft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { inverse?: boolean }): Promise<Spectrum<T>>;
    /** The FFT of n real numbers. Returns the first floor(n / 2) + 1 results along the last transformed axis; the rest are conjugates. */
    rfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions): Promise<Spectrum<T>>;
    /** The inverse of rfft. length is the output length along the last transformed axis; by default it is assumed to be even. */
    irfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { length?: number }): Promise<Spectrum<T>>;
    /** Allocates a zeroed array in the engine's memory. shape is a length or a list of sizes. */
    array<D extends DType>(dtype: D, shape: number | readonly number[]): EngineArray<ArrayOf[D]>;
    /** Stops the worker threads; later calls throw. Otherwise they stop at garbage collection, or when the page or process exits. */
    close(): void;
}

export interface LoadOptions {
    /**
     * The maximum threads per call, including the calling thread: 1 (the default) to 64. Extra threads speed up inputs allocated with
     * array(), and require a cross-origin isolated page. features.threads reports the actual number.
     */
    threads?: number;
    /** The WebAssembly module, as a URL, bytes or a compiled module. By default, it is loaded from this file's directory. */
    wasm?: string | { readonly href: string } | ArrayBuffer | ArrayBufferView | object;
    /** A tuning table exported by the tuner page, as the text of tuner.json or the parsed array. It applies to both CPU and GPU. */
    table?: string | readonly object[];
    /**
     * false disables WebGPU. Pass a device to share buffers with it. wasm locates the second module: WebGPU, FFTs, indexes and rolling windows.
     * rules is a SpiralK program for the GPU's plans, such as 'radix: 2'. If it has an error, GPU calls reject with its position.
     */
    gpu?: boolean | GpuDevice | { device?: GpuDevice; wasm?: LoadOptions['wasm']; rules?: string };
}

/** Loads the engine. Each call creates an independent instance with its own memory. */
export function load(options?: LoadOptions): Promise<SpiralTorch>;
