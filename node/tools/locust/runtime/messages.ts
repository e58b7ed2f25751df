// Defines what python/loadswarm_locust/worker.py adds to the messages of every child process (child/contract.ts).

import type { ChildBatch } from "../../../engine/child/contract.ts";

/** From the user with this number on, users are of these classes. Null stands for all that were chosen. */
export type Layer = readonly [first: number, classes: readonly string[] | null];

/** The users that the whole swarm is to run now. They are numbered from 0. */
export interface SwarmUsers {
  readonly total: number;
  /** The number that `total` is moving towards. */
  readonly target: number;
  /** This is the time of the latest change if its ramp is over, and null until then. */
  readonly spawned: number | null;
  readonly layers: readonly Layer[];
}

/** This is base64 of 64-bit floats in the machine's byte order. */
export type Floats = string;

export interface Batch extends ChildBatch {
  /** A response time is NaN if the event had none. The error is Locust's text, or null for a success. */
  readonly requests: readonly (readonly [
    method: string,
    name: string,
    status: number,
    error: string | null,
    bytes: number,
    timesMs: Floats,
  ])[];
  readonly exceptions: readonly (readonly [fn: string, text: string, place: string, traceback: string, n: number])[];
  /** The user's code has read these variables, and has not found them. */
  readonly unset: readonly string[];
  /** These three count iterations, each of which is a task and the wait after it. */
  readonly started: number;
  readonly interrupted: number;
  readonly completedMs: Floats;
  readonly exitCode: number | null;
  readonly hasUnhandled: boolean;
  /** With `resetStats`, a batch ends where a ramp does, and has that ramp's `SwarmUsers.spawned`. */
  readonly spawned: number | null;
}

/** With "keep", a worker leaves its index and its deals to the process that may replace it (master_link.py). */
export type OwnMessage =
  | Target
  | { readonly kind: "wantsStatistics" }
  | { readonly kind: "keep"; readonly kept: unknown };

/** The file has called `runner.start`, or its live shape has returned something new. */
export interface Target {
  readonly kind: "target";
  readonly users: number;
  readonly spawnRate: number;
  readonly classes?: readonly string[];
}
