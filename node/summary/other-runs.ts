// Says what other runs have taken from a run, so that its author is not advised to change a test that is sound.

import { printable } from "../common/printable.ts";
import type { Period, Summary } from "../core/summary-type.ts";

type Resource = NonNullable<Period["took"]>[number];

type Shortage = "cpu" | "limit" | "any";

const SHORTAGES: Readonly<Record<Shortage, readonly Resource[]>> = {
  cpu: ["cpu"],
  limit: ["memory", "connections"],
  any: ["cpu", "memory", "connections"],
};

const RESOURCE_TEXTS: Readonly<Record<Resource, string>> = { cpu: "CPU", memory: "memory", connections: "connections" };

export const QUEUE_ADVICE = "repeat the test with --queue";

export function runWithOwner(run: string, owner = ""): string {
  return owner === "" ? run : `${run} of ${owner}`;
}

/** Names the run of an `overlap`, as in "run shop-1 of ann". */
export function otherRunText({ names: [run] = [], owner }: Period): string {
  return run === undefined ? "further runs" : printable(`run ${runWithOwner(run, owner)}`);
}

export function tookText(took: readonly Resource[]): string {
  return `took most of the agents' ${took.map((resource) => RESOURCE_TEXTS[resource]).join(" and ")}`;
}

/**
 * Says which other run has taken the agents' CPU, or has brought them to a limit of memory or connections. Returns null
 * if none has. With `run`, only that one counts.
 */
export function takerText({ timeline = [] }: Summary, shortage: Shortage, run?: string): string | null {
  for (const period of timeline) {
    const took = period.took?.filter((resource) => SHORTAGES[shortage].includes(resource)) ?? [];
    if (took.length > 0 && (run === undefined || period.names?.[0] === run))
      return `${otherRunText(period)} ${tookText(took)}`;
  }
  return null;
}

/** Returns the advice for a shortage, which is `usual` unless another run has caused it. */
export function shortageAdvice(summary: Summary, shortage: Shortage, usual: string): string {
  const taker = takerText(summary, shortage);
  return taker === null ? usual : `${taker}, so ${QUEUE_ADVICE}`;
}

/** Says what another run has done to cause a period, or returns null if none has caused it. */
export function causeByOtherRun({ causedBy, detail }: Period, summary: Summary): string | null {
  if (causedBy === undefined) return null;
  const shortage = detail === "no_connection" ? "limit" : "cpu";
  return takerText(summary, shortage, causedBy) ?? printable(`run ${causedBy} took what the agents lacked`);
}
