// Judges a run by nginx's log: what arrived in each second, what arrived twice, and whether the summary agrees.

import type { Summary } from "../../node/core/summary-type.ts";
import { twice } from "../../test/chaos/figures.ts";
import type { Hit } from "../../test/chaos/nginx-log.ts";
import { mean } from "./cost.ts";

const HIGH = 1.05;
const LOW = 0.97;
/** A run with kills may have this many low seconds: the takeover, and the seconds in which it begins and ends. */
const MAX_LOW_SECONDS = 4;
/** Takeover is over when no arrival is missing for this long. */
const WHOLE_MS = 1000;
/** The rate of the first seconds is compared with that of the following ones. */
const FIRST_SECONDS = 5;
const NEXT_SECONDS = 10;

export interface Planned {
  readonly rate: number;
  readonly seconds: number;
  /** These instants are in milliseconds since the epoch. */
  readonly publishedAtMs: number;
  readonly killedAtMs: number | null;
}

export interface Judgement {
  readonly lines: readonly (readonly [label: string, text: string])[];
  readonly faults: readonly string[];
}

/** `hits` must be sorted by time. */
export function judge(hits: readonly Hit[], summary: Summary, planned: Planned): Judgement {
  const { rate, seconds, publishedAtMs, killedAtMs } = planned;
  if (hits.length === 0) throw new Error("nginx received nothing");
  const startMs = Date.parse(summary.startedAt!);
  const bySecond = Map.groupBy(hits, ({ atMs }) => Math.max(0, Math.floor((atMs - startMs) / 1000)));
  const ratios = Array.from({ length: seconds }, (_, second) => (bySecond.get(second)?.length ?? 0) / rate);
  const [high, low] = [ratios.filter((ratio) => ratio > HIGH).length, ratios.filter((ratio) => ratio < LOW).length];
  const repeated = twice(hits, 0, Number.POSITIVE_INFINITY);
  const { scheduled, started, dropped, lost } = summary.iterations;
  const droppedCount = Object.values(dropped).reduce((sum, count) => sum + count, 0);
  // A killed agent has sent requests since its last report, which the summary can only count as lost.
  const unreported = hits.length - summary.requests.total;
  const agrees = unreported >= 0 && unreported <= (killedAtMs === null ? 0 : lost) && scheduled === rate * seconds;
  const takeover = killedAtMs === null ? null : takeoverMs(hits, startMs, rate, killedAtMs);
  const start = startRatio(ratios, planned);
  const senders = new Set(hits.map(({ from }) => from)).size;
  return {
    lines: [
      ["first request", `${((hits[0]!.atMs - publishedAtMs) / 1000).toFixed(1)} s after publish was started`],
      ...(start === null
        ? []
        : [
            [
              "start",
              `${(100 * start).toFixed(1)} % in the first ${FIRST_SECONDS} s, against the next ${NEXT_SECONDS} s`,
            ] as const,
          ]),
      ...(takeover === null ? [] : [["takeover", `${(takeover / 1000).toFixed(1)} s`] as const]),
      [
        "each second",
        ratios
          .map((ratio) => ratio.toFixed(2))
          .join(" ")
          .replace(/(.{74}) /g, "$1\n"),
      ],
      [
        "nginx",
        `${hits.length} of ${rate * seconds} requests from ${senders} processes, ${repeated} twice\n${high} seconds above ${HIGH}, ${low} below ${LOW}`,
      ],
      [
        "summary",
        `${summary.requests.total} requests; ${started} started, ${droppedCount} dropped and ${lost} lost of ${scheduled}\n${summary.agents.reported} agents reported, ${summary.agents.lost} were lost`,
      ],
    ],
    faults: [
      ...(repeated > 0 ? ["requests were sent twice"] : []),
      ...(high > 0 ? ["the rate was exceeded"] : []),
      ...(low > (killedAtMs === null ? 0 : MAX_LOW_SECONDS) ? ["too many seconds were low"] : []),
      ...(start !== null && start < LOW ? ["the start was slow"] : []),
      ...(agrees ? [] : ["the summary disagrees with nginx's log"]),
    ],
  };
}

/** Returns null if the run is too short for the comparison, or has kills. */
function startRatio(ratios: readonly number[], { seconds, killedAtMs }: Planned): number | null {
  if (seconds < FIRST_SECONDS + NEXT_SECONDS || killedAtMs !== null) return null;
  return mean(ratios.slice(0, FIRST_SECONDS)) / mean(ratios.slice(FIRST_SECONDS, FIRST_SECONDS + NEXT_SECONDS));
}

/** Returns the time from the kills to the due time of the last arrival that they cost. */
function takeoverMs(hits: readonly Hit[], startMs: number, rate: number, killedAtMs: number): number {
  const arrived = new Set(hits.map(({ k }) => k));
  const last = hits.reduce((highest, { k }) => Math.max(highest, k), 0);
  const dueMs = (k: number): number => startMs + (k * 1000) / rate;
  let missingAtMs = killedAtMs;
  for (let k = Math.ceil(((killedAtMs - startMs) * rate) / 1000); k <= last && dueMs(k) < missingAtMs + WHOLE_MS; k++)
    if (!arrived.has(k)) missingAtMs = dueMs(k);
  return missingAtMs - killedAtMs;
}
