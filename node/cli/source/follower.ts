// Creates the `Follower` that shows the progress and results of `run` or `publish`, and writes any `--out` outputs.

import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import type { Loaded } from "../../loader/load.ts";
import { type Follower, follower, type FollowOptions } from "../follow/follow.ts";
import type { OutChoice } from "../hooks.ts";
import type { Adaptation, Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { toolOf } from "../tools.ts";
import { warn } from "../warnings.ts";

/** Returns the options with which `run` and `publish` follow a test, after any changes that `adaptation` makes. */
export function followOptionsOf(
  source: string,
  loaded: Loaded,
  values: Invocation<"run">["values"] | Invocation<"publish">["values"],
  adaptation: Adaptation,
): FollowOptions {
  const inputs = [source, ...loaded.files, ...inputFiles(values)];
  const { "allow-target": _ofObserve, ...ofPublish } = values;
  const afterRun = toolOf(loaded.plan)
    .hooks?.()
    .afterRun?.(loaded, "to" in values ? ofPublish : values);
  const usual = { ...values, onInterrupt: "stop", source, inputs, afterRun } as const;
  return { ...usual, ...adaptation.follow?.(loaded, usual) };
}

/** The caller must publish the returned plan in place of `loaded`. @throws LoadswarmError USAGE or CONFIG_INVALID */
export async function followerOf<L extends LoadedPlan>(
  loaded: L,
  choice: OutChoice,
  given: FollowOptions,
  io: Io,
): Promise<Follower & { loaded: L }> {
  const options = { ...given, plan: loaded.plan, loaded };
  const { follow } = toolOf(loaded.plan).hooks?.() ?? {};
  if (choice.out.length > 0 && (follow === undefined || !loaded.plan.countsAsK6))
    throw usageError("--out is only for k6 scripts", "Use --json, --csv or --remote-write-url.");
  if (follow !== undefined) return follow(loaded, choice, options, io);
  return { loaded, ...(await follower(options, io)) };
}

/** Warns if the test needs a command to stay attached during the run. Called by commands that do not stay attached. */
export function warnIfUnfollowed(loaded: LoadedPlan, io: Io): void {
  const warning = toolOf(loaded.plan).hooks?.().unfollowedWarning?.(loaded) ?? null;
  if (warning !== null) warn(warning, io);
}
