// Holds what the VUs of one scenario or phase share within a thread, such as the session context and initial tags.

import type { Actor } from "../../../../common/actor.ts";
import type { SessionContext } from "../../../../engine/session/context.ts";
import { NO_EVALUATION } from "../../../../engine/session/evaluation.ts";
import { StepFailures } from "../../../../engine/session/failures.ts";
import { reservedTags } from "../../../../engine/session/keys.ts";
import type { OperationBase } from "../../../../engine/session/operation.ts";
import { AnyTarget } from "../../../../engine/session/targets.ts";
import { endpointIn } from "../../../../metrics/series/endpoints.ts";
import { REFUSED_HOSTS } from "../../../../metrics/series/series.ts";
import { NUMBERS_READ } from "../../../../metrics/series/series.ts";
import { describeRefusal, type Refusal } from "../../../../net/guard.ts";
import { subMetricsOf } from "../../../../plan/sub-metrics.ts";
import type { Plan, Protocol, Scenario } from "../../../../plan/types.ts";
import type { Driver } from "../../../../protocols/contract/driver.ts";
import { maskedSelectionsOf } from "../../plan/masked-selections.ts";
import type { Script } from "./script.ts";
import { type TagSet, TagTable } from "./tags.ts";

export class Scope {
  readonly script: Script;
  readonly plan: Plan;
  readonly context: SessionContext;
  /** The scenario is null in `setup`, `teardown` and `handleSummary`. */
  readonly scenario: Scenario | null;
  readonly tags: TagSet;
  /** When the run started, in epoch milliseconds by the clock that all agents share. */
  readonly startAtMs: number;
  /** Records the failures of the script's function itself, such as exceptions, as opposed to those of its requests. */
  readonly failures: StepFailures;
  /** If true, each iteration is also recorded with the tags that its VU has at its end. */
  readonly tagsIterations: boolean;
  /** If true, `sleep` returns at once. `context.observer` is still told the requested duration. */
  skipsThinking = false;
  readonly #untagged: TagSet;
  #numbersSlot: number | null = null;

  /** `name` is that of the exported function that the VUs call. */
  constructor(script: Script, plan: Plan, context: SessionContext, scenario: Scenario | null, name: string) {
    const { series } = context.arena;
    const table = new TagTable(context, subMetricsOf(plan), script.source.bundle.code, maskedSelectionsOf(plan));
    const own = scenario === null ? {} : { ...scenario.tags, scenario: scenario.name };
    this.script = script;
    this.plan = plan;
    this.context = { ...context, targets: new AnyTarget(series) };
    this.scenario = scenario;
    this.tags = table.setOf(reservedTags({ ...script.options.tags, ...own }));
    this.startAtMs = context.timing?.startAtMs ?? Date.now();
    this.failures = new StepFailures(series, scenario?.name ?? "", name, NO_EVALUATION);
    const isSelected = ["iterations", "iteration_duration", "data_sent", "data_received"].some((metric) =>
      table.needsAllTags(metric),
    );
    this.tagsIterations = isSelected && script.source.bundle.modules.includes("k6/execution");
    this.#untagged = table.setOf([]);
    script.misses.recordIn(series);
    script.host = this;
  }

  /** Records a value of `iterationInTest` that the script reads. The highest tells the summary how many were skipped. */
  noteNumberRead(number: number): void {
    const { series } = this.context.arena;
    const scenario = this.scenario!.name;
    this.#numbersSlot ??= series.intern({ metric: NUMBERS_READ, tags: reservedTags({ scenario }) }, "gauge");
    series.set(this.#numbersSlot, number, 0);
  }

  /** Returns the plan with the times at which scenarios with `startAfter` really start. */
  timedPlan(): Plan {
    return this.context.timing?.plan?.() ?? this.plan;
  }

  swarmNowMs(): number {
    return this.context.timing?.clock.nowMs() ?? Date.now();
  }

  /** Returns the base of the `Operation` for requests with these tags. Their failures are listed by endpoint or name. */
  baseOf({ tags, table }: TagSet, protocol: Protocol, driver: Driver, evaluation = NO_EVALUATION): OperationBase {
    const { value: name, isReserved } = tags.find((tag) => tag.name === "name") ?? { value: "", isReserved: true };
    const step = isReserved ? name : endpointIn({ metric: "", tags });
    const failures = new StepFailures(table.recorder, this.scenario?.name ?? "", step, NO_EVALUATION, isReserved);
    return { name, protocol, driver, evaluation, context: this.context, failures };
  }

  /** Counts and logs an exception. Exceptions are grouped by message and by the top stack frame in the user's files. */
  recordException(description: string, actor: Actor | undefined): void {
    const [message, place] = description.split("\n    at ", 2);
    // Truncate the message, so that the location still fits within the length limit of a failure's reason.
    const reason =
      place === undefined ? message! : `${this.context.arena.series.mask(message!).slice(0, 150)} at ${place}`;
    this.failures.unsent("exception", reason, actor, description);
    this.script.source.resources.log({ level: "error", text: description });
  }

  /** Counts and logs a host that the agent's allow-list refused, and returns the error message. */
  recordRefusal(origin: string, refusal: Refusal): string {
    const { host, text: rest } = describeRefusal(origin, refusal, this.plan);
    this.context.arena.series.add(this.#untagged.with("host", host).slotOf(REFUSED_HOSTS, "counter"), 1);
    const text = `The script sends to ${rest}`;
    if (this.scenario !== null) this.script.logOnce("error", text);
    return text;
  }
}
