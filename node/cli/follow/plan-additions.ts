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

export interface Receiver {
  /** True if the agent is of release 0.7, which cannot list what it has installed. */
  readonly isOld: boolean;
  /** True if any member is of 0.7. The plan then has no time zone, so that a command of 0.7 finds its run. */
  readonly hasOldMember: boolean;
  readonly timeZone: string | undefined;
}

export async function withAdditions(
  caller: Caller,
  loaded: LoadedPlan,
  agent: Receiver,
  env: Io["env"],
  onWarning: (text: string) => void,
): Promise<Additions> {
  const complete = await withInstalled(caller, loaded, agent.isOld, onWarning);
  const trusted = withAuthorities(complete, env);
  const zoned = withTimeZone(trusted, env, agent.timeZone);
  return {
    plan: agent.hasOldMember ? trusted : zoned,
    plain: complete.blobs.size > loaded.blobs.size ? complete : loaded,
    hasAuthorities: trusted !== complete,
    needsZone: zoned !== trusted && timeZoneOf(env) !== agent.timeZone,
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
  isOld: boolean,
  onWarning: (text: string) => void,
): Promise<LoadedPlan> {
  if (loaded.withInstalled === undefined) return loaded;
  if (isOld) return loaded.withInstalled(loaded, null, onWarning);
  try {
    return await loaded.withInstalled(loaded, await listInstalled(caller, loaded.plan), onWarning);
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    // An agent that has the route but not the program refuses the plan next, and says more.
    return error.status === 404 ? loaded.withInstalled(loaded, null, onWarning) : loaded;
  }
}
