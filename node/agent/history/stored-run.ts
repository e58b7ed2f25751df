// Defines the format `loadswarm.stored-run/1`, in which a run that has ended is stored, and its entry in a listing.

import { createHash } from "node:crypto";
import * as v from "valibot";
import { decodeText } from "../../common/text-encoding.ts";
import type { Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../../summary/exit-code.ts";
import { trendOf } from "../../summary/metrics.ts";
import { outcomeOf } from "../../summary/outcome.ts";
import { checkedSummary } from "../../summary/read.ts";

export const SCHEMA = "loadswarm.stored-run/1";

export interface StoredRun {
  readonly schema: typeof SCHEMA;
  /** Tells two runs with the same id apart. An idempotency key produces the same run id again in a restarted swarm. */
  readonly publishedAtMs: number;
  readonly summary: Summary;
  /** This is the plan's document with its credentials masked. */
  readonly plan: unknown;
}

const MAX_ID_LENGTH = 200;
const id = v.pipe(v.string(), v.maxLength(MAX_ID_LENGTH));
const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** Describes one stored copy of a run in messages between agents. */
export const COPY = v.object({
  run: id,
  publishedAtMs: whole,
  /** A copy with a higher revision covers more of the run, and replaces the others. */
  revision: whole,
  sizeBytes: whole,
  /** This is true if a later run has taken the same id. */
  isSuperseded: v.boolean(),
});
export type Copy = v.InferOutput<typeof COPY>;

export const ENTRY = v.object({
  ...COPY.entries,
  view: v.object({
    plan: v.string(),
    state: v.picklist(["scheduled", "running", "finished", "stopped", "aborted"]),
    startsAt: v.nullable(v.string()),
    factor: v.number(),
    verdict: v.picklist(["pass", "fail", "none"]),
    outcome: v.object({ text: v.string(), tone: v.picklist(["good", "warn", "bad", ""]) }),
    durationSeconds: v.number(),
    requests: v.number(),
    failed: v.number(),
    p95: v.number(),
  }),
});
export type Entry = v.InferOutput<typeof ENTRY>;

/** A later version of loadswarm wrote the file, so this version must neither replace nor remove the file. */
export class NewerFormatError extends Error {}

const FILE = v.object({ schema: v.literal(SCHEMA), publishedAtMs: whole, summary: v.object({ run: id }) });

/** Parses a stored run. Throws an error whose message says what is wrong with it. */
export function readStoredRun(bytes: Uint8Array): StoredRun {
  let value: Partial<Record<keyof StoredRun, unknown>> | null;
  try {
    value = JSON.parse(decodeText(bytes));
  } catch {
    throw new Error("it is not JSON");
  }
  if (Number(/^loadswarm\.stored-run\/(\d+)$/.exec(String(value?.schema))?.[1]) > 1)
    throw new NewerFormatError("a newer version of loadswarm wrote it");
  const { issues } = v.safeParse(FILE, value, { abortEarly: true });
  if (issues !== undefined) throw new Error(`${v.getDotPath(issues[0]) ?? "its content"} is missing or invalid`);
  if (!hasEnded(checkedSummary(value!.summary, "its summary"))) throw new Error("its run has not ended");
  return value as StoredRun;
}

/** Scores how complete a summary is. Reports are cumulative, so a more complete summary of a run has higher counts. */
export function revisionOf({ agents, iterations, requests }: Summary): number {
  const sum = agents.reported + iterations.started + iterations.completed + requests.total;
  return Math.min(Number.MAX_SAFE_INTEGER, Math.max(0, Math.round(sum)));
}

export function entryOf({ publishedAtMs, summary }: Omit<StoredRun, "schema" | "plan">, sizeBytes: number): Entry {
  const { run, plan, state, startedAt, changes, verdict, durationSeconds, requests } = summary;
  const view = {
    plan: plan.slice(0, MAX_ID_LENGTH),
    state,
    startsAt: startedAt?.slice(0, MAX_ID_LENGTH) ?? null,
    factor: changes?.at(-1)?.factor ?? 1,
    verdict,
    outcome: outcomeOf(summary),
    durationSeconds,
    requests: requests.total,
    failed: requests.failed,
    p95: trendOf(summary, "http_req_duration")?.["p(95)"] ?? 0,
  };
  return { run, publishedAtMs, revision: revisionOf(summary), sizeBytes, isSuperseded: false, view };
}

/** Returns `ID~TIME`, which identifies exactly one run even after a later run has reused the id. */
export function exactIdOf({ run, publishedAtMs }: Pick<Copy, "run" | "publishedAtMs">): string {
  return `${run}~${publishedAtMs}`;
}

/** A file's name depends only on its content, so agents that share a directory never replace one run with another. */
export function fileNameOf({ run, publishedAtMs, revision, isSuperseded }: Copy): string {
  const safe = /^[\w-]{1,150}$/.test(run) ? run : createHash("sha256").update(run).digest("hex").slice(0, 32);
  return `${safe}.${publishedAtMs}.${revision}${isSuperseded ? ".superseded" : ""}.json`;
}

/** Returns the copy with the highest `revision` of each run, the newest run first. */
export function bestOf<T extends Copy>(copies: readonly T[]): T[] {
  const best = [...Map.groupBy(copies, exactIdOf).values()].map((same) => ({
    ...same.reduce((a, b) => (b.revision > a.revision ? b : a)),
    isSuperseded: same.some(({ isSuperseded }) => isSuperseded),
  }));
  best.sort((a, b) => b.publishedAtMs - a.publishedAtMs || (a.run < b.run ? -1 : 1));
  const taken = new Set<string>();
  for (const copy of best) {
    copy.isSuperseded ||= taken.has(copy.run);
    taken.add(copy.run);
  }
  return best;
}
