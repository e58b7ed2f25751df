// Defines the CPU and memory that a tool's load costs. Each tool's row.ts has the figures; docs/sizing.md derives them.

import type { Plan } from "../../plan/types.ts";

/** The CPU and memory that an agent needs to run a tool. A "worker" is a load thread, or a process such as Locust. */
export interface Cost {
  /** The requests per second that one worker is assumed to send. This is below the benchmark's result on a slow core. */
  readonly requestsPerCore: number;
  /** True if the figures come from a run of the user's test instead. */
  readonly isMeasured?: boolean;
  /** Names the test of docs/benchmarks.md from which the figures come, as in "a simple recorded script". */
  readonly benchmark: string;
  /** Extra memory that an agent needs for a run, regardless of the number of workers. */
  readonly runMiB: number;
  readonly workerMiB: number;
  /** The memory for one VU or one running iteration, including a connection without TLS. */
  readonly vuKiB: number;
  /** How connections are reused in scenarios that do not set `http.pool`. */
  readonly pool: "shared" | "per-vu" | "per-iteration";
  /** Returns the names of the scenarios whose VUs each have a browser. */
  browserScenarios?(plan: Plan): readonly string[];
  /** Set if the tool sends load from processes of its own, as Locust does, instead of from load threads. */
  readonly processes?: {
    /** One process is assumed to hold this many VUs. */
    readonly maxVus: number;
    /** Returns the test's limit on the number of processes per agent, or null if the test sets none. */
    maxPerAgent(plan: Plan): number | null;
  };
}
