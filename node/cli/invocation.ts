// Defines what a command receives: its option values, its positional arguments and its I/O.

import type { Loaded } from "../loader/load.ts";
import type { SourceValues } from "../loader/options/source-options.ts";
import type { Values } from "../loader/options/spec.ts";
import type { CommandName, COMMAND_SPECS } from "./args/command-specs.ts";
import type { FollowOptions } from "./follow/follow.ts";
import type { IoWithSwarm } from "./follow/own-swarm.ts";

export interface Invocation<N extends CommandName> {
  readonly values: Values<(typeof COMMAND_SPECS)[N]>;
  readonly positionals: readonly string[];
  readonly io: IoWithSwarm;
}

/** Lets the command line of another tool change how `run` and `publish` load a test and report on it. */
export interface Adaptation {
  /** If true, `--out experimental-prometheus-rw` writes the series of k6 instead of our own. */
  readonly usesK6Names?: boolean;
  /** Replaces the command's own loading of the test, to support options that `run` has no flag for. */
  load?(swarm?: Pick<SourceValues, "swarmZones">): Promise<Loaded>;
  /** Returns overrides for `usual`, the options with which the command would follow the run. */
  follow?(loaded: Loaded, usual: FollowOptions): Partial<FollowOptions>;
}
