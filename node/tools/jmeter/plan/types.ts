// Defines the settings of a JMeter plan in a parsed plan.

import type { Plan } from "../../../plan/types.ts";

export interface JmeterPlan extends Plan {
  /** Each of the layout's thread groups is one scenario without steps. */
  readonly jmeter?: JmeterSettings;
}

export function settingsOf(plan: JmeterPlan): JmeterSettings {
  return plan.jmeter!;
}

/** What agents do only if the plan lists it. A plan lists what it needs, and the list is part of its hash. */
export const FEATURES = {
  files: "the files that the plan writes go to the command",
  backends: "the command runs the Backend Listeners",
  seeds: "a seeded Random Variable has one sequence in the swarm",
  groupCounts: "a thread group counts its threads in the whole swarm",
  rowsInTurns: "groups that use up one file get its rows in turns",
  rowsOnDemand: "groups that use up one file get its rows as they ask, which needs a single agent",
  lateGroups: "thread groups get their numbers during the run, which needs a single agent",
  settings: "`jvm` has flags, or `args` have paths that begin with ROOT",
} as const;

export type Feature = keyof typeof FEATURES;

/** In `args`, this stands for the folder of the run's files. */
export const ROOT = "${loadswarm.root}";

/** In `args`, this says that one thread group may read what another writes. */
export const WRITES_FILES = "-Jloadswarm.writesFiles=true";

/** In `args`, this precedes the jars that did not travel because one agent had them. A slash separates their names. */
export const NEEDED_JARS = "-Jloadswarm.neededJars=";

/** In `args`, this precedes a class path that has folders, relative to `cwd`. A semicolon separates its entries. */
export const CLASS_PATH = "-Jloadswarm.classPath=";

/** In `args`, this precedes the functions that the user's own JMeter takes for text too. PlugIns.java refuses others. */
export const UNKNOWN_FUNCTIONS = "-Jloadswarm.unknownFunctions=";

/** An agent's messages to the command have one of these in place of the number of a process. */
export const CHANNELS = { results: 0, files: 1, backends: 2 } as const;
/** The command sends this to the agents when it gets "StopTestNow" from stoptest.sh. */
export const STOP_NOW = { process: CHANNELS.files, data: btoa("StopTestNow") };

export function sendsToCommand({ results, features }: JmeterSettings): boolean {
  return results || features.includes("files") || features.includes("backends");
}

/** Each path is a key of `Plan.files`, or a folder that contains such files. */
export interface JmeterSettings {
  readonly file: string;
  readonly cwd: string;
  /** JMeter's own flags for properties, the proxy and the log level. Their paths are relative to `cwd`. */
  readonly args: readonly string[];
  readonly jars: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** If true, the lines of the results file go to the command that follows the run. */
  readonly results: boolean;
  /** If true, the user accepts that each process has its own locks and queues. */
  readonly acceptsLocal: boolean;
  /** If true, values that threads store in properties or `bsh.shared` are copied to the other agents. */
  readonly sharesValues: boolean;
  readonly features: readonly Feature[];
  /** The user's flags for the JVM. Those of an agent come after them. */
  readonly jvm: readonly string[];
  /** With the feature `files`, the file of each listener that writes one, and the folders that must exist. */
  readonly outputs: readonly string[];
  readonly folders: readonly string[];
  readonly layout: Layout;
}

/**
 * The plan's structure as JMeter read it (runtime/java/loadswarm/Script.java). Each agent checks that its own JMeter
 * finds the same structure.
 */
export interface Layout {
  readonly serial: boolean;
  readonly setup: boolean;
  readonly teardown: boolean;
  readonly groups: readonly ThreadGroup[];
}

/** A JMeter thread group. Its times are relative to the start of the group. */
export interface ThreadGroup {
  readonly name: string;
  readonly threads: number;
  /** This is absent if the threads loop until their time is over. */
  readonly loops?: number;
  /** The number of arrivals of an Open Model group. Each runs one loop, and the `threads` take them in turn. */
  readonly arrivals?: number;
  /** The number of threads changes linearly between these points. */
  readonly curve: readonly (readonly [atMs: number, threads: number])[];
  readonly endMs?: number;
  /** True if the threads may stop before `endMs`, as at the end of a data file. */
  readonly endsEarly: boolean;
  /** The number of data files, counters and throughput controllers that the group's threads share. */
  readonly sequences: number;
}
