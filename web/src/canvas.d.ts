// SPDX-License-Identifier: AGPL-3.0-or-later
import type { GpuDevice, LoadOptions } from './spiraltorch.js';

/** Loads the WebAssembly module. Call it once, before creating a FractalCanvas or Hierarchy. */
export function init(options?: { wasm?: LoadOptions['wasm'] }): Promise<void>;
export default init;

/** Returns the names of the available palettes. */
export function palettes(): string[];

export interface FractalCanvasOptions {
    /** The shape of each relation matrix; height x width by default. */
    rows?: number;
    cols?: number;
    /** 'aurora' by default. */
    palette?: string;
}

/** Blends a ring buffer of the latest relation matrices into one image. It allocates no memory after construction. */
export class FractalCanvas {
    constructor(capacity: number, width: number, height: number, options?: FractalCanvasOptions);
    /** Copies a relation matrix of rows x cols elements into the ring buffer. */
    push(relation: Float32Array, options?: { coherence?: number; tension?: number; depth?: number }): void;
    /** Sets the values that map to the first and last color. By default, each frame uses its own minimum and maximum. */
    range(low: number, high: number): void;
    /** Renders a frame and returns width x height RGBA pixels. The buffer is reused for every frame. Throws if nothing was pushed. */
    refresh(): Uint8ClampedArray;
    /** Renders onto a canvas. Before the first push, the frame is transparent. */
    render(canvas: HTMLCanvasElement | OffscreenCanvas): void;
    /** Renders into an rgba8unorm GPUTexture that is at least as large as the canvas. */
    upload(device: GpuDevice, texture: object): void;
    free(): void;
}
