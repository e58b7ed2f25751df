// Defines the CPU and memory that a tool's load costs. Each tool's row.ts has the figures; docs/sizing.md derives them.

import type { Plan } from "../../plan/types.ts";

/** What running a tool costs an agent. A "worker" is a load thread, or one process of a tool such as Locust. */
export interface Cost {
  /** Requests per second assumed for one worker, which is about a quarter of the benchmark's result. */
  readonly requestsPerCore: number;
  /** Names the test of docs/benchmarks.md from which the figures come, as in "a simple recorded script". */
  readonly benchmark: string;
  /** Extra memory that an agent needs for a run, regardless of the number of workers. */
  readonly runMiB: number;
  readonly workerMiB: number;
  /** A VU, or an iteration in flight, takes this much memory with its connection. */
  readonly vuKiB: number;
  /** How connections are reused in scenarios that do not set `http.pool`. */
  readonly pool: "shared" | "per-vu" | "per-iteration";
  /** Set if the tool sends load from processes of its own, as Locust does, instead of from load threads. */
  readonly processes?: {
    /** One process is assumed to hold this many VUs. */
    readonly maxVus: number;
    /** Returns the most processes that the test allows on an agent, or null if it leaves that to the agent. */
    maxPerAgent(plan: Plan): number | null;
  };
}
