// What all VUs of one scenario share within a load thread.

import type { Stripe } from "../../plan/schedule/stripe.ts";
import type { Plan } from "../../plan/types.ts";
import type { Protocols } from "../../protocols/protocols.ts";
import type { UniqueRows } from "../data/unique-rows.ts";
import type { Arena } from "../recording/arena.ts";
import type { RunResources } from "../resources.ts";
import type { Gate } from "./gate.ts";
import type { Instances } from "./instances.ts";
import type { Observer } from "./observer.ts";
import type { TargetList } from "./targets.ts";
import type { Tracer } from "./tracer.ts";

export interface SessionContext {
  readonly run: string;
  /** This is the index of the scenario in the plan. */
  readonly scenario: number;
  /** The index of the load thread on its agent. It is set only while that thread loads a script. */
  readonly thread?: number;
  readonly targets: TargetList;
  readonly arena: Arena;
  readonly protocols: Protocols;
  readonly gate: Gate;
  readonly observer: Observer | null;
  /** Set only if the plan has `trace`. */
  readonly tracer?: Tracer | undefined;
  /** Absent in setup, teardown and `debug`. */
  readonly instances?: Instances;
  /** A context without resources has no files and no secrets, and discards log lines. */
  readonly resources?: RunResources;
  /** This is set in a run whose scenario reads a table with `order: unique`. */
  readonly uniqueRows?: UniqueRows | null;
  /** The start of the run in swarm time, and a clock for swarm time. Absent in setup, teardown and `debug`. */
  readonly timing?: {
    readonly startAtMs: number;
    readonly clock: { nowMs(): number };
    /** Returns the plan with the starts of its scenarios, as far as the swarm has agreed on them. */
    plan?(): Plan;
    /** Returns the part of the load that this thread has now. */
    stripe?(): Stripe;
    /** Returns every part of the load that this thread has had in a past period of swarm time. Set only for scripts. */
    readonly stripesBetween?: ((fromMs: number, toMs: number) => readonly Stripe[]) | undefined;
  };
  /** These extend the time of the run's rates, and take a monotonic instant. Absent in setup, teardown and `debug`. */
  readonly onRequestStart?: (monotonicMs: number) => void;
  readonly onIterationEnd?: (monotonicMs: number) => void;
  /** Returns the index of the time series interval that contains a monotonic instant. */
  intervalOf(monotonicMs: number): number;
}

const keys = new WeakMap<SessionContext, string>();

/** Returns the key of a run and scenario. Drivers identify a VU by this key and the VU's number. */
export function scenarioKeyOf(context: SessionContext): string {
  // Cache the key, so that all sessions share one string object and map lookups need not compare characters.
  return keys.getOrInsertComputed(context, ({ run, scenario }) => `${run}/${scenario}`);
}
