// The thread in which the function of a job runs (job.ts).

import { once } from "node:events";
import { flushCompileCache } from "node:module";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { resolveOwnModulesDirectly } from "../../common/own-modules.ts";
import { maskConnectionStrings } from "../../plan/syntax/secrets.ts";
import { dropRights } from "../threads/rights.ts";
import type { JobHost } from "./job.ts";
import type { FromJob } from "./messages.ts";

type JobFunction = (input: unknown, host: JobHost<unknown>) => unknown;

const port = parentPort!;
const { moduleUrl, answers } = workerData as { readonly moduleUrl: string; readonly answers: Int32Array };
const post = (message: FromJob): void => port.postMessage(message);

function open(path: string): Uint8Array {
  const before = Atomics.load(answers, 0);
  post({ kind: "open", path });
  Atomics.wait(answers, 0, before);
  const answer = receiveMessageOnPort(port)!.message as string | SharedArrayBuffer;
  if (typeof answer === "string") throw new Error(answer);
  return new Uint8Array(answer);
}

dropRights();
resolveOwnModulesDirectly();
const { job } = (await import(moduleUrl)) as { readonly job: JobFunction };
flushCompileCache();
const [{ input, guard, files }] = await once(port, "message");
if (guard !== null) (await import("../../net/confinement.ts")).confine(guard);
post({ kind: "began" });
try {
  const value = await job(input, { files, open, emit: (event) => post({ kind: "event", event }) });
  flushCompileCache();
  post({ kind: "returned", value });
} catch (error) {
  post({ kind: "failed", error: maskConnectionStrings(error instanceof Error ? error.message : String(error)) });
}
