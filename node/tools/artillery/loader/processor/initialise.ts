// Runs the top-level code of a processor, or of a test that is a module, in a sandbox.

import { basename } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import type { LogLine } from "../../../../engine/resources.ts";
import type { Job } from "../../../../engine/sandbox/job.ts";
import type { CompiledProcessor } from "../../runtime/bundle.ts";
import type { Compiled } from "./compile.ts";
import { type InitInput, type InitOutput, LISTING } from "./init-job.ts";
import type { RunFiles } from "./run-files.ts";

export const INIT_JOB = new URL("./init-job.ts", import.meta.url);
/** The time limit for loading the processor. A load thread that takes longer to load it is replaced. */
const INIT_TIMEOUT_MS = 60_000;

export function processorOf({ code, map, packages }: Compiled): CompiledProcessor {
  return { code, map, cwd: process.cwd(), packages };
}

/** What the code reads is added to `files`. @throws LoadswarmError */
export async function initialise(
  job: Job<InitInput, InitOutput, LogLine>,
  entry: string | null,
  compiled: Compiled,
  input: Omit<InitInput, "processor" | "code">,
  files: RunFiles,
  log: (line: LogLine) => void,
): Promise<InitOutput> {
  const open = (path: string): Uint8Array => {
    if (path.endsWith(LISTING)) return Buffer.from(JSON.stringify(files.addAll("*", path.slice(0, -LISTING.length))));
    const bytes = files.add(path);
    if (bytes === null) throw new Error("there is no such file");
    return bytes;
  };
  const code = [...compiled.sources.values()].join("\n");
  const init = await job
    .run({ ...input, code, processor: processorOf(compiled) }, { timeoutMs: INIT_TIMEOUT_MS, onEvent: log, open })
    .catch((error: Error) => {
      const [message, ...stack] = error.message.split("\n").map((line) => line.trim());
      const name = entry === null ? "the test" : basename(entry);
      throw (
        files.refusal ??
        new LoadswarmError("SCRIPT_FAILED", `${name} failed while it was loaded: ${message}`, stack.join("\n"))
      );
    });
  if (files.refusal !== null) throw files.refusal;
  return init;
}
