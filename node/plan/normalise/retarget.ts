// Writes a base path, or a target that replaces the plan's own, into the steps of a document. The result has plain
// origins as its targets, so every agent sends the same requests without knowing of either.

import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { readSelector } from "../syntax/thresholds.ts";
import { type Target, isHttpTarget, readTarget } from "../syntax/url.ts";
import type { Plan, RequestStep } from "../types.ts";
import { methodOf } from "./request.ts";
import type { StepNames } from "./step-names.ts";

type Values = Record<string, unknown>;

/** A valid document, with the plan and the step names that it gives as it is written. */
interface Written {
  readonly values: Values;
  readonly plan: Plan;
  readonly names: StepNames;
}

/** The steps were written for `from` and are sent to `to`. Both are the same unless the target is replaced. */
interface Move {
  readonly from: Target;
  readonly to: Target;
  readonly isReplaced: boolean;
}

export interface Retargeted {
  readonly values: Values;
  readonly basePath: string;
  readonly warnings: readonly Problem[];
}

/** Returns the rewritten document, or null if it can stay as it is. `replacement` replaces the only target. */
export function retarget({ values, plan, names }: Written, replacement: Target | null): Retargeted | null {
  const targets = [values["target"]].flat().map((target) => valid(readTarget(target)));
  const from = targets.find(({ origin }) => isHttpTarget(origin)) ?? targets[0]!;
  const thresholds = values["thresholds"] as Record<string, unknown[]> | undefined;
  // Older agents do not mask names, so they accept a threshold on a masked name only if the step spells it out.
  const namesMasked = Object.keys(thresholds ?? {}).some((text) =>
    names.isMasked(valid(readSelector(text)).tags["name"] ?? ""),
  );
  if (replacement === null && from.basePath === "" && !namesMasked) return null;
  const move = { from, to: replacement ?? from, isReplaced: replacement !== null };
  const origins = targets.map(({ origin }) => replacement?.origin ?? origin);
  const warnings: Problem[] = [];
  const renamed = new Map<string, string>();
  const scenarios = plan.scenarios.map(({ name, flow: steps }) => {
    const scenario = (values["scenarios"] as Record<string, { flow: Values[] }>)[name]!;
    const flow = scenario.flow.map((written, i) => {
      const step = steps[i]!;
      if (step.kind === "think") return written;
      warnings.push(...withoutBasePath(written, move.to.basePath, ["scenarios", name, "flow", i]));
      const moved = movedStep(written, step, move);
      renamed.set(step.name, (moved["name"] as string | undefined) ?? step.name);
      return names.isMasked(step.name) ? { name: step.name, ...moved } : moved;
    });
    return [name, { ...scenario, flow }] as const;
  });
  const rename = (name: string): string => renamed.get(names.resolve(name)) ?? name;
  return {
    values: {
      ...values,
      target: Array.isArray(values["target"]) ? origins : origins[0],
      scenarios: Object.fromEntries(scenarios),
      ...(thresholds === undefined ? {} : { thresholds: renamedThresholds(thresholds, rename) }),
    },
    basePath: move.to.basePath,
    warnings,
  };
}

/** Matches the origin at the start of an absolute URL. */
const ORIGIN = /^[A-Za-z]+:\/\/[^/?{]+(?=[/?]|$)/;

/** Returns the step as it is sent. It keeps its default name, except that the name never shows a replaced origin. */
function movedStep(written: Values, step: RequestStep, { from, to, isReplaced }: Move): Values {
  const nameWithout = (origin: string): unknown => written["name"] ?? step.name.replace(origin, () => to.origin);
  if ("message" in step) {
    if (!isReplaced) return written;
    return { ...written, ...("to" in written ? { to: to.origin } : {}), name: nameWithout(from.origin) };
  }
  const key = methodOf(written) ?? "grpc";
  const url = written[key] as string;
  if (url.startsWith("/")) {
    return to.basePath === "" ? written : { ...written, [key]: to.basePath + url, name: step.name };
  }
  const origin = ORIGIN.exec(url)?.[0];
  if (!isReplaced || origin === undefined) return written;
  const path = url.slice(origin.length);
  const isBelowBase =
    key !== "grpc" && path.startsWith(from.basePath) && /^(?:[/?]|$)/.test(path.slice(from.basePath.length));
  const moved = to.origin + (isBelowBase ? to.basePath + path.slice(from.basePath.length) : path);
  return { ...written, [key]: moved, name: nameWithout(origin) };
}

/** Returns a warning if a step looks relative but does not get the base path. */
function withoutBasePath(written: Values, basePath: string, path: Path): Problem[] {
  const key = methodOf(written) ?? "grpc";
  const url = written[key];
  if (basePath === "" || typeof url !== "string") return [];
  const skipped = `does not get the target's base path ${basePath}, because`;
  if (key === "grpc" && !ORIGIN.test(url))
    return [{ path: [...path, key], message: `${skipped} the path of a gRPC call is its method` }];
  if (!url.startsWith("{{")) return [];
  return [{ path: [...path, key], message: `${skipped} it begins with a variable; begin it with / to get it` }];
}

function renamedThresholds(thresholds: Record<string, unknown[]>, rename: (name: string) => string): Values {
  const renamed: Record<string, unknown[]> = {};
  for (const [text, list] of Object.entries(thresholds)) {
    const { metric, tags } = valid(readSelector(text));
    const parts = Object.entries(tags).map(([tag, value]) => `${tag}:${tag === "name" ? rename(value) : value}`);
    const isSame = tags["name"] === undefined || rename(tags["name"]) === tags["name"];
    const key = isSame ? text : `${metric}{${parts.join(",")}}`;
    renamed[key] = [...(renamed[key] ?? []), ...list];
  }
  return renamed;
}
