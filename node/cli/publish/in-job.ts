// Implements the options that `publish` needs when it runs in a Kubernetes Job.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchMembers, fetchRuns, sendStop } from "../../client/client.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { publishPlan } from "./publish-plan.ts";
import type { Publication, Published } from "./send-plan.ts";

/** How long to retry the first request, because a network policy admits a new pod only after some seconds. */
const FIRST_CONTACT_MS = 15_000;
const RETRY_MS = 500;
/** A scheduled run may start this late, which is enough to add a node and to pull the image. */
const MAX_LATE_MINUTES = 10;

interface Variables {
  readonly env: readonly string[];
  readonly "env-prefix": string | null;
}

/** Adds the variables that start with --env-prefix to --env, since a Job cannot list a Secret's keys in its arguments. */
export function withPrefixedVariables<V extends Variables>(values: V, io: Io): V {
  const prefix = values["env-prefix"];
  if (!prefix) return values;
  const prefixed = Object.entries(io.env).filter(([name]) => name.startsWith(prefix));
  return {
    ...values,
    env: [...prefixed.map(([name, value]) => `${name.slice(prefix.length)}=${value}`), ...values.env],
  };
}

/** Publishes the plan. A signal is handled only after the response, because an earlier exit would orphan the run. */
export async function publishOwnRun(client: FailoverClient, publication: Publication, io: Io): Promise<Published> {
  let isInterrupted = false;
  const undo = io.onInterrupt(() => (isInterrupted = true));
  const published = await publishPlan(client, publication, io).finally(undo);
  if (isInterrupted) await sendStop(client, published.response.run);
  return published;
}

/** Polls until an agent responds, because the client never retries its first request. Publishing reports any error. */
export async function untilReachable(client: FailoverClient): Promise<void> {
  for (const sinceMs = performance.now(); performance.now() - sinceMs < FIRST_CONTACT_MS; await sleep(RETRY_MS)) {
    const outcome: unknown = await fetchMembers(client).catch((error: unknown) => error);
    if (!(outcome instanceof LoadswarmError && outcome.code === "UNREACHABLE")) return;
  }
}

/** Refuses to start a scheduled run late. A CronJob's own deadline does not cover the time that its pod is Pending. */
export async function checkNotLate(client: FailoverClient, { env }: Io): Promise<void> {
  const job = env["LOADSWARM_CRON_JOB"] ?? "";
  // A CronJob ends a Job's name with its time in minutes since 1970. A date in a name that a user chose is smaller.
  const dueMinutes = Number(/-((?:29|[3-9]\d)\d{6})$/.exec(job)?.[1] ?? Infinity);
  const lateMinutes = Math.floor(Date.now() / 60_000 - dueMinutes);
  if (lateMinutes <= MAX_LATE_MINUTES) return;
  // The successor of a killed pod only follows the run that has started in time.
  if ((await fetchRuns(client)).some(({ owner }) => owner?.split(" ")[0] === job)) return;
  throw usageError(
    `the run was due ${lateMinutes} minutes ago, so it is not started`,
    "See what kept the pod waiting.",
  );
}
