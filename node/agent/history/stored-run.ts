// Defines the format `loadswarm.stored-run/1`, in which a run that has ended is stored, and its entry in a listing.

import { createHash } from "node:crypto";
import * as v from "valibot";
import { STORED_SUMMARY } from "../../common/summary-schema.ts";
import { decodeText } from "../../common/text-encoding.ts";
import type { Summary } from "../../core/summary-type.ts";
import { baselineKeyOf } from "../../summary/comparing/last-runs.ts";
import { withOutcome } from "../../summary/judging/judge.ts";
import { outcomeOf } from "../../summary/judging/outcome.ts";
import { trendOf } from "../../summary/metrics.ts";
import { checkedSummary, DAMAGED_BASELINE } from "../../summary/read.ts";
import { requestOf } from "../../summary/run-name.ts";
import { hasEnded } from "../../summary/state.ts";
import { upgraded } from "../../summary/upgrade.ts";
import { targetOf } from "../run-view.ts";

export const SCHEMA = "loadswarm.stored-run/1";

export interface Gathered {
  readonly summary: Summary;
  /** The headers and bodies of the summary's examples by their ids, each as JSON text. */
  readonly exchanges?: Readonly<Record<string, string>> | undefined;
}

export interface StoredRun extends Gathered {
  readonly schema: typeof SCHEMA;
  /** Tells two runs with the same id apart. An idempotency key produces the same run id again in a restarted swarm. */
  readonly publishedAtMs: number;
  /** The protocol level of the release that published the run. Releases before 0.11 stored none. */
  readonly level?: number;
  /** This is the plan's document with its credentials masked. */
  readonly plan: unknown;
  readonly judgement?: Judgement;
}

/** What only a command or a person can say of an ended run. These fields are laid over the agents' own summary. */
export const JUDGEMENT = v.pick(STORED_SUMMARY, ["baseline", "outcome", "accepted", "observed"]);
export type Judgement = v.InferOutput<typeof JUDGEMENT>;

export function withJudgement(summary: Summary, judgement: Judgement = {}): Summary {
  const { outcome, ...rest } = judgement;
  if (outcome !== undefined) return upgraded({ ...summary, ...rest, outcome: { ...outcome, byCommand: true } });
  // Only a damaged judgement has a comparison without an outcome, and its run must not pass unnoticed.
  return rest.baseline === undefined ? { ...summary, ...rest } : withOutcome({ ...summary, ...rest });
}

/** Each addition to a judgement raises the revision by at least this much, which no count of requests reaches. */
const REVISIONS_PER_RANK = 2 ** 48;

const MAX_ID_LENGTH = 200;
const id = v.pipe(v.string(), v.maxLength(MAX_ID_LENGTH));
const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** Describes one stored copy of a run in messages between agents. */
export const COPY = v.object({
  run: id,
  publishedAtMs: whole,
  /** A copy with a higher revision has a later judgement or covers more of the run, and replaces the others. */
  revision: whole,
  sizeBytes: whole,
  /** This is true if a later run has taken the same id. */
  isSuperseded: v.boolean(),
  /** Set if the run is a baseline. It is the same for the baselines of one test. */
  baselineOf: v.exactOptional(id),
});
export type Copy = v.InferOutput<typeof COPY>;

export const ENTRY = v.object({
  ...COPY.entries,
  view: v.object({
    plan: v.string(),
    label: v.exactOptional(v.string()),
    state: v.picklist(["scheduled", "running", "finished", "stopped", "aborted"]),
    startsAt: v.nullable(v.string()),
    factor: v.number(),
    owner: v.exactOptional(v.string()),
    target: v.exactOptional(v.string()),
    request: v.exactOptional(v.string()),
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
  const summary = checkedSummary(value!.summary, "its summary");
  if (!hasEnded(summary)) throw new Error("its run has not ended");
  const run = { ...(value as StoredRun), summary };
  if (value!.judgement === undefined) return run;
  const read = v.safeParse(JUDGEMENT, value!.judgement);
  const isIntact = read.success && (read.output.outcome ?? read.output.accepted) !== undefined;
  return { ...run, judgement: isIntact ? read.output : { baseline: DAMAGED_BASELINE } };
}

/** Scores how complete a summary is. Reports are cumulative, so a more complete summary of a run has higher counts. */
export function revisionOf({ agents, iterations, requests }: Summary): number {
  const sum = agents.reported + iterations.started + iterations.completed + requests.total;
  return Math.min(REVISIONS_PER_RANK - 1, Math.max(0, Math.round(sum)));
}

/** A damaged judgement, which has no outcome, ranks below an intact one, so that a copy from another disk replaces it. */
function rankOf({ baseline, outcome, accepted }: Judgement): number {
  return (outcome ? 2 : baseline ? 1 : 0) + (accepted ? 3 : 0);
}

export function isJudged({ revision }: Copy): boolean {
  return revision >= REVISIONS_PER_RANK;
}

export function entryOf(stored: Omit<StoredRun, "schema" | "plan">, sizeBytes: number): Entry {
  const { publishedAtMs, judgement = {} } = stored;
  const summary = withJudgement(stored.summary, judgement);
  const revision = rankOf(judgement) * REVISIONS_PER_RANK + revisionOf(summary);
  const { run, plan, state, startedAt, changes, verdict, durationSeconds, requests } = summary;
  const request = requestOf(summary);
  const view = {
    plan: plan.slice(0, MAX_ID_LENGTH),
    ...(summary.label !== undefined && { label: summary.label.slice(0, MAX_ID_LENGTH) }),
    state,
    startsAt: startedAt?.slice(0, MAX_ID_LENGTH) ?? null,
    factor: changes?.at(-1)?.factor ?? 1,
    ...(summary.owner !== undefined && { owner: summary.owner }),
    ...targetOf(summary.targets?.map((target) => target.slice(0, MAX_ID_LENGTH))),
    ...(request !== null && { request: request.slice(0, MAX_ID_LENGTH) }),
    verdict,
    outcome: outcomeOf(summary),
    durationSeconds,
    requests: requests.total,
    failed: requests.failed,
    p95: trendOf(summary, "http_req_duration")?.["p(95)"] ?? 0,
  };
  const key = baselineKeyOf(summary);
  const role = key !== null && { baselineOf: createHash("sha256").update(key).digest("hex").slice(0, 16) };
  return { run, publishedAtMs, revision, sizeBytes, isSuperseded: false, ...role, view };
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
