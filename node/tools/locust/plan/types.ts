// Defines the settings of a locustfile in a parsed plan.

import type { Plan } from "../../../plan/types.ts";

export interface LocustPlan extends Plan {
  /** A plan with a locustfile has one scenario without steps, whose VUs are Locust's users. */
  readonly locust?: LocustSettings;
}

/** The plan must be that of a locustfile. */
export function settingsOf(plan: LocustPlan): LocustSettings {
  return plan.locust!;
}

/**
 * What a locustfile expects of a master, by what it uses of Locust (runtime/python/loadswarm_locust/distributed.py).
 * - `events`: it listens to the start and the end of the test, and may have been written for one process.
 * - `runners`: it tells a master from a worker.
 * - `data`: it also divides something among the workers, so the master numbers them and deals them their users.
 */
export const MASTER_KINDS = ["events", "runners", "data"] as const;
export type MasterKind = (typeof MASTER_KINDS)[number];

/** From `atMs` after the start of the run, the swarm's number of Locust users moves towards `users`. */
export interface UsersChange {
  readonly atMs: number;
  readonly users: number;
  /** This many users start or stop per second. */
  readonly spawnRate: number;
  /** New users are of these classes only. */
  readonly classes?: readonly string[];
}

/** Paths are keys of `Plan.files`, or folders among them. */
export interface LocustSettings {
  readonly files: readonly string[];
  readonly cwd: string;
  readonly pythonPath: readonly string[];
  /** The value of Locust's `--host`, which need not be a URL. */
  readonly host: string | null;
  /** The list is empty if all user classes run. */
  readonly classes: readonly string[];
  readonly tags: readonly string[];
  readonly excludeTags: readonly string[];
  readonly users: number;
  readonly spawnRate: number;
  /** This is null if only the shape, the file or a stop ends the run. */
  readonly durationMs: number | null;
  readonly stopTimeoutMs: number;
  readonly resetStats: boolean;
  /** If true, each process fires `quitting` with its own statistics. Otherwise that is left to the command. */
  readonly quitting?: boolean;
  /** If this is set, the processes are workers, and the command that follows the run is their master. */
  readonly master?: MasterKind;
  /** The number of processes on each agent. It is -1 for as many as it allows, and null if the agent decides. */
  readonly processes: number | null;
  readonly logLevel: string;
  /** These values are set on Locust's `parsed_options`. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly env: Readonly<Record<string, string>>;
  /** A recorded shape is in `changes`. A live one depends on the run, so each agent asks it while the run lasts. */
  readonly shape: "recorded" | "live" | null;
  readonly changes: readonly UsersChange[];
}
