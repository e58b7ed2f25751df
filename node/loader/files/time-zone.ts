// Adds the user's time zone to a run for a swarm, so that the test's code sees the same local time there.

import type { Variables } from "../../engine/programs/program.ts";
import { timeZoneFile, timeZoneOf, UTC } from "../../engine/programs/time-zone.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { TIME_ZONE } from "../../plan/own-files.ts";
import { type LoadedPlan, withOwnFile } from "./plan-file.ts";

/** The plan stays as it is if the user and the agents are all in UTC, so that it keeps its hash in most pipelines. */
export function withTimeZone(loaded: LoadedPlan, env: Variables, ofAgents = UTC): LoadedPlan {
  const { hasCode, files = {} } = loaded.plan;
  const zone = timeZoneOf(env);
  if (!hasCode || (zone === UTC && ofAgents === UTC) || Object.keys(files).length >= LIMITS.files) return loaded;
  return withOwnFile(loaded, TIME_ZONE, timeZoneFile(zone));
}
