// Defines the messages of python/loadswarm_locust/worker.py. They extend the common ones in child/contract.ts.

import type { ChildBatch } from "../../../engine/child/contract.ts";
import type { Sighting } from "../../../engine/child/sightings.ts";

/** Users numbered `first` and higher belong to one of `classes`. Null means all selected classes. */
export type Layer = readonly [first: number, classes: readonly string[] | null];

/** The Locust users that the whole swarm should be running now. They are numbered from 0. */
export interface SwarmUsers {
  readonly total: number;
  /** The number that `total` is moving towards. */
  readonly target: number;
  /** When the ramp towards `target` began. Null until `total` has reached `target`. */
  readonly spawned: number | null;
  readonly layers: readonly Layer[];
}

/** An array of 64-bit floats in the machine's byte order, encoded as base64. */
export type Floats = string;

export interface Batch extends ChildBatch {
  /** A response time is NaN if Locust's event had none. `error` is Locust's error text, or null for a success. */
  readonly requests: readonly (readonly [
    method: string,
    name: string,
    status: number,
    error: string | null,
    bytes: number,
    timesMs: Floats,
    isUnnamed: boolean,
    failures: readonly Sighting[],
  ])[];
  /** The same requests by the value of the plan's `backendHeader`, if it has one. */
  readonly instances: readonly (readonly [
    origin: string,
    name: string,
    isFailed: boolean,
    step: string,
    timesMs: Floats,
  ])[];
  readonly exceptions: readonly (readonly [
    fn: string,
    text: string,
    place: string,
    traceback: string,
    sightings: readonly Sighting[],
  ])[];
  /** `started`, `interrupted` and `completedMs` describe iterations. An iteration is a task and the wait after it. */
  readonly started: number;
  readonly interrupted: number;
  readonly completedMs: Floats;
  /** The iterations of each user class, by whether an exception ended them. */
  readonly classes: readonly (readonly [name: string, hasThrown: boolean, count: number])[];
  readonly exitCode: number | null;
  readonly hasUnhandled: boolean;
  /** The start time of the ramp that has just ended, or null. Set only with `resetStats`, which sends a batch then. */
  readonly spawned: number | null;
}

/** "keep" saves a process's worker index and users, so that a replacement gets them after a crash (master_link.py). */
export type OwnMessage =
  | Target
  | { readonly kind: "wantsStatistics" }
  | { readonly kind: "keep"; readonly kept: unknown };

/** A new user count, sent when the locustfile calls `runner.start` or its live load shape returns a new value. */
export interface Target {
  readonly kind: "target";
  readonly users: number;
  readonly spawnRate: number;
  readonly classes?: readonly string[];
}
