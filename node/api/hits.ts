// Turns the body of `POST /tests`, `{hits_per_sec, duration_sec, workers}`, into a constant-rate plan.

import { createHash, randomUUID } from "node:crypto";
import { usageError } from "../common/errors.ts";

export interface HitsParameters {
  readonly hits_per_sec: number;
  readonly duration_sec: number;
  /**
   * The number of pods that the client wants to use. It is only echoed in the response, because all agents share every
   * run and `hits_per_sec` is their total.
   */
  readonly workers: number;
  /** If true, the test waits until earlier runs are over. */
  readonly queue?: boolean;
}

export const HITS_DEFAULTS: HitsParameters = { hits_per_sec: 10, duration_sec: 10, workers: 100 };

/** Returns the agent's target URL, which `route` needs. Throws USAGE if there is none. */
export function requireTargetUrl(targetUrl: string | null, route: string): URL {
  if (targetUrl !== null) return new URL(targetUrl);
  throw usageError(
    `no target is configured for ${route}`,
    "start the agent with --target-url http://host:port/path, or set LOADSWARM_TARGET_URL",
  );
}

/** Builds the plan text for a request body. Throws USAGE if the body is invalid or no target is configured. */
export function hitsPlan(
  body: string,
  targetUrl: string | null,
  key: string | null = null,
): { plan: string; parameters: HitsParameters } {
  const url = requireTargetUrl(targetUrl, "/tests");
  const parameters = { ...HITS_DEFAULTS, ...readBody(body) };
  // The `x-test` header makes each plan unique, so identical requests start separate runs even in one millisecond. If
  // there is an idempotency key, the header is the key's hash, so that a repeated request gets the same plan.
  const test =
    key === null ? `${new Date().toISOString()} ${randomUUID()}` : createHash("sha256").update(key).digest("hex");
  const headers = { "x-test": test };
  const plan = {
    name: "hits",
    // Avoid `url.origin`, which silently drops credentials. Plan validation must see the credentials to reject them.
    target: new URL("/", url).href,
    ...(parameters.queue === true && { start: { queue: true } }),
    scenarios: {
      hits: {
        executor: "constant-arrival-rate",
        rate: parameters.hits_per_sec,
        duration: `${parameters.duration_sec}s`,
        flow: [{ post: url.pathname + url.search, name: "hit", headers }],
      },
    },
  };
  return { plan: JSON.stringify(plan), parameters };
}

function readBody(body: string): Partial<HitsParameters> {
  const hint = 'send JSON like {"hits_per_sec": 100, "duration_sec": 30, "workers": 3}';
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch (cause) {
    throw usageError("the body is not JSON", hint, cause);
  }
  const fields = Object.entries(value !== null && typeof value === "object" ? value : { "": value });
  for (const [name, number] of fields) {
    if (name === "queue") {
      if (typeof number !== "boolean") throw usageError("queue must be true or false", hint);
      continue;
    }
    if (!Object.hasOwn(HITS_DEFAULTS, name)) throw usageError(`unknown parameter "${name}"`, hint);
    if (typeof number !== "number" || !(number > 0)) {
      throw usageError(`${name} must be a number above 0`, hint);
    }
    if (name === "workers" && !Number.isInteger(number)) throw usageError("workers must be a whole number", hint);
  }
  return Object.fromEntries(fields);
}
