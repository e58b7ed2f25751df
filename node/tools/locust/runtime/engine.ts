// Creates the engine for locustfiles. Each run gets its own Python processes.

import { ChildEngine } from "../../../engine/child/child-engine.ts";
import type { EngineFactory } from "../../../engine/threads/process-engine.ts";
import { LocustRun } from "./locust-run.ts";

export const createEngine: EngineFactory = (options) => {
  const python = options.programs?.["python"];
  if (python === undefined) throw new Error("it has no Python");
  return new ChildEngine(options, (run, plan, inputs) => new LocustRun(run, plan, inputs, { ...options, python }));
};
