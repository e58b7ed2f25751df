// Evaluates the files of a test that are written in JavaScript or TypeScript, and export what a YAML file would hold.

import { dirname, resolve } from "node:path";
import { LoadswarmError, usageError } from "../../../../common/errors.ts";
import type { LogLine } from "../../../../engine/resources.ts";
import { Job } from "../../../../engine/sandbox/job.ts";
import { statsOf } from "../../../../loader/files/bounded-file.ts";
import { systemVariables } from "../../../../loader/options/environment.ts";
import type { Context } from "../../../../loader/source.ts";
import type { TestModule } from "../../flags.ts";
import type { Environment } from "../templates.ts";
import { compileProcessor } from "./compile.ts";
import type { InitInput, InitOutput } from "./init-job.ts";
import { initialise, INIT_JOB } from "./initialise.ts";
import { RunFiles } from "./run-files.ts";

/** Returns each module by its name in `files`. @throws LoadswarmError */
export async function evaluateModules(
  files: readonly string[],
  env: Environment,
  context: Pick<Context, "origin" | "log">,
): Promise<Map<string, TestModule>> {
  const modules = new Map<string, TestModule>();
  for (const file of files) modules.set(file, await evaluate(file, env, context));
  return modules;
}

async function evaluate(
  file: string,
  env: Environment,
  { origin, log }: Pick<Context, "origin" | "log">,
): Promise<TestModule> {
  if (origin === "agent") {
    const why = "each agent may compute another test from it, and so multiply the load";
    throw usageError(`an agent cannot publish ${file}, because ${why}`, "Use `loadswarm publish`, or a YAML file.");
  }
  if (statsOf(file)?.isFile() !== true)
    throw new LoadswarmError("PLAN_UNREADABLE", `cannot read ${file}: there is no such file`, "");
  const [entry, folder] = [resolve(file), dirname(resolve(file))];
  const files = new RunFiles(folder, origin !== "user", undefined);
  const job = new Job<InitInput, InitOutput, LogLine>(INIT_JOB);
  try {
    const compiled = await compileProcessor(entry, folder, origin === "upload");
    const input = { system: systemVariables(env), usesFakeData: false, isTest: true };
    const { test, read } = await initialise(job, entry, compiled, input, files, log);
    return { text: test!, variables: read, paths: [...compiled.paths, ...files.contents.keys()] };
  } finally {
    job.cancel();
  }
}
