// Rewrites a document's steps to include the target's base path, or to use the target from --target. The result has
// plain origins as targets, so agents need to know nothing about base paths or replaced targets.

import { PROTOCOLS, readTarget } from "../protocols/protocols.ts";
import { allRequestsOf } from "../requests.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { present } from "../syntax/schema-kit.ts";
import { valueAt } from "../syntax/step-tree.ts";
import { tagListText } from "../syntax/tag-list.ts";
import type { Selector } from "../syntax/thresholds.ts";
import { type Target, isHttpTarget } from "../syntax/url.ts";
import type { Plan, RequestStep } from "../types.ts";
import type { StepNames } from "./step-names.ts";

type Values = Record<string, unknown>;

/** A valid document before retargeting, with its plan, step names and threshold selectors. */
interface Written {
  readonly values: Values;
  readonly plan: Plan;
  readonly names: StepNames;
  readonly selectors: ReadonlyMap<string, Selector>;
}

/** A change of target: the steps were written for `from` and are sent to `to`. The two differ only with --target. */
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
export function retarget({ values, plan, names, selectors }: Written, replacement: Target | null): Retargeted | null {
  const targets = [values["target"]].flat().map((target) => valid(readTarget(target)));
  const from = targets.find(({ origin }) => isHttpTarget(origin)) ?? targets[0]!;
  const thresholds = values["thresholds"] as Record<string, unknown[]> | undefined;
  // Also rewrite the document if a threshold refers to a step whose name has masked credentials. The
  // threshold would otherwise keep those credentials in the plan.
  const namesMasked = selectors.values().some(({ tags }) => names.isMasked(tags["name"] ?? ""));
  if (replacement === null && from.basePath === "" && !namesMasked) return null;
  const move = { from, to: replacement ?? from, isReplaced: replacement !== null };
  const origins = targets.map(({ origin }) => replacement?.origin ?? origin);
  const warnings: Problem[] = [];
  const renamed = { name: new Map<string, string>(), check: new Map<string, string>() };
  // Copy through JSON, so that steps that are YAML aliases of each other become separate objects.
  const copy = JSON.parse(JSON.stringify(values)) as Values;
  for (const { step, path } of allRequestsOf(plan)) {
    const flow = valueAt(copy, path.slice(0, -1)) as Values[];
    const flowIndex = path.at(-1) as number;
    const written = flow[flowIndex]!;
    warnings.push(...withoutBasePath(written, step, move.to.basePath, path));
    const moved = movedStep(written, step, move);
    const name = (moved["name"] as string | undefined) ?? step.name;
    renamed.name.set(step.name, name);
    for (const check of step.checks) renamed.check.set(check.name, name + check.name.slice(step.name.length));
    flow[flowIndex] = names.isMasked(step.name) ? { name: step.name, ...moved } : moved;
  }
  const rename = (tag: string, value: string): string =>
    (tag === "name" ? renamed.name.get(names.resolve(value)) : tag === "check" ? renamed.check.get(value) : null) ??
    value;
  return {
    values: {
      ...copy,
      target: Array.isArray(values["target"]) ? origins : origins[0],
      ...(thresholds === undefined ? {} : { thresholds: renamedThresholds(thresholds, selectors, rename) }),
    },
    basePath: move.to.basePath,
    warnings,
  };
}

/** Matches the origin at the start of an absolute URL. */
const ORIGIN = /^[A-Za-z]+:\/\/[^/?{]+(?=[/?]|$)/;

/** Returns the step with its new URL. The step keeps its default name, except that a replaced origin is updated. */
function movedStep(written: Values, step: RequestStep, { from, to, isReplaced }: Move): Values {
  const nameWithout = (origin: string): unknown => written["name"] ?? step.name.replace(origin, () => to.origin);
  const { keys, destination } = PROTOCOLS[step.protocol];
  if (destination === "to") {
    if (!isReplaced) return written;
    return { ...written, ...("to" in written ? { to: to.origin } : {}), name: nameWithout(from.origin) };
  }
  const key = present(written, keys)[0]!;
  const url = written[key] as string;
  if (url.startsWith("/")) {
    return to.basePath === "" ? written : { ...written, [key]: to.basePath + url, name: step.name };
  }
  const origin = ORIGIN.exec(url)?.[0];
  if (!isReplaced || origin === undefined) return written;
  const path = url.slice(origin.length);
  const isBelowBase =
    destination === "url" && path.startsWith(from.basePath) && /^(?:[/?]|$)/.test(path.slice(from.basePath.length));
  const moved = to.origin + (isBelowBase ? to.basePath + path.slice(from.basePath.length) : path);
  return { ...written, [key]: moved, name: nameWithout(origin) };
}

/** Returns a warning if a step looks relative but does not get the base path. */
function withoutBasePath(written: Values, step: RequestStep, basePath: string, path: Path): Problem[] {
  const { keys, destination } = PROTOCOLS[step.protocol];
  if (basePath === "" || destination === "to") return [];
  const key = present(written, keys)[0]!;
  const url = written[key] as string;
  const skipped = (why: string): Problem[] => {
    const message = `does not get the target's base path ${basePath}, because ${why}`;
    return [{ path: [...path, key], message, topic: "base-path-skipped" }];
  };
  if (destination === "method" && !ORIGIN.test(url)) return skipped("the path of a gRPC call is its method");
  return url.startsWith("{{") ? skipped("it begins with a variable; begin it with / to get it") : [];
}

function renamedThresholds(
  thresholds: Record<string, unknown[]>,
  selectors: Written["selectors"],
  rename: (tag: string, value: string) => string,
): Values {
  const renamed: Record<string, unknown[]> = {};
  for (const [text, list] of Object.entries(thresholds)) {
    const { metric, tags } = selectors.get(text)!;
    const entries = Object.entries(tags).map(([tag, value]) => [tag, rename(tag, value)] as const);
    const key = entries.every(([tag, value]) => value === tags[tag]) ? text : `${metric}{${tagListText(entries)}}`;
    renamed[key] = [...(renamed[key] ?? []), ...list];
  }
  return renamed;
}
