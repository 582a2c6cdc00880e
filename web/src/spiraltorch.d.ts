// SPDX-License-Identifier: AGPL-3.0-or-later
/** Exact Rank-K selection: the same answer to the bit in every build, whatever the order of equal elements and of NaN. */

export type DType = 'f32' | 'f64' | 'f16' | 'bf16' | 'i8' | 'u8' | 'i16' | 'u16' | 'i32' | 'u32' | 'i64' | 'u64';

export type Elements =
    | Float32Array | Float64Array | Int8Array | Uint8Array | Uint8ClampedArray | Int16Array | Uint16Array | Int32Array | Uint32Array
    | BigInt64Array | BigUint64Array;

/** Rows of an array: the last axis of `shape` is ranked. f16 and bf16 lie in a Uint16Array, and say so by `dtype`. */
export interface Rows<T extends Elements = Elements> {
    readonly data: T;
    readonly shape?: readonly number[];
    readonly dtype?: DType;
}

export type IndexType = Int32ArrayConstructor | BigInt64ArrayConstructor;
export type Indices<I extends IndexType> = I extends BigInt64ArrayConstructor ? BigInt64Array : Int32Array;

export interface SelectOptions<I extends IndexType = Int32ArrayConstructor> {
    /** By rank (the default), or by ascending index: the same set. */
    sorted?: boolean;
    /** Where NaN stands: above Infinity (the default), below -Infinity, behind all numbers, or nowhere: a RangeError names the first. */
    nan?: 'greatest' | 'least' | 'last' | 'error';
    /** The array that indices come in; Int32Array by default. */
    indices?: I;
}

export interface WindowOptions<I extends IndexType = Int32ArrayConstructor> extends SelectOptions<I> {
    descending?: boolean;
}

/** k elements a row, one row after the other. For a class that extends a typed array, such as Node's Buffer, values are the plain array. */
export interface Selection<T, I> {
    values: T;
    indices: I;
}

export interface Band<T, I> extends Selection<T, I> {
    /** How many elements each row has between the bounds; those of row 0 come first. */
    counts: Int32Array;
}

export interface StreamOptions<I extends IndexType = Int32ArrayConstructor> extends WindowOptions<I> {
    /** f32 by default. */
    dtype?: DType;
    /** Ranks lo (0 by default) to hi - 1 are kept. */
    lo?: number;
    hi: number;
    /** How many elements will come, where that is known: windows near the far end then need less memory. */
    length?: number;
}

export interface Stream<I extends IndexType = Int32ArrayConstructor> {
    readonly pushed: number;
    push(chunk: Elements | Rows): this;
    /** The window, with indices in the whole row. It ends the stream. */
    finish(): Selection<Elements, Indices<I>>;
    /** Ends the stream without an answer. */
    close(): void;
}

/** An array in the engine's memory, which calls read without a copy. */
export interface EngineArray<T extends Elements = Elements> extends Rows<T> {
    readonly length: number;
    readonly shape: readonly number[];
    readonly dtype: DType;
    /** Take it anew after every call: one that needs more memory detaches older views. With threads it lies in a SharedArrayBuffer. */
    readonly data: T;
    free(): void;
}

/** Real numbers, or complex ones as pairs: the real part, then the imaginary one. `shape` counts numbers, and a pair is one. */
export interface Signal<T extends Float32Array | Float64Array = Float32Array | Float64Array> {
    readonly data: T;
    readonly shape?: readonly number[];
}

export interface TransformOptions {
    /** The axis that is transformed, or several; the last one by default, and below 0 counted from the end. */
    axes?: number | readonly number[];
    /** What is divided by the number of elements: the inverse alone (the default), both by its square root, or the forward transform alone. */
    norm?: 'backward' | 'ortho' | 'forward';
}

export interface Spectrum<T> {
    data: T;
    shape: number[];
}

export type Metric = 'l2' | 'dot' | 'cosine';

/** The same number for each query, one query after the other, the nearest first; of equals the lowest row. */
export interface Neighbours {
    /** Squared distances for l2, which are least; else products or cosines, which are greatest. Exact, in double precision. */
    values: Float64Array;
    /** Rows of the index. */
    indices: Int32Array;
    /** Of a saved index: what these rows are called. */
    ids?: Id[];
}

/** A bigint from 2^53 on. */
export type Id = number | bigint | string;

export interface Index {
    readonly rows: number;
    readonly cols: number;
    readonly metric: Metric;
    /** Of a saved index: what each row is called. */
    readonly ids?: readonly Id[];
    /** queries: one vector, or rows of them. keep: whether a row counts. Where fewer than k do, there are as many as do. */
    search(queries: Elements | Rows, k: number, options?: { keep?: (row: number) => unknown }): Neighbours;
    /** Gives the memory back; else that happens some time after the last use. */
    free(): void;
}

