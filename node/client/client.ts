// Sends one request to an agent's HTTP API and turns failures into errors that a user can act on.

import type { Checked } from "../agent/checks.ts";
import type { MemberView } from "../agent/member-view.ts";
import type { RunView } from "../agent/run-view.ts";
import type { Stopped } from "../agent/stop.ts";
import { boundedBody } from "../common/bounded-body.ts";
import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { type ErrorCode, LoadswarmError } from "../common/errors.ts";
import type { Exchanges } from "../common/exchange-schema.ts";
import { printable } from "../common/printable.ts";
import type { StoredSummary, Summary } from "../core/summary-type.ts";
import { isMap, parseObject } from "../plan/syntax/is-map.ts";
import { upgraded } from "../summary/upgrade.ts";
import { type Endpoint, endpointAt, fetchFrom } from "./endpoint.ts";
import { LateError, type Timeout, whileAlive, whileAwake } from "./liveness-timeout.ts";

/** An agent counts as down if it takes longer than this to respond. Calls with `isGathered` may wait longer. */
const TIMEOUT_MS = 3000;
/**
 * During an upload, the agent must answer each liveness probe within this time. A lower value would abort uploads on
 * slow links. A higher value would delay the failover to another agent.
 */
const TRANSFER_PROBE_TIMEOUT_MS = 10_000;
/** This limit is generous: a summary with 600 time intervals is under 200 kB, and a list of 3,000 members under 1 MB. */
export const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

export interface PublishResponse {
  readonly run: string;
  readonly plan: string;
  /** The start time is in RFC 3339 format, or null while the run waits for its agents or its turn. */
  readonly startsAt: string | null;
  readonly queued?: NonNullable<Summary["queued"]>;
  readonly awaitsUpgradeOf?: string[];
  /** The run's dashboard, without a time range. */
  readonly grafanaLink?: string;
  readonly members: number;
  readonly acceptedBy: string;
  /** This is false if the run existed before the request. */
  readonly created: boolean;
  readonly warnings?: readonly PlanDiagnostic[];
}

export interface MembersResponse {
  readonly self: string;
  /** False while the agent cannot reach a majority of the swarm's members. */
  readonly quorum: boolean;
  readonly view: unknown;
  readonly members: readonly MemberView[];
  /** The runs whose plans the agent that has responded cannot read. */
  readonly unreadableRuns?: readonly { readonly run: string; readonly reason: string }[];
  /** The time zone of the agent that has responded. */
  readonly timeZone?: string;
}

const CODE_OF_STATUS: Readonly<Record<number, ErrorCode>> = {
  400: "PLAN_INVALID",
  401: "UNAUTHORIZED",
  403: "KEY_MISSING",
  404: "RUN_UNKNOWN",
  409: "RUN_FIXED",
  413: "PLAN_TOO_LARGE",
  422: "PLAN_INVALID",
  429: "UNAUTHORIZED",
};

/** An agent rejected the request with a 4xx status. If the request was a plan, `faults` lists the plan's errors. */
export class RefusedError extends LoadswarmError {
  readonly status: number;
  readonly faults: readonly PlanDiagnostic[];

  constructor(base: string, status: number, message: string, hint: unknown, faults: readonly PlanDiagnostic[]) {
    const hasHint = typeof hint === "string" && hint !== "";
    const detail = hasHint ? printable(hint) : `This error came from the agent at ${base}.`;
    super(CODE_OF_STATUS[status] ?? "USAGE", printable(message), detail);
    this.status = status;
    this.faults = faults;
  }
}

/** An agent responded that it cannot serve the request now, for example because it has no quorum. */
export class UnavailableError extends LoadswarmError {
  constructor(base: string, message: unknown, hint: unknown) {
    super("UNREACHABLE", `${base}: ${printable(String(message))}`, printable(String(hint)));
  }
}

/** No HTTP response arrived, so the agent or the network path to it may be down. */
export class SilenceError extends LoadswarmError {
  /** True if the client stopped waiting. Otherwise the connection failed. */
  readonly isTimeout: boolean;

  constructor(endpoint: Pick<Endpoint, "name" | "hint">, reason: string, cause?: unknown) {
    const { message, hint } = unreachable(endpoint, reason);
    super("UNREACHABLE", message, hint, cause);
    this.isTimeout = cause instanceof Error && cause.name === "TimeoutError";
  }
}

