// Defines how a run appears in the list of GET /api/v1/runs.

import type { RunState } from "../core/events.ts";
import type { Summary } from "../core/summary-type.ts";
import type { Outcome } from "../summary/outcome.ts";

export interface RunView {
  /** A stored run whose id a later run has taken is listed as `ID~TIME`. */
  readonly run: string;
  readonly plan: string;
  readonly state: RunState;
  readonly startsAt: string | null;
  /** The run's current rate is its planned rate multiplied by this factor. */
  readonly factor: number;
  /** This is present while the run is active in a swarm that this agent is no part of. */
  readonly otherSwarm?: true;
  /** These six are present once the final summary is known. `p95` is that of the request duration, in milliseconds. */
  readonly verdict?: Summary["verdict"];
  readonly outcome?: Outcome;
  readonly durationSeconds?: number;
  readonly requests?: number;
  readonly failed?: number;
  readonly p95?: number;
  /** This is present if the run is on an agent's disk. */
  readonly stored?: true;
  /** This is present if the run is only on disks, so that it has a summary and a plan but no logs. */
  readonly archived?: true;
}
