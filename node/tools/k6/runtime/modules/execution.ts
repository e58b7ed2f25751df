// The module `k6/execution`. Ids and iteration numbers count across all agents. An `instance` is one load thread.

import { withoutColours } from "../../../../common/printable.ts";
import { executorDurationMs } from "../../../../plan/schedule/duration.ts";
import { plannedVus } from "../../../../plan/schedule/vu-ids.ts";
import type { Plan, Scenario } from "../../../../plan/types.ts";
import { asK6Writes, derivedOptions } from "../../plan/options.ts";
import { idsOf } from "../vu/ids.ts";
import { METADATA } from "../vu/metadata.ts";
import { TAG_VALUES } from "../vu/metric-context.ts";
import type { Scope } from "../vu/scope.ts";
import type { Script } from "../vu/script.ts";
import { tagValueOf } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";
import { deepFrozen } from "./data-rows.ts";

/** Returns a factory for per-VU objects that have one enumerable getter per reader. The objects share the getters. */
function viewOf(readers: Readonly<Record<string, (vu: Vu) => unknown>>): (vu: Vu) => object {
  const owners = new WeakMap<object, Vu>();
  const descriptors: PropertyDescriptorMap = {};
  for (const [name, read] of Object.entries(readers)) {
    descriptors[name] = {
      enumerable: true,
      get(this: object): unknown {
        return read(owners.get(this)!);
      },
    };
  }
  return (vu) => {
    const view = Object.defineProperties({}, descriptors);
    owners.set(view, vu);
    return view;
  };
}

function scopeOf(vu: Vu, subject: string): Scope {
  if (vu.scope === null) throw new Error(`getting ${subject} in the init context is not supported`);
  return vu.scope;
}

function scenarioOf(vu: Vu): Scenario {
  const scenario = vu.scope?.scenario ?? null;
  if (scenario === null) throw new Error("getting scenario information outside of the VU context is not supported");
  return scenario;
}

function startTimeOf(vu: Vu): number {
  const { name } = scenarioOf(vu);
  const { startTimeMs } = vu.scope!.timedPlan().scenarios.find((one) => one.name === name)!;
  return Math.floor(startTimeMs + vu.scope!.startAtMs);
}

const iterationInTestOf = (vu: Vu): number => {
  scenarioOf(vu);
  vu.scope!.noteNumberRead(vu.iterationInTest);
  return vu.iterationInTest;
};

/** Returns the scenario's progress. With a fixed iteration count, it is estimated from the current iteration number. */
function progressOf(vu: Vu): number {
  const { executor } = scenarioOf(vu);
  if (executor.kind === "shared-iterations") return vu.iterationInTest / executor.iterations;
  if (executor.kind === "per-vu-iterations") return vu.iterationInTest / (executor.iterations * executor.vus);
  return Math.min(1, Math.max(0, (vu.scope!.swarmNowMs() - startTimeOf(vu)) / executorDurationMs(executor)));
}

const scenarioView = viewOf({
  name: (vu) => scenarioOf(vu).name,
  executor: (vu) => scenarioOf(vu).executor.kind,
  startTime: startTimeOf,
  progress: progressOf,
  iterationInInstance: iterationInTestOf,
  iterationInTest: iterationInTestOf,
});

const countsOf = (vu: Vu): Script["counts"] => scopeOf(vu, "instance information").script.counts;

/** Returns the highest id of the pre-allocated VUs. VUs that an arrival-rate executor adds later do not count. */
function preparedVusOf(plan: Plan): number {
  const written = plan.script!.options["scenarios"] as Record<string, { preAllocatedVUs?: number }> | undefined;
  return idsOf(plan).highestOf(({ name, executor }) => written?.[name]?.preAllocatedVUs ?? plannedVus(executor));
}

