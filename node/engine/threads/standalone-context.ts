// Builds the context for code that sends outside a run's schedule, such as setup. It needs no lease from the swarm.

import type { TargetGuard } from "../../net/guard.ts";
import type { Plan } from "../../plan/types.ts";
import { Protocols } from "../../protocols/protocols.ts";
import { Arena, type ArenaMemory } from "../recording/arena.ts";
import { Credentials } from "../recording/credentials.ts";
import { shapeOf } from "../recording/shape.ts";
import type { RunResources } from "../resources.ts";
import type { SessionContext } from "../session/context.ts";
import { Evidence } from "../session/evidence.ts";
import { Gate } from "../session/gate.ts";
import type { Observer } from "../session/observer.ts";
import { Targets } from "../session/targets.ts";
import { Tracer } from "../session/tracer.ts";

export interface StandaloneOptions {
  readonly run: string;
  readonly guard: TargetGuard;
  readonly memory: ArenaMemory;
  readonly resources: RunResources;
  readonly scenario?: number;
  readonly observer?: Observer | undefined;
  /** The counters to record into. By default, a plain `Arena` is created over `memory`. */
  readonly arena?: Arena | undefined;
}

/** The caller closes the context's `protocols` when it has finished. */
export function standaloneContext(plan: Plan, options: StandaloneOptions): SessionContext {
  const { run, guard, memory, resources, scenario = 0, observer = null } = options;
  const arena = options.arena ?? new Arena(shapeOf(plan), memory);
  arena.series.credentials = Credentials.of(resources, plan);
  Evidence.of(arena.series).keepsSamples = plan.samples !== false;
  const gate = new Gate(
    () => true,
    () => {},
  );
  const targets = new Targets(plan.targets);
  const protocols = new Protocols(guard);
  const tracer = Tracer.of(plan, arena.series);
  return { run, scenario, targets, arena, protocols, gate, observer, tracer, resources, intervalOf: () => 0 };
}
