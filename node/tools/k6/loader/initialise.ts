// Compiles a script and runs its init code, repeating both until the bundle has every module that the code requires,
// and Node for the packages that cannot be loaded without it.

import { LoadswarmError } from "../../../common/errors.ts";
import type { LogLine } from "../../../engine/resources.ts";
import { Job } from "../../../engine/sandbox/job.ts";
import type { CompiledScript, compileScript } from "./compile/compile.ts";
import type { InitInput, InitOutput } from "./init-job.ts";

/** Limits the modules required by a computed name. The init code is rerun for each one, which takes about a second. */
const MAX_COMPUTED_MODULES = 100;

export type InitJob = Job<InitInput, InitOutput, LogLine>;

export interface Steps<Result> {
  compile(compiler: typeof compileScript): Promise<CompiledScript>;
  /** Runs the init code in the job, and reports what it logs to `log`. */
  run(job: InitJob, compiled: CompiledScript, log: (line: LogLine) => void): Promise<Result>;
  log(line: LogLine): void;
  /** Returns the error for init code that has thrown. */
  failure(text: string): Error;
}

export async function initialise<Result extends { readonly init: InitOutput }>(steps: Steps<Result>): Promise<Result> {
  const required: string[] = [];
  const lackingNode: string[] = [];
  let shownLines = 0;
  while (required.length <= MAX_COMPUTED_MODULES) {
    // Create the job first, so that the sandbox starts up while the script is compiled.
    const job: InitJob = new Job(new URL("./init-job.ts", import.meta.url));
    try {
      const { compileScript: compile } = await import("./compile/compile.ts");
      const compiled = await steps.compile((file, options) => compile(file, { ...options, required, lackingNode }));
      let lines = 0;
      const result = await steps.run(job, compiled, (line) => {
        // Skip the lines that an earlier run of the init code has already logged.
        if (++lines <= shownLines) return;
        shownLines = lines;
        steps.log(line);
      });
      const { missing, lack } = result.init;
      if (missing.length > 0) required.push(...missing);
      else if (lack === undefined) return result;
      else if (lackingNode.includes(lack.file)) throw steps.failure(lack.error);
      else lackingNode.push(lack.file);
    } finally {
      job.cancel();
    }
  }
  throw new LoadswarmError(
    "PLAN_INVALID",
    `the script requires more than ${MAX_COMPUTED_MODULES} modules by computed names`,
    "Write their names out, or read data with open().",
  );
}