const instanceView = viewOf({
  currentTestRunDuration: (vu) => scopeOf(vu, "instance information").swarmNowMs() - vu.scope!.startAtMs,
  iterationsCompleted: (vu) => countsOf(vu).iterationsCompleted,
  iterationsInterrupted: (vu) => countsOf(vu).iterationsInterrupted,
  vusActive: (vu) => countsOf(vu).vusActive,
  // Count all planned VUs, as k6 initialises them before setup and scripts use this number to divide their data.
  vusInitialized: (vu) => Math.max(countsOf(vu).vusInitialized, vu.id, preparedVusOf(vu.scope!.plan)),
});

const active = (vu: Vu): Vu => {
  scopeOf(vu, "VU information");
  return vu;
};

const vuView = viewOf({
  idInInstance: (vu) => active(vu).id,
  idInTest: (vu) => active(vu).id,
  iterationInInstance: (vu) => Math.max(0, active(vu).iteration),
  iterationInScenario: (vu) => Math.max(0, active(vu).iterationInScenario),
  tags: (vu) => metricsOf(vu).tags,
  metrics: metricsOf,
});

const testView = viewOf({
  abort: (vu) => (message?: unknown) => {
    throw vu.halt({ kind: "aborted", text: withoutColours(withMessage("test aborted", message)) });
  },
  fail: (vu) => (message?: unknown) => {
    const text = withMessage("test marked as failed", message);
    if (vu.scope === null) throw new Error("execution.test.fail() called outside of VU context");
    vu.scope.failures.unsent("test_fail", text, vu.session?.actor);
    vu.log("error", text);
  },
  options: (vu) => optionsOf(scopeOf(vu, "test options").script),
});

export function executionModule(vu: Vu): object {
  return { instance: instanceView(vu), scenario: scenarioView(vu), test: testView(vu), vu: vuView(vu) };
}

function withMessage(text: string, message: unknown): string {
  return message === undefined ? text : `${text}: ${String(message)}`;
}

const frozenOptions = new WeakMap<Script, object>();

/** Returns `exec.test.options`. As in k6, shortcuts such as `vus` are omitted because `scenarios` includes them. */
function optionsOf(script: Script): object {
  return frozenOptions.getOrInsertComputed(script, () => {
    const options = asK6Writes(derivedOptions(script.source.options));
    for (const shortcut of ["vus", "iterations", "duration", "stages"]) delete options[shortcut];
    return deepFrozen(structuredClone({ ...options, consoleOutput: null, localIPs: null }));
  });
}

const metrics = new WeakMap<Vu, { readonly tags: object; readonly metadata: object }>();

/** Returns `exec.vu.metrics`. Its metadata only appears in outputs that write individual samples. */
function metricsOf(vu: Vu): { readonly tags: object; readonly metadata: object } {
  // `METADATA` is cleared when another scenario takes the VU, so the tags and metadata are then created afresh.
  if (!METADATA.has(active(vu))) {
    const metadata = new Proxy<Record<string, string>>(
      {},
      { set: (values, name, value) => Reflect.set(values, name, tagValueOf(String(name), value)) },
    );
    METADATA.set(vu, metadata);
    metrics.set(vu, { tags: tagsOf(vu), metadata });
  }
  return metrics.get(vu)!;
}

/** Builds `exec.vu.tags`. It stores the values as the script set them, because a `TagSet` may mask or replace them. */
function tagsOf(vu: Vu): object {
  const values: Record<string, string> = Object.fromEntries(
    vu.scope!.tags.tags.map(({ name, value }) => [name, value]),
  );
  Object.defineProperty(values, "group", { enumerable: true, configurable: true, get: () => vu.group });
  TAG_VALUES.set(vu, values);
  const set = (name: string, value: string): true => {
    if (name === "group") vu.enterGroup(value);
    else vu.tags = vu.tags!.with(name, value);
    return true;
  };
  return new Proxy(values, {
    set(_, key, value): boolean {
      const name = String(key);
      const text = tagValueOf(name, value);
      if (name !== "group") values[name] = text;
      return set(name, text);
    },
    deleteProperty(_, key): boolean {
      if (key !== "group") delete values[String(key)];
      return set(String(key), "");
    },
  });
}
