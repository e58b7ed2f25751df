// Creates the engine for locustfiles. Each run gets its own Python processes.

import type { Summary } from "../../../core/summary-type.ts";
import { ChildEngine } from "../../../engine/child/child-engine.ts";
import type { EngineFactory } from "../../../engine/threads/process-engine.ts";
import { LocustRun } from "./locust-run.ts";

export const createEngine: EngineFactory = (options) => {
  const { gather } = options;
  const python = options.programs?.["python"];
  if (python === undefined) throw new Error("it has no Python");
  const statisticsOf = async (run: string): Promise<{ entries: readonly unknown[]; agents: number }> => {
    const { locust, agents } = (await gather!(run)) as Summary;
    return { entries: locust?.entries ?? [], agents: agents.reported };
  };
  const own = { ...options, python, ...(gather && { statisticsOf }) };
  return new ChildEngine(options, (run, plan, inputs) => new LocustRun(run, plan, inputs, own));
};
