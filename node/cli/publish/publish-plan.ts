// Publishes a plan with what the agents need from the user's machine, after checking that they can run it.

import { type Call, type Caller, SilenceError } from "../../client/client.ts";
import { type FailoverClient, SlowError } from "../../client/failover.ts";
import type { Io } from "../../common/io.ts";
import { warnAboutVus } from "../vu-warning.ts";
import { note, warn } from "../warnings.ts";
import { membersOfThisRelease } from "./await-upgrade.ts";
import { withAdditions } from "./plan-additions.ts";
import { type Publication, type Published, sendPlan } from "./send-plan.ts";

/** Publishing is retried for this long, which equals the delay before a swarm starts a new run. */
const RETRY_FOR_MS = 2000;

/** Publishes a plan. @throws PlanError or RefusedError if the swarm rejects it; LoadswarmError UNREACHABLE */
export async function publishPlan(client: FailoverClient, given: Publication, io: Io): Promise<Published> {
  const caller: Caller = { call: (request) => callEvenIfSlow(client, request) };
  const swarm = await membersOfThisRelease(client, caller, given.file, io);
  const loadThreads = swarm?.members.reduce((sum, { weight }) => sum + weight, 0) ?? 0;
  if (loadThreads > 0) warnAboutVus(given.plan.plan, loadThreads, io);
  // A search shows these warnings at its first step.
  const warnOnce = (text: string): void => (given.after === undefined ? warn(text, io) : undefined);
  const plan = await withAdditions(caller, given.plan, swarm?.timeZone, io.env, warnOnce, (text) => note(text, io));
  return sendPlan(client, caller, { ...given, plan }, io);
}

/** An agent that has responded before and still accepts connections may be short of CPU, so it gets more time. */
async function callEvenIfSlow(client: FailoverClient, request: Call): ReturnType<Caller["call"]> {
  try {
    return await client.call(request, RETRY_FOR_MS);
  } catch (error) {
    if (error instanceof SlowError && error.cause instanceof SilenceError) return client.call(request);
    throw error;
  }
}
