// Sends a plan to a swarm, and finds out whether that created a run or joined one that was already there.

import type { KeyObject } from "node:crypto";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../io.ts";
import { PlanError } from "../plan-error.ts";
import { type LoadedPlan, warnAboutVus } from "../plan-loading/plan-file.ts";
import { type Call, fetchMembers, fetchRuns, type PublishResponse, RefusedError, type RunEntry } from "./client.ts";
import type { FailoverClient } from "./failover.ts";
import { permitFor } from "./permit.ts";

/**
 * A publication is repeated only for as long as a swarm waits before it starts a run. Later, the run of an attempt
 * whose response was lost may have ended, and the plan would run twice.
 */
const RETRY_FOR_MS = 2000;

export interface Publication {
  /** Errors in the plan name this file. */
  readonly file: string;
  readonly plan: LoadedPlan;
  /** This is the idempotency key. */
  readonly key: string | null;
  readonly operator: KeyObject | null;
}

export interface Published {
  readonly response: PublishResponse;
  /** This is the state of the run that was joined, or null if this publication created the run. */
  readonly joined: RunEntry["state"] | null;
}

/** Publishes a plan. @throws PlanError or RefusedError if the swarm rejects it; LoadswarmError UNREACHABLE */
export async function publishPlan(client: FailoverClient, publication: Publication, io: Io): Promise<Published> {
  const { plan, key, operator } = publication;
  const caller = (request: Call) => client.call(request, RETRY_FOR_MS);
  const swarm = await fetchMembers(caller).catch(unlessRefused);
  const loadThreads = swarm?.members.reduce((sum, { weight }) => sum + weight, 0) ?? 0;
  if (loadThreads > 0) warnAboutVus(plan.plan, loadThreads, io);
  const permit = operator === null ? null : await permitFor(caller, operator, plan, key);
  // The response alone cannot tell whose run it is: older agents do not send `created`, and it is false for our own run
  // if the response to an earlier attempt was lost.
  const runsBefore = await fetchRuns(caller).catch(unlessRefused);
  const failuresBefore = client.failures;
  const response = await post(caller, publication, permit);
  if (typeof response.run !== "string") {
    const message = `the server at ${client.current} is not an agent`;
    throw new LoadswarmError("UNREACHABLE", message, "Give the URL of an agent with --to URL.");
  }
  const isOurs = response.created === true;
  const known = isOurs ? undefined : runsBefore?.find(({ run }) => run === response.run);
  const hasLostRace = response.created === false && client.failures === failuresBefore;
  return { response, joined: known?.state ?? (hasLostRace ? "scheduled" : null) };
}

/** The requests before a publication only improve its messages, so their refusal is no reason to give it up. */
function unlessRefused(error: unknown): null {
  if (error instanceof RefusedError) return null;
  throw error;
}

async function post(
  caller: (call: Call) => Promise<Record<string, unknown>>,
  { file, plan, key }: Publication,
  permit: string | null,
): Promise<PublishResponse> {
  const headers = {
    "content-type": "application/json",
    ...(key === null ? {} : { "idempotency-key": key }),
    ...(permit === null ? {} : { "loadswarm-permit": permit }),
  };
  try {
    const response = await caller({ method: "POST", path: "/api/v1/runs", headers, body: plan.document });
    return response as unknown as PublishResponse;
  } catch (error) {
    if (error instanceof RefusedError && error.faults.length > 0) throw new PlanError(file, error.faults, error);
    throw error;
  }
}
