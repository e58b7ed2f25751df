// Adds to a plan what the agents need from the user's machine: installed packages, authorities and the time zone.

import { type Caller, RefusedError } from "../../client/client.ts";
import type { Io } from "../../common/io.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { withAuthorities } from "../../loader/files/authorities.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { withTimeZone } from "../../loader/files/time-zone.ts";

/** An agent may have to read hundreds of jars before it can list them. */
const LISTING_MS = 60_000;

export async function withAdditions(
  caller: Caller,
  loaded: LoadedPlan,
  zoneOfAgent: string | undefined,
  env: Io["env"],
  onWarning: (text: string) => void,
  onNote: (text: string) => void,
): Promise<LoadedPlan> {
  const complete = await withInstalled(caller, loaded, onWarning, onNote);
  return withTimeZone(withAuthorities(complete, env), env, zoneOfAgent);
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
    // An agent that lacks the program answers with 400. It refuses the plan next, and says more.
    if (error instanceof RefusedError && error.status === 400) return loaded;
    throw error;
  }
}
