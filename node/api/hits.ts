// Turns the body of `POST /tests`, `{hits_per_sec, duration_sec, workers}`, into a constant-rate plan.

import { LoadswarmError } from "../common/errors.ts";

export interface HitsParameters {
  readonly hits_per_sec: number;
  readonly duration_sec: number;
  /** This limits the requests in flight across the whole swarm, but every load thread may have at least one. */
  readonly workers: number;
}

export const HITS_DEFAULTS: HitsParameters = { hits_per_sec: 10, duration_sec: 10, workers: 100 };

/** Builds the plan text for a request body. Throws USAGE if the body is invalid or no target is configured. */
export function hitsPlan(body: string, targetUrl: string | null): { plan: string; parameters: HitsParameters } {
  if (targetUrl === null) {
    const message = "no target is configured for /tests";
    throw new LoadswarmError(
      "USAGE",
      message,
      "start the agent with --target-url http://host:port/path, or set LOADSWARM_TARGET_URL",
    );
  }
  const parameters = { ...HITS_DEFAULTS, ...readBody(body) };
  const url = new URL(targetUrl);
  const plan = {
    name: "hits",
    // `url.origin` would silently drop credentials. Keeping them lets plan validation reject the URL.
    target: new URL("/", url).href,
    scenarios: {
      hits: {
        executor: "constant-arrival-rate",
        rate: parameters.hits_per_sec,
        duration: `${parameters.duration_sec}s`,
        maxVUs: parameters.workers,
        // The timestamp makes every plan unique, so that two identical requests start two separate runs.
        flow: [{ post: url.pathname + url.search, name: "hit", headers: { "x-test": new Date().toISOString() } }],
      },
    },
  };
  return { plan: JSON.stringify(plan), parameters };
}

function readBody(body: string): Partial<HitsParameters> {
  const hint = 'send JSON like {"hits_per_sec": 100, "duration_sec": 30, "workers": 50}';
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch (cause) {
    throw new LoadswarmError("USAGE", "the body is not JSON", hint, cause);
  }
  const fields = Object.entries(value !== null && typeof value === "object" ? value : { "": value });
  for (const [name, number] of fields) {
    if (!Object.hasOwn(HITS_DEFAULTS, name)) throw new LoadswarmError("USAGE", `unknown parameter "${name}"`, hint);
    if (typeof number !== "number" || !(number > 0)) {
      throw new LoadswarmError("USAGE", `${name} must be a number above 0`, hint);
    }
  }
  return Object.fromEntries(fields);
}