export interface Call {
  readonly method: string;
  /** The path is relative to the agent's origin, for example `/api/v1/runs`. */
  readonly path: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Set if the agent must query its whole swarm to respond. The client then waits for as long as the agent is alive. */
  readonly isGathered?: true;
  /** The total time to wait. The agent's liveness is probed meanwhile only if the endpoint has a `secondRoute`. */
  readonly timeoutMs?: number;
  /** The time that the agent gets to respond to the request or to a liveness probe. At least `TIMEOUT_MS` is used. */
  readonly responseTimeoutMs?: number;
  readonly maxResponseBytes?: number;
  /** If set, the result is `{ text }`, with the JSON as the agent has written it. */
  readonly keepsText?: true;
}

/** Sends requests to an agent of its own choice, and returns their JSON responses. `FailoverClient` is the usual one. */
export interface Caller {
  call(request: Call): Promise<Record<string, unknown>>;
}

export interface RawResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

/** Sends a request to an agent and returns the whole response, whatever its status. @throws SilenceError */
export async function exchange(endpoint: Endpoint, request: Call): Promise<RawResponse> {
  const responseTimeoutMs = Math.max(TIMEOUT_MS, request.responseTimeoutMs ?? 0);
  const { method, path, body, headers = {}, timeoutMs = responseTimeoutMs } = request;
  const timeout = timeoutOf(endpoint, request, responseTimeoutMs);
  try {
    const response = await fetchFrom(endpoint, path, {
      method,
      headers,
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : unshared(body) }),
      signal: timeout.signal,
    });
    return {
      status: response.status,
      headers: response.headers,
      body: await boundedBody(
        response.body,
        request.maxResponseBytes ?? MAX_RESPONSE_BYTES,
        "the response is too large",
      ),
    };
  } catch (error) {
    throw new SilenceError(endpoint, reasonOf(error, timeoutMs), error);
  } finally {
    timeout.end();
  }
}

function timeoutOf(endpoint: Endpoint, { isGathered, timeoutMs }: Call, responseTimeoutMs: number): Timeout {
  if (isGathered) return whileAlive(async () => endpoint, responseTimeoutMs);
  if (timeoutMs !== undefined && endpoint.secondRoute !== undefined)
    return whileAlive(endpoint.secondRoute, TRANSFER_PROBE_TIMEOUT_MS, timeoutMs);
  return whileAwake(timeoutMs ?? responseTimeoutMs);
}

/**
 * Sends a request to an agent, which may be given by its origin, and returns the JSON response.
 * @throws LoadswarmError UNREACHABLE if there is no response or it is not from an agent; RefusedError for a 4xx status.
 */
export async function call(agent: string | Endpoint, request: Call): Promise<Record<string, unknown>> {
  const endpoint = typeof agent === "string" ? endpointAt(agent, null) : agent;
  const base = endpoint.name;
  const { status, body } = await exchange(endpoint, request);
  const text = body.toString("utf8");
  const json = parseObject(text);
  if (status >= 200 && status < 300 && json !== null) return request.keepsText ? { text } : json;
  if (status >= 400 && status < 500 && typeof json?.["error"] === "string") {
    throw new RefusedError(base, status, json["error"], json["hint"], diagnosticsOf(json["faults"]));
  }
  if (json?.["code"] === "UNREACHABLE") throw new UnavailableError(base, json["error"], json["hint"]);
  const detail = typeof json?.["error"] === "string" ? `: ${printable(json["error"])}` : "";
  throw unreachable(
    endpoint,
    json === null ? `HTTP ${status} from a server that is not an agent` : `HTTP ${status}${detail}`,
  );
}

/** Copies bytes out of shared memory, which `fetch` rejects. Large files are kept in shared memory. */
function unshared(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return bytes.buffer instanceof ArrayBuffer ? (bytes as Uint8Array<ArrayBuffer>) : new Uint8Array(bytes);
}

/** Creates the error for a successful response that does not have the form which this version expects. */
export function unexpectedResponse(message: string): LoadswarmError {
  const hint = "Check that the URL points to an agent of the same version as this command.";
  return new LoadswarmError("UNREACHABLE", message, hint);
}

/** Fetches the summary of a run. Throws the same errors as `call`. */
export async function fetchSummary(
  caller: Caller,
  run: string,
  tablesAtSeconds?: number,
  seriesAfter?: string,
): Promise<Summary> {
  const known = new URLSearchParams({
    ...(tablesAtSeconds !== undefined && { tablesAt: String(tablesAtSeconds) }),
    ...(seriesAfter !== undefined && { seriesAfter }),
  });
  const query = known.size === 0 ? "" : `?${known}`;
  const json = await caller.call({ method: "GET", path: runPath(run) + query, isGathered: true });
  if (json["schema"] === "loadswarm.summary/1") return upgraded(json as unknown as StoredSummary);
  throw unexpectedResponse(`run ${run}: the agent's response is not a loadswarm.summary/1 document`);
}

