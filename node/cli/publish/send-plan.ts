// Sends a plan with its files and its permit, and finds out whether the swarm created a run or returned an existing one.

import type { KeyObject } from "node:crypto";
import { type Caller, fetchRuns, type PublishResponse, RefusedError, unlessRefused } from "../../client/client.ts";
import { remedyText, type SwarmAddress } from "../../client/command-text.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { permitFor } from "../../client/permit.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { newJoinKey } from "../../common/join-key.ts";
import type { RunState } from "../../core/events.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { hintOfQueries, PlanError } from "../../loader/plan-error.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { note, warn } from "../warnings.ts";
import { transferMs, uploadFiles } from "./upload-files.ts";

export interface Publication {
  /** The file name to show in errors about the plan. */
  readonly file: string;
  readonly plan: LoadedPlan;
  /** The user's idempotency key. If it is null, a key is generated. */
  readonly key: string | null;
  /** The key that signs the plan. If it is null and the swarm is in Kubernetes, the swarm's operator key is used. */
  readonly operator: KeyObject | null;
  /** The run that this one continues. The agent stops the new run if all runs have been stopped in between. */
  readonly after?: string | undefined;
}

export interface Published {
  readonly response: PublishResponse;
  /** The state of the existing run that was joined, or null if this publication created the run. */
  readonly joined: RunState | null;
}

export async function sendPlan(
  client: FailoverClient,
  caller: Caller,
  publication: Publication,
  io: Io,
): Promise<Published> {
  const { plan, key } = publication;
  const operator = publication.operator ?? (await client.operatorKey());
  await uploadFiles(caller, plan, (text) => note(text, io));
  const permit = operator === null ? null : await permitFor(caller, operator, plan, key);
  // List the runs first, to tell later whether we created the run. The response's `created` is not enough, because it
  // is also false for our own run if the response to an earlier attempt was lost.
  const runsBefore = await fetchRuns(caller).catch(unlessRefused);
  const failuresBefore = client.failures;
  // A permit (the operator's signature on the plan) already contains an idempotency key, so generate none.
  const ownKey = permit === null ? newJoinKey() : null;
  const response = await post(caller, { ...publication, key: key ?? ownKey }, permit, client.address);
  if (typeof response.run !== "string") {
    const message = `the server at ${client.current} is not an agent`;
    throw new LoadswarmError("UNREACHABLE", message, "Give the URL of an agent with --to URL.");
  }
  // The command has found the other warnings by itself. A search shows these at its first step.
  const warnings = publication.after === undefined ? response.warnings : [];
  for (const { path, message } of warnings ?? []) if (path === "zones") warn(message, io);
  const isOurs = response.created === true;
  const known = isOurs ? undefined : runsBefore?.find(({ run }) => run === response.run);
  const hasLostRace = response.created === false && client.failures === failuresBefore;
  return { response, joined: known?.state ?? (hasLostRace ? "scheduled" : null) };
}

async function post(
  caller: Caller,
  { file, plan, key, after }: Publication,
  permit: string | null,
  address: SwarmAddress,
): Promise<PublishResponse> {
  const headers = {
    "content-type": "application/json",
    ...(key === null ? {} : { "idempotency-key": key }),
    ...(permit === null ? {} : { "loadswarm-permit": permit }),
    ...(after === undefined ? {} : { "loadswarm-after": after }),
    ...(plan.origins?.length ? { "loadswarm-origins": plan.origins.slice(0, LIMITS.targets).join(" ") } : {}),
  };
  try {
    const sizeBytes = plan.blobs.values().reduce((sum, { length }) => sum + length, 0);
    const limit = plan.blobs.size === 0 ? ({ isGathered: true } as const) : { timeoutMs: transferMs(sizeBytes) };
    const response = await caller.call({
      method: "POST",
      path: "/api/v1/runs",
      headers,
      body: plan.document,
      ...limit,
    });
    return response as unknown as PublishResponse;
  } catch (error) {
    if (!(error instanceof RefusedError) || error.faults.length === 0) throw error;
    throw new PlanError(file, error.faults, error, { hint: refusalHint(plan, error, address) });
  }
}

/** The command has already validated the plan, so a refusal is due to the agents' settings or environment. */
function refusalHint({ plan }: LoadedPlan, { faults }: RefusedError, address: SwarmAddress): string {
  const hints = [hintOfQueries(faults) ?? "Nothing was started."];
  if (faults.some(({ path }) => path === "target")) hints.push(remedyText("target", address));
  if (faults.some(({ topic }) => topic === "script-refused")) hints.push(remedyText("script", address, plan.program));
  if (faults.some(({ topic }) => topic === "secret-missing")) hints.push(remedyText("secret", address));
  return hints.join(" ");
}
