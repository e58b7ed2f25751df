// Says how the generator's own delays have affected a run. core/aggregation/generator.ts decides which of them matter.

import type { Summary } from "../../core/summary-type.ts";
import { MAX_PACING_ERROR_MS } from "../../metrics/self-diagnosis.ts";
import { duration } from "../format.ts";
import { QUEUE_ADVICE, shortageAdvice, takerText } from "../other-runs.ts";
import { hasTooFewVus } from "./cost.ts";
import { isHeldUpByTarget } from "./happened.ts";
import type { Reason } from "./reason.ts";

/** VUs count as starved if the generator did not get to run for this part of their time. The estimate is too rough for less. */
const MIN_STARVED_FRACTION = 0.5;
/** A shorter run can lose half of its time to one stall of the machine. */
const MIN_STARVED_SECONDS = 3;

/** The generator's delay explains an effect only if its own estimate is at least this part of it. */
export const MIN_EXPLAINED_FRACTION = 0.5;

const TIMING = {
  kernel: "a response's time ends when it arrives, even if the generator is busy",
  read: "a response's time includes any wait for a busy generator to read it",
  mixed: "some responses' times include any wait for a busy generator to read them",
};

const share = (fraction: number): string => `${Math.round(100 * fraction)}%`;
const wholeMs = (ms: number): string => duration(Math.round(ms));

/** Returns how much the generator may have added to the durations, as in "up to 9ms to p(95) and 12ms to p(99)". */
export function addedText({ addedDelay, readDelay }: Summary["generator"]): string {
  if (addedDelay === undefined) return `up to about ${wholeMs(readDelay?.med ?? 0)}`;
  const atP95 = addedDelay["p(95)"] === 0 ? "" : `${wholeMs(addedDelay["p(95)"])} to p(95) and `;
  const of = readDelay?.sparesDurations ? " of the time to first byte or event" : "";
  return `up to ${atP95}${wholeMs(addedDelay["p(99)"])} to p(99)${of}`;
}

/** Returns the generator's own estimate of what it has added to a statistic of all requests, if its timings are inflated. */
export function addedMs({ generator: { readDelay, addedDelay }, requests }: Summary, statistic: string): number {
  if (readDelay === undefined || addedDelay === undefined) return readDelay?.max ?? 0;
  const percentile =
    statistic === "med" ? 50 : statistic === "min" ? 0 : Number(/^p\((.*)\)$/.exec(statistic)?.[1] ?? 100);
  const affected = Math.max(readDelay.requests, addedDelay.requests);
  // The handshakes of a small run delay its first requests, and leave the typical one as it is.
  if (affected < (1 - percentile / 100) * requests.total) return 0;
  if (statistic === "avg" || percentile <= 50) return readDelay.med;
  return percentile > 99 ? readDelay.max : addedDelay[percentile <= 95 ? "p(95)" : "p(99)"];
}

export function inflation(generator: Summary["generator"]): Reason {
  const added = addedText(generator);
  if (generator.readDelay?.sparesDurations)
    return { text: `the generator may have added ${added}`, brief: "time to first byte may be inflated" };
  const brief = "the generator inflated the timings";
  return { text: `${brief}: it added ${added}`, brief };
}

/** Returns the verdict on the generator, with the size of each error that has led to it. */
export function generatorText(summary: Summary): string {
  const { generator, metrics } = summary;
  const { verdict, addedDelay, readDelay, pauses } = generator;
  const pacing = metrics["pacing_error"];
  // The maximum is shown, because a percentile would suggest a share that a small run does not have.
  const lateMs = pacing?.type === "trend" && pacing["p(99)"] > MAX_PACING_ERROR_MS ? pacing.max : 0;
  const needsCpu = verdict === "bottleneck" && !hasTooFewVus(summary) && !isHeldUpByTarget(summary) && !summary.outages;
  return [
    verdict,
    ...(verdict === "bottleneck" ? ["it limited the test at times"] : []),
    ...(readDelay !== undefined || addedDelay?.["p(99)"] ? [`it added ${addedText(generator)}`] : []),
    ...(pauses === undefined ? [] : [`it was paused ${share(pauses.fraction)} of the time`]),
    ...(verdict !== "ok" && lateMs > 0 ? [`some iterations started behind schedule, by up to ${wholeMs(lateMs)}`] : []),
    ...(needsCpu ? [shortageAdvice(summary, "any", "give the test more cores or agents")] : []),
  ].join("; ");
}

export function timingText({ generator: { timing } }: Summary): string[] {
  return timing === undefined ? [] : [`${TIMING[timing]} (${timing} timing)`];
}

export function inflatedTimings(summary: Summary): string[] {
  const { generator } = summary;
  const { readDelay, timing } = generator;
  if (readDelay === undefined) return [];
  if (readDelay.sparesDurations)
    return [
      `the generator was busy or paused while ${readDelay.requests} responses were arriving, which may have added ` +
        `${addedText(generator)}; the durations are not inflated; ${shortageAdvice(summary, "any", "for exact times, give the test more cores or agents")}`,
    ];
  const where = timing === "kernel" ? " in handshakes, uploads, large bodies or shared connections" : "";
  const more = hasTooFewVus(summary) ? "a higher maxVUs and more cores" : "more cores or agents";
  const taker = takerText(summary, "any");
  // A script's streams and WebSockets are timed, but are no requests.
  const all = summary.requests.total;
  const share =
    readDelay.requests <= all ? `${readDelay.requests} of ${all} requests` : `${readDelay.requests} responses`;
  return [
    `the generator was busy or paused and held up ${share}${where}, which added ` +
      `${addedText(generator)}; this is not the target's time${taker === null ? `, so give the test ${more}` : `; ${taker}, so ${QUEUE_ADVICE}`}`,
  ];
}

export function bursts(summary: Summary): string[] {
  const { pauses } = summary.generator;
  if (pauses === undefined) return [];
  return [
    `the generator was kept from running ${share(pauses.fraction)} of the time and for up to ${wholeMs(pauses.maxMs)} ` +
      `at once, and then sent the overdue requests together; ${shortageAdvice(summary, "any", "raise its CPU limit, or stop other work on its machine")}`,
  ];
}

/**
 * Returns why the VUs sent far less than they should, or null. VUs have no schedule, so no dropped iteration shows that
 * their generator did not get to run.
 */
export function starvation(summary: Summary): string | null {
  const { generator, vuTime, requests, durationSeconds } = summary;
  const { pauses, starved = 0 } = generator;
  if (!vuTime?.plannedSeconds || durationSeconds < MIN_STARVED_SECONDS) return null;
  if (starved >= MIN_STARVED_FRACTION)
    return `its process needed a core and got under a quarter of one for ${share(starved)} of the time`;
  if (pauses === undefined) return null;
  // A moment that falls into a pause waits for half of it on average. A pause within a VU's think time costs nothing, so
  // each request counts for one pause at most. VUs that wait to be started send no request, and are measured instead.
  const pauseSeconds = (2 * pauses.avgWaitMs) / pauses.fraction / 1000;
  const waitedSeconds = Math.max(requests.total * pauseSeconds, pauses.queuedSeconds ?? 0);
  const lost = Math.min(pauses.fraction, waitedSeconds / vuTime.plannedSeconds);
  return lost >= MIN_STARVED_FRACTION ? `its pauses took about ${share(lost)} of their time` : null;
}
