// Defines what the load of one tool costs an agent. Each tool's row has its figures, and docs/sizing.md derives them.

import type { Plan } from "../../plan/types.ts";

/** A worker is a load thread, or a process of a tool that runs in processes of its own. */
export interface Cost {
  /** One worker is assumed to send this many requests per second, which is about a quarter of `benchmark`'s figure. */
  readonly requestsPerCore: number;
  /** Names the test of docs/benchmarks.md from which the figures come, as in "a simple recorded script". */
  readonly benchmark: string;
  /** An agent needs this much more memory for a run, however many workers it has. */
  readonly runMiB: number;
  readonly workerMiB: number;
  /** A VU, or an iteration in flight, takes this much memory with its connection. */
  readonly vuKiB: number;
  /** Says who owns a connection if the scenario does not say so. */
  readonly pool: "shared" | "per-vu" | "per-iteration";
  /** This is set if the workers are the tool's own processes. */
  readonly processes?: {
    /** One process is assumed to hold this many VUs. */
    readonly maxVus: number;
    /** Returns the most processes that the test allows on an agent, or null if it leaves that to the agent. */
    maxPerAgent(plan: Plan): number | null;
  };
}
