// Lets a search see a stop on agents of 0.7, which keep no trace of a stop that finds no run. The search therefore has a
// run there that never starts, because it waits for more agents than a swarm can have.

import { randomUUID } from "node:crypto";
import { fetchMembers, fetchRuns, sendStop } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import type { Io } from "../../common/io.ts";
import { NOT_AFTER_GRACE_MS } from "../../core/limits.ts";
import { PENDING_LOAD_LEVEL } from "../../core/view/levels.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { PlanError } from "../../loader/plan-error.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { warn } from "../warnings.ts";

/** A run that has waited for `NOT_AFTER_GRACE_MS` ends, so another is added while the last has time left for a step. */
const MAX_AGE_MS = NOT_AFTER_GRACE_MS / 6;
/** On 0.7, the idle threads of a plan take their memory from a script. More threads could leave it too little. */
const MAX_THREADS_BESIDE_CODE = 4;

/** Publishes a plan under an idempotency key, and resolves to its run. */
type Publish = (document: string, key: string) => Promise<string>;

export class StopMarker {
  readonly #client: FailoverClient;
  readonly #publish: Publish;
  readonly #runs: string[] = [];
  #renewAtMs = 0;

  constructor(client: FailoverClient, publish: Publish) {
    this.#client = client;
    this.#publish = publish;
  }

  /** Call this before each step. It publishes nothing if all agents can stop a search by themselves. */
  async renew({ plan, origins = [] }: LoadedPlan, io: Io): Promise<void> {
    if (performance.now() < this.#renewAtMs) return;
    const { members } = await fetchMembers(this.#client);
    const older = members.filter(({ protocolLevel }) => protocolLevel < PENDING_LOAD_LEVEL);
    if (older.length === 0) return;
    this.#renewAtMs = performance.now() + MAX_AGE_MS;
    const hasRoom = !plan.hasCode || older.every(({ weight }) => weight <= MAX_THREADS_BESIDE_CODE);
    if (hasRoom && (await this.#add(plan.targets[0] ?? origins[0]))) return;
    warn("agents of an earlier release may miss a stop between two steps, so end this search with Ctrl-C", io);
  }

  /** Resolves to false if the swarm refuses the marker. Even this plan needs a request and an allowed target. */
  async #add(target = "http://127.0.0.1"): Promise<boolean> {
    const plan = {
      name: "breakpoint-search",
      target: `http://${new URL(target).host}`,
      start: { minAgents: LIMITS.minAgents },
      scenarios: { never: { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ head: "/" }] } },
    };
    try {
      this.#runs.push(await this.#publish(JSON.stringify(plan), randomUUID()));
      return true;
    } catch (error) {
      if (error instanceof PlanError) return false;
      throw error;
    }
  }

  async wasStopped(): Promise<boolean> {
    if (this.#runs.length === 0) return false;
    return (await fetchRuns(this.#client)).some(({ run, state }) => state === "stopped" && this.#runs.includes(run));
  }

  /** A failure is ignored, because a marker sends nothing and ends by itself. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#runs.map((run) => sendStop(this.#client, run)));
  }
}
