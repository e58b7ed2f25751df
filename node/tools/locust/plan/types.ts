// Defines the settings of a locustfile in a parsed plan.

import type { Plan } from "../../../plan/types.ts";

export interface LocustPlan extends Plan {
  /** A plan with a locustfile has one scenario without steps, whose VUs are Locust's users. */
  readonly locust?: LocustSettings;
}

/** Returns the `locust` settings. Call this only for a plan that runs a locustfile. */
export function settingsOf(plan: LocustPlan): LocustSettings {
  return plan.locust!;
}

/**
 * What a locustfile expects of a master, judged by the Locust features that it uses (see distributed.py).
 * - `events`: the file listens to the start and the end of the test, and may have been written for one process.
 * - `runners`: the file checks whether it runs on a master or a worker.
 * - `data`: the file also divides data among workers, so the master numbers them and spreads the users evenly.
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

/** The parsed `locust` section of a plan. Each path is a key of `Plan.files`, or a folder that contains such files. */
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
  /** Null if the run has no time limit, and ends only through its load shape, the locustfile or a stop request. */
  readonly durationMs: number | null;
  readonly stopTimeoutMs: number;
  readonly resetStats: boolean;
  /** If true, each process fires Locust's `quitting` event with its own statistics. Otherwise the CLI command fires it. */
  readonly quitting?: boolean;
  /** If true, the file sets an exit code, and no command follows the run to judge that. */
  readonly skipsExitCode?: boolean;
  /** If true, what a single process prints stays in the log, because the command needs stdout. */
  readonly logsOutput?: boolean;
  /** If true, a command takes the files that the test writes. */
  readonly returnsFiles?: boolean;
  /** If this is set, the processes are workers, and the command that follows the run is their master. */
  readonly master?: MasterKind;
  /** The number of processes on each agent: -1 for as many as the agent allows, or null to let the agent decide. */
  readonly processes: number | null;
  readonly logLevel: string;
  /** These values are set on Locust's `parsed_options`. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly env: Readonly<Record<string, string>>;
  /** A "recorded" load shape is stored in `changes`. A "live" shape depends on the run, so agents call it at run time. */
  readonly shape: "recorded" | "live" | null;
  readonly changes: readonly UsersChange[];
}
