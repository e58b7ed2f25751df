// Sends a plan to a swarm, and finds out whether the swarm created a new run or returned an existing one.

import type { KeyObject } from "node:crypto";
import { needsUpgrade } from "../../agent/refusals.ts";
import {
  type Call,
  type Caller,
  fetchMembers,
  fetchRuns,
  type PublishResponse,
  RefusedError,
  SilenceError,
} from "../../client/client.ts";
import { remedyText, type SwarmAddress } from "../../client/command-text.ts";
import { type FailoverClient, SlowError } from "../../client/failover.ts";
import { permitFor } from "../../client/permit.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { newJoinKey } from "../../common/join-key.ts";
import type { RunState } from "../../core/events.ts";
import { LEVEL_OF_0_8 } from "../../core/view/levels.ts";
import type { Installed } from "../../engine/programs/program.ts";
import { timeZoneOf } from "../../engine/programs/time-zone.ts";
import { withAuthorities } from "../../loader/files/authorities.ts";
import type { LoadedPlan } from "../../loader/files/plan-file.ts";
import { withTimeZone } from "../../loader/files/time-zone.ts";
import { PlanError } from "../../loader/plan-error.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { requiredLevel } from "../../plan/required-level.ts";
import { secretNames } from "../../plan/secret-names.ts";
import { warnAboutVus } from "../vu-warning.ts";
import { warn } from "../warnings.ts";

/** Publishing is retried for this long, which equals the delay before a swarm starts a new run. */
const RETRY_FOR_MS = 2000;
/** An agent may have to read hundreds of jars before it can list them. */
const LISTING_MS = 60_000;
/** Smaller files are uploaded about as fast as the agent can say that it has them. */
const MIN_ASKED_BYTES = 256 * 1024;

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

/** Publishes a plan. @throws PlanError or RefusedError if the swarm rejects it; LoadswarmError UNREACHABLE */
export async function publishPlan(client: FailoverClient, given: Publication, io: Io): Promise<Published> {
  const caller: Caller = { call: (request) => callEvenIfSlow(client, request) };
  const swarm = await fetchMembers(caller).catch(unlessRefused);
  const loadThreads = swarm?.members.reduce((sum, { weight }) => sum + weight, 0) ?? 0;
  if (loadThreads > 0) warnAboutVus(given.plan.plan, loadThreads, io);
  // A search shows these warnings at its first step.
  const warnOnce = (text: string): void => (given.after === undefined ? warn(text, io) : undefined);
  const asked = swarm?.members.find(({ id }) => id === swarm.self);
  // An agent checks its peers' levels, but cannot know that it lacks a feature itself.
  const { level, features } = requiredLevel(given.plan.plan);
  if (features.length > 0 && asked !== undefined && (asked.protocolLevel ?? 0) < level)
    throw new PlanError(given.file, [needsUpgrade(features, [asked.name])], undefined, {
      hint: "Nothing was started.",
    });
  // An older agent lacks the routes that say what it has. The client would take that for a fault, and try all agents.
  const isOld = asked !== undefined && (asked.protocolLevel ?? 0) < LEVEL_OF_0_8;
  const complete = await withInstalled(caller, given.plan, isOld, warnOnce);
  const trusted = withAuthorities(complete, io.env);
  const plan = withTimeZone(trusted, io.env, swarm?.timeZone);
  const isZoneNeeded = plan !== trusted && timeZoneOf(io.env) !== swarm?.timeZone;
  // The additions change the plan's hash, by which agents know their own script and the plan of an idempotency key.
  const plain = complete.blobs.size > given.plan.blobs.size ? complete : given.plan;
  try {
    const published = await send(client, caller, { ...given, plan }, isOld, io);
    if (isZoneNeeded && swarm?.members.some(({ protocolLevel = 0 }) => protocolLevel < LEVEL_OF_0_8))
      warnOnce("agents of release 0.7 run the test in their own time zone");
    return published;
  } catch (error) {
    if (plan === plain || !(error instanceof PlanError)) throw error;
  }
  const published = await send(client, caller, { ...given, plan: plain }, isOld, io);
  if (trusted !== complete)
    warn("the swarm takes this test only without the certificate authorities that this machine has added", io);
  if (isZoneNeeded) warn("the swarm takes this test only in the agents' own time zone", io);
  return published;
}

async function withInstalled(
  caller: Caller,
  loaded: LoadedPlan,
  isOld: boolean,
  onWarning: (text: string) => void,
): Promise<LoadedPlan> {
  if (loaded.withInstalled === undefined) return loaded;
  if (isOld) return loaded.withInstalled(loaded, null, onWarning);
  const request = { method: "GET", path: `/api/v1/programs/${loaded.plan.program}`, timeoutMs: LISTING_MS };
  try {
    const { installed } = await caller.call(request);
    return await loaded.withInstalled(loaded, installed as Installed, onWarning);
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    // An agent that has the route but not the program refuses the plan next, and says more.
    return error.status === 404 ? loaded.withInstalled(loaded, null, onWarning) : loaded;
  }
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

async function send(
  client: FailoverClient,
  caller: Caller,
  publication: Publication,
  isOld: boolean,
  io: Io,
): Promise<Published> {
  const { plan, key } = publication;
  const operator = publication.operator ?? (await client.operatorKey());
  await upload(caller, plan.blobs, isOld);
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

/** Turns a refusal into null. The requests made before publishing only improve messages, so they may fail. */
function unlessRefused(error: unknown): null {
  if (error instanceof RefusedError) return null;
  throw error;
}

async function upload(caller: Caller, blobs: LoadedPlan["blobs"], isOld: boolean): Promise<void> {
  const headers = { "content-type": "application/octet-stream" };
  const missing = isOld ? null : await missingOf(caller, blobs);
  for (const [sha256, body] of blobs) {
    if (missing?.includes(sha256) === false) continue;
    const path = `/api/v1/blobs/${sha256}`;
    await caller.call({ method: "PUT", path, headers, body, timeoutMs: transferMs(body.length) });
  }
}

/** Returns null if all files are to be uploaded. */
async function missingOf(caller: Caller, blobs: LoadedPlan["blobs"]): Promise<readonly string[] | null> {
  const files = Array.from(blobs, ([sha256, { length }]) => ({ sha256, sizeBytes: length }));
  if (files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) < MIN_ASKED_BYTES) return null;
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", path: "/api/v1/blobs/missing", headers, body: JSON.stringify({ files }) };
  const response = await caller.call({ ...request, timeoutMs: transferMs(0) }).catch(unlessRefused);
  return Array.isArray(response?.["missing"]) ? response["missing"] : null;
}

/** Returns an upload's timeout. It assumes only 100 kB/s, because the agent first copies the files to its peers. */
export function transferMs(sizeBytes: number): number {
  return 15_000 + Math.ceil(sizeBytes / 100);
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
    throw new PlanError(file, error.faults, error, {
      hint: error.hasHint ? error.hint : refusalHint(plan, error, address),
    });
  }
}

/** The command has already validated the plan, so a refusal is due to the agents' settings or environment. */
function refusalHint({ plan }: LoadedPlan, { faults }: RefusedError, address: SwarmAddress): string {
  const hints = ["Nothing was started."];
  if (faults.some(({ path }) => path === "target")) hints.push(remedyText("target", address));
  // A fault with an empty path means that the agent cannot run this plan at all.
  if (faults.some(({ path }) => path === "")) {
    if (plan.hasCode) hints.push(remedyText("script", address, plan.program));
    if (secretNames(plan).length > 0) hints.push(remedyText("secret", address));
  }
  return hints.join(" ");
}