export interface Feature {
    on: boolean;
    /** Why it is off; else empty. */
    reason: string;
}

export interface ArrayOf {
    f32: Float32Array; f64: Float64Array; f16: Uint16Array; bf16: Uint16Array; i8: Int8Array; u8: Uint8Array; i16: Int16Array;
    u16: Uint16Array; i32: Int32Array; u32: Uint32Array; i64: BigInt64Array; u64: BigUint64Array;
}

/** A buffer of the GPU's device; without a dtype it holds f32, and without a shape one row. */
export interface GpuRows {
    readonly data: GpuBuffer;
    readonly shape?: readonly number[];
    readonly dtype?: DType;
}

/** WebGPU's GPUBuffer and GPUDevice, for which TypeScript has types from 5.9 on, and @webgpu/types before. */
export type GpuBuffer = { readonly size: number; destroy(): void };
export type GpuDevice = { readonly queue: object; destroy(): void };

/** The same selections on WebGPU, to the same bits. A promise is rejected where the device is lost; the next call takes another. */
export interface Gpu {
    readonly device: Promise<GpuDevice>;
    /** Dispatches that the last call made. */
    readonly dispatches: number;
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    topk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    midk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    bottomk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<T, Indices<I>>>;
    window<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<Elements, Indices<I>>>;
}

export interface SpiralTorch {
    readonly features: { simd: Feature; threads: Feature & { count: number }; gpu: Feature };
    /** null where the browser has no GPU for this page: features.gpu.reason says why. */
    readonly gpu: Gpu | null;

    /** The k largest of each row, the largest first; equal elements by ascending index, here and everywhere. */
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** The k in the middle of each row, ascending; k = 1 is the lower median. */
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** The k smallest of each row, the smallest first. */
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** Ranks lo to hi - 1 of each row; what there is of them, as slice gives. */
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Selection<T, Indices<I>>;
    /** The elements x with lower <= x <= upper of each row, by ascending index. */
    compact<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lower: number | bigint, upper: number | bigint, options?: { indices?: I }): Band<T, Indices<I>>;
    /** A window of one long row that arrives in chunks, in memory for the window alone. */
    stream<I extends IndexType = Int32ArrayConstructor>(options: StreamOptions<I>): Stream<I>;
    /**
     * A copy of vectors, for exact search: floats, or integers of up to 32 bits; l2 by default. Or the bytes of a file that Python's
     * Index.save wrote, which has its metric. The first index fetches the module that searches, unless there are threads.
     */
    index(x: (Rows & { readonly shape: readonly number[] }) | ArrayBuffer | Uint8Array, options?: { metric?: Metric }): Promise<Index>;
    /** The Fourier transform of complex numbers, of any length. The first transform fetches the module that has them. */
    fft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { inverse?: boolean }): Promise<Spectrum<T>>;
    /** That of n real numbers: the first floor(n / 2) + 1 results along the last of the axes, as the others are their conjugates. */
    rfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions): Promise<Spectrum<T>>;
    /** The real numbers that rfft was given. length: how many there were along the last of the axes; an even number by default. */
    irfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { length?: number }): Promise<Spectrum<T>>;
    /** An array of zeros in the engine's memory; shape is its length, or its sizes. */
    array<D extends DType>(dtype: D, shape: number | readonly number[]): EngineArray<ArrayOf[D]>;
    /** Ends its threads; calls after it throw. Else they end some time after the engine's last use, or with the page or program. */
    close(): void;
}

export interface LoadOptions {
    /**
     * How many threads a call may use, 1 (the default) to 64, the caller's among them. More help with what lies in an array() of the engine,
     * and pages must be isolated for them. features.threads says how many there are.
     */
    threads?: number;
    /** The WebAssembly module: its address, its bytes, or itself. Without it, the file beside this one. */
    wasm?: string | { readonly href: string } | ArrayBuffer | ArrayBufferView | object;
    /** What the tuner page exported for this machine: the text of a tuner.json, or its array. Both CPU and GPU go by it. */
    table?: string | readonly object[];
    /** false: do without. A device: buffers are shared with it. wasm: the module for it, for transforms and for indexes, as above. */
    gpu?: boolean | { device?: GpuDevice; wasm?: LoadOptions['wasm'] };
}

/** Loads the engine. Each call makes one of its own, with its own memory. */
export function load(options?: LoadOptions): Promise<SpiralTorch>;
