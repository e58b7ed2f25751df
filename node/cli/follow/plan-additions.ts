// Adds to a plan what the agents need from the user's machine: installed packages, authorities and the time zone.

import { type Caller, RefusedError } from "../../client/client.ts";
import type { Io } from "../../common/io.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { timeZoneOf } from "../../engine/programs/time-zone.ts";
import { withAuthorities } from "../../loader/files/authorities.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { withTimeZone } from "../../loader/files/time-zone.ts";

/** An agent may have to read hundreds of jars before it can list them. */
const LISTING_MS = 60_000;

export interface Additions {
  readonly plan: LoadedPlan;
  /**
   * The plan with only the files without which it cannot run. The additions change the plan's hash, by which agents
   * know their own script and the plan of an idempotency key.
   */
  readonly plain: LoadedPlan;
  readonly hasAuthorities: boolean;
  /** True if the test has code, and the user's time zone is not that of the agent. */
  readonly needsZone: boolean;
}

export async function withAdditions(
  caller: Caller,
  loaded: LoadedPlan,
  zoneOfAgent: string | undefined,
  env: Io["env"],
  onWarning: (text: string) => void,
  onNote: (text: string) => void,
): Promise<Additions> {
  const complete = await withInstalled(caller, loaded, onWarning, onNote);
  const trusted = withAuthorities(complete, env);
  const zoned = withTimeZone(trusted, env, zoneOfAgent);
  return {
    plan: zoned,
    plain: complete.blobs.size > loaded.blobs.size ? complete : loaded,
    hasAuthorities: trusted !== complete,
    needsZone: zoned !== trusted && timeZoneOf(env) !== zoneOfAgent,
  };
}

/** Asks an agent what is installed beside the program that runs the plan. */
export async function listInstalled(caller: Caller, { program }: LoadedPlan["plan"]): Promise<Installed> {
  const { installed } = await caller.call({
    method: "GET",
    path: `/api/v1/programs/${program}`,
    timeoutMs: LISTING_MS,
  });
  return installed as Installed;
}

async function withInstalled(
  caller: Caller,
  loaded: LoadedPlan,
  onWarning: (text: string) => void,
  onNote: (text: string) => void,
): Promise<LoadedPlan> {
  if (loaded.withInstalled === undefined) return loaded;
  try {
    return await loaded.withInstalled(loaded, await listInstalled(caller, loaded.plan), onWarning, undefined, onNote);
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    // An agent that lacks the program refuses the plan next, and says more.
    return loaded;
  }
}