/** Fetches the headers and bodies of a run's examples. Throws the same errors as `call`. */
export async function fetchExchanges(caller: Caller, run: string): Promise<Exchanges> {
  const { exchanges } = await caller.call({ method: "GET", path: `${runPath(run)}/exchanges`, isGathered: true });
  if (isMap(exchanges)) return exchanges as Exchanges;
  throw unexpectedResponse(`run ${run}: the agent's response has no exchanges`);
}

export type StopResponse = Stopped;

/** Stops a run, or all runs if `run` is undefined. Throws the same errors as `call`. */
export async function sendStop(caller: Caller, run?: string, isGraceful = false): Promise<StopResponse> {
  const path = run === undefined ? "/api/v1/stop" : `${runPath(run)}/stop`;
  const body = isGraceful && { body: '{"graceful":true}' };
  const json = await caller.call({ method: "POST", path, isGathered: true, ...body });
  if (Array.isArray(json["stopped"]) && Array.isArray(json["unreached"])) return json as unknown as StopResponse;
  throw unexpectedResponse("the agent's response does not list the stopped runs");
}

export const runPath = (run: string): string => `/api/v1/runs/${encodeURIComponent(run)}`;

/** Fetches the swarm's members as one agent sees them. Throws the same errors as `call`. */
export async function fetchMembers(caller: Caller): Promise<MembersResponse> {
  const json = await caller.call({ method: "GET", path: "/api/v1/members" });
  if (Array.isArray(json["members"])) return json as unknown as MembersResponse;
  throw unexpectedResponse("the agent's response is not a list of members");
}

/** Has an agent ask all members for their checks. Throws the same errors as `call`. */
export async function fetchChecks(caller: Caller): Promise<Checked> {
  const json = await caller.call({ method: "GET", path: "/api/v1/checks" });
  if (Array.isArray(json["problems"])) return json as unknown as Checked;
  throw unexpectedResponse("the agent's response is not a list of checks");
}

/**
 * Fetches the runs that an agent knows, newest first. With `withStored`, the list includes runs that exist only in the
 * history on disk. Throws the same errors as `call`.
 */
export async function fetchRuns(caller: Caller, withStored = false, limit?: number): Promise<RunView[]> {
  const { runs } = await caller.call({
    method: "GET",
    path: `/api/v1/runs${limit === undefined ? "" : `?limit=${limit}`}`,
  });
  if (!Array.isArray(runs)) throw unexpectedResponse("the agent's response is not a list of runs");
  return (runs as RunView[]).filter(({ archived }) => withStored || !archived);
}

const NO_AGENT_HINT =
  "Is an agent running there? Start one with `loadswarm agent`, or choose another one with --to URL.";

function unreachable({ name, hint = NO_AGENT_HINT }: Pick<Endpoint, "name" | "hint">, reason: string): LoadswarmError {
  return new LoadswarmError("UNREACHABLE", `cannot reach an agent at ${name} (${reason})`, hint);
}

const UNTRUSTED = "its certificate is not trusted; name the file of its CA in NODE_EXTRA_CA_CERTS";
const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset",
  ENOTFOUND: "unknown host name",
  EAI_AGAIN: "temporary DNS failure",
  EHOSTUNREACH: "no route to host",
  UND_ERR_SOCKET: "connection closed",
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  ERR_SSL_WRONG_VERSION_NUMBER: "the server does not use TLS; use http://",
};

function reasonOf(error: unknown, timeoutMs: number): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof LateError) return error.message;
  if (error.name === "TimeoutError") return `no response within ${Math.round(timeoutMs / 1000)} s`;
  const cause = error.cause instanceof Error ? error.cause : error;
  const code = "code" in cause ? String(cause.code) : "";
  return REASONS[code] ?? (cause.message || code);
}

function diagnosticsOf(value: unknown): PlanDiagnostic[] {
  if (!Array.isArray(value)) return [];
  return value.slice(0, 100).map((each) => ({
    path: printable(String(each?.path ?? "")),
    line: Number(each?.line ?? 0),
    column: Number(each?.column ?? 0),
    message: printable(String(each?.message ?? "")),
    ...(typeof each?.topic === "string" && { topic: each.topic }),
  }));
}

/** Turns a refusal into null, for a request whose response the caller can do without. */
export function unlessRefused(error: unknown): null {
  if (error instanceof RefusedError) return null;
  throw error;
}
