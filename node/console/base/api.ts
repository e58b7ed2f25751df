// Calls the API of the agent that served the page. The browser adds the token that the user entered at login.

import type { Diagnostic } from "../../common/diagnostic.ts";
import { printableLines } from "../../common/printable.ts";

/** Use an absolute URL: a relative URL would inherit credentials from the address bar, which `fetch` refuses. */
const BASE = new URL("api/v1/", location.origin + location.pathname).href;

/** GET requests need a timeout, because a frozen agent keeps its connections open. */
const READ_TIMEOUT_MS = 15_000;

export class ApiError extends Error {
  /** The status is 0 if no response arrived. */
  readonly status: number;
  readonly problems: readonly Diagnostic[];

  constructor(status: number, problems: readonly Diagnostic[]) {
    super(problems[0]!.message);
    this.status = status;
    this.problems = problems;
  }
}

export const urlOf = (path: string): string => BASE + path;
export const runPath = (run: string): string => `runs/${encodeURIComponent(run)}`;

/** Resolves to the body of the response. Rejects with an `ApiError`. */
export async function fetchText(path: string, init: RequestInit = {}): Promise<string> {
  const signal = init.method === undefined ? AbortSignal.timeout(READ_TIMEOUT_MS) : null;
  let [status, text] = [0, ""];
  try {
    const response = await fetch(urlOf(path), { cache: "no-store", signal, ...init });
    text = await response.text();
    status = response.status;
  } catch {
    throw new ApiError(0, [{ message: "the agent does not respond" }]);
  }
  if (status < 300) return text;
  throw new ApiError(status, problemsIn(text) ?? [{ message: `the response has the status ${status}` }]);
}

export async function send<T>(method: string, path: string, body?: BodyInit, signal?: AbortSignal): Promise<T> {
  return parsed(await fetchText(path, { method, body: body ?? null, signal: signal ?? null }));
}

/** Parses JSON and escapes control characters in its strings, as bidirectional controls could reorder the text. */
export function parsed<T>(text: string): T {
  return JSON.parse(text, (_key, value) => (typeof value === "string" ? printableLines(value) : value));
}

export function problemsOf(error: unknown): readonly Diagnostic[] {
  return error instanceof ApiError ? error.problems : [{ message: String(error) }];
}

/** Reads the errors in a response body. Returns null if the body is not from the agent, such as a proxy's error page. */
function problemsIn(text: string): readonly Diagnostic[] | null {
  try {
    const { error, hint, faults } = parsed<{ error?: string; hint?: string; faults?: Diagnostic[] }>(text);
    if (faults?.length) return faults;
    return error === undefined ? null : [{ message: error, ...(hint ? { hint } : {}) }];
  } catch {
    return null;
  }
}
