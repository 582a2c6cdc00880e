// SPDX-License-Identifier: AGPL-3.0-or-later
export interface AgentOptions {
    /** Must differ from the ids of the neighbors and of their other neighbors. Random by default. */
    id?: number | bigint;
    /** The addresses of Python agents, such as "ws://127.0.0.1:7002". Other machines need "wss://" and a token. */
    neighbours?: string | string[];
    /** From `python3 -m spiraltorch.mesh token FILE`. It is sent to each neighbor in the first message. */
    token?: string;
    /** Identifies the training run. Agents with a different value are rejected. 0 by default. */
    run?: number | bigint;
    /** The steps of one epoch. Neighbors keep their `progress` in step, so this is also the agent's weight. Training needs it, or waits: false. */
    share?: number;
    /** false: never wait, so a faster agent's data weighs more. Without `share`, nobody waits for this agent either. */
    waits?: boolean;
    /**
     * true: start from a neighbor's model and progress. false: average with any model. null, the default: reject a neighbor that started from
     * other weights, and adopt its model only if that is further on, or after a restart of this agent or that neighbor.
     */
    joins?: boolean | null;
    /** Below 1, each model is only pulled toward nearby models. Must be the same for all agents. */
    damping?: number;
    /** The seconds after which a silent neighbor is dropped and dialed again, and the longest wait without progress. 60 by default. */
    patience?: number;
    /** Receives each distinct warning once. console.warn by default. */
    onWarning?: (text: string) => void;
    /** spiraltorch-mesh.wasm, if it is not next to this script. */
    wasm?: string | URL | BufferSource | WebAssembly.Module;
}

export interface Neighbour {
    id: bigint;
    /** The number of completed exchanges. */
    exchanges: number;
    /** The largest parameter difference in the latest exchange; Infinity before the first. */
    residual: number;
}

/** A peer in a gossip network that trains one model. It only makes outgoing connections, and reconnects by itself. */
export class Agent {
    private constructor();
    /** Loads the WebAssembly module, and starts dialing. The arrays are matched with a neighbor's by name and length, and updated in place. */
    static create(model: Record<string, Float32Array> | Map<string, Float32Array>, options?: AgentOptions): Promise<Agent>;
    readonly id: bigint;
    readonly neighbours: Neighbour[];
    /** The steps so far divided by `share`. An agent that joins or was restarted takes over its neighbor's in its first training step. */
    readonly progress: number;
    /** Whether it is still waiting for a neighbor's model. */
    readonly isJoining: boolean;
    /**
     * Applies received updates to the arrays, and sends the local changes. Await it after `updates` optimizer steps (1 by default); with 0,
     * the agent only relays. It resolves once the agent is no longer ahead of its neighbors. Agents of one mesh in one thread never wait.
     * Throws a RangeError if a value is not finite or beyond 2^28, a TypeError if the agent trains with neither `share` nor waits: false,
     * and an Error if the last step still waits. Rejects if the agent is new, and its neighbor refuses it.
     */
    step(updates?: number): Promise<void>;
    /**
     * Resolves once all agents are settling and agree within `tolerance` (1e-6). Rejects after `timeout` seconds, or if a neighbor refuses.
     * Warns once if this agent or a neighbor stopped training while another went on, which is harmless only with IID data.
     */
    settle(options?: { tolerance?: number; timeout?: number }): Promise<void>;
    close(): void;
}
