// Reads plans as they are posted, without holding up the main thread: others take an agent that stands still for lost.

import { Worker } from "node:worker_threads";
import { LoadswarmError } from "../common/errors.ts";
import { type ParsedPlan, parseCanonical, parsePlan } from "../plan/parse.ts";
import type { FromPlanThread } from "./plan-thread.ts";

/** Longer YAML is read in a thread. So much takes less than the 100 ms in which a thread has started. */
const SHORT_CHARS = 16_384;

/** Ends with the thread that was asked for last. One at a time: each takes a core, and hundreds of megabytes. */
let last: Promise<unknown> = Promise.resolve();

/** What `parsePlan` says of the text. Throws INTERNAL if the thread dies, as it does where memory is short. */
export async function readPlan(text: string): Promise<ParsedPlan> {
  const canonical = parseCanonical(text);
  if (canonical?.ok === true) return canonical;
  // What has a star may have aliases, and so be a large plan in a short text.
  if (text.length <= SHORT_CHARS && !text.includes("*")) return parsePlan(text);
  const turn = last.then(() => readInThread(text));
  last = turn.catch(() => undefined);
  const read = await turn;
  return read.ok ? parsePlan(read.document) : read;
}

function readInThread(text: string): Promise<FromPlanThread> {
  const { promise, resolve, reject } = Promise.withResolvers<FromPlanThread>();
  const thread = new Worker(new URL("./plan-thread.ts", import.meta.url), { workerData: text, name: "plan" });
  let read: FromPlanThread | null = null;
  let fault: unknown = null;
  thread.on("message", (message: FromPlanThread) => void (read = message));
  thread.on("error", (error) => void (fault = error));
  thread.on("exit", (code) => {
    if (read !== null) return resolve(read);
    const message = `the thread that read the plan died: ${fault === null ? `exit code ${code}` : String(fault)}`;
    reject(
      new LoadswarmError(
        "INTERNAL",
        message,
        "use `loadswarm publish`, which reads the plan where it is called",
        fault ?? undefined,
      ),
    );
  });
  return promise;
}
