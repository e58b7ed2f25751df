// Makes the engine that runs locustfiles.

import type { Summary } from "../../../core/summary-type.ts";
import { LocustEngine } from "../../../load/locust/locust-engine.ts";
import type { EngineFactory } from "../../../load/threads/process-engine.ts";

export const createEngine: EngineFactory = (options) => {
  const { python, gather } = options;
  if (python === undefined) throw new Error("it has no Python");
  if (gather === undefined) return new LocustEngine({ ...options, python });
  const statisticsOf = async (run: string): Promise<{ entries: readonly unknown[]; agents: number }> => {
    const { locust, agents } = (await gather(run)) as Summary;
    return { entries: locust?.entries ?? [], agents: agents.reported };
  };
  return new LocustEngine({ ...options, python, statisticsOf });
};
