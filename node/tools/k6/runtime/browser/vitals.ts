// Records when each Web Vital was measured, and whether the browser had enough CPU for it to be believed.

import type { CpuTimes } from "../../../../engine/browser/host/cpu.ts";
import type { Sample } from "../../../../engine/browser/messages.ts";
import type { Recorder } from "../../../../engine/recording/recorder.ts";
import type { SessionContext } from "../../../../engine/session/context.ts";
import { endpointIn } from "../../../../metrics/series/endpoints.ts";
import { BROWSER_CPU, encodeVital, slotSecondsAt, type Vital } from "../../../../metrics/series/vitals.ts";
import { VITAL_PREFIX, VITALS_OVER_TIME } from "../../../../metrics/series/vitals.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import type { TagSet } from "../vu/tags.ts";

/** A thread follows its first pages over time. Each takes up to 50 series in a long run. */
const MAX_FOLLOWED_PAGES = 30;
/**
 * A browser is short of CPU if it waits this many times as long as it runs. Its processes also wait for each other: with
 * one busy VU for each core of an idle machine the ratio is about 1.1, and with two 1.8.
 */
const MAX_WAIT_PER_RUN = 1.5;
/** The advised number of VUs would have this ratio, which leaves a margin. */
const ADVISED_WAIT_PER_RUN = 1.2;
/** A shorter wait for each VU could hardly move a vital. */
const MIN_WAITED_MS = 200;

const followed = new WeakMap<Recorder, Set<string>>();

export function recordCourse(
  { metric, value, atMs }: Sample,
  { tags, table }: TagSet,
  { timing }: SessionContext,
): void {
  if (atMs === undefined || timing === undefined) return;
  const [{ recorder }, page] = [table, endpointIn({ metric, tags })];
  const pages = followed.getOrInsertComputed(recorder, () => new Set());
  if (!(pages.size < MAX_FOLLOWED_PAGES ? pages.add(page) : pages).has(page)) return;
  const vital = metric.slice(VITAL_PREFIX.length) as Vital;
  const seconds = Math.max(0, timing.clock.nowMs() - timing.startAtMs - (monotonicMs() - atMs)) / 1000;
  const own = [
    { name: "name", value: page, isReserved: false },
    { name: "slotSeconds", value: String(slotSecondsAt(seconds)), isReserved: true },
    { name: "vital", value: vital, isReserved: true },
  ];
  recorder.observe(
    recorder.intern({ metric: VITALS_OVER_TIME, tags: own }, "trend"),
    encodeVital(vital, value, seconds),
  );
}

/** Adds up what the whole browser has suffered during one visit. */
export class CpuWaits {
  #ranMs = 0;
  #waitedMs = 0;
  #vus = 0;

  add({ ranMs, waitedMs, visits }: CpuTimes & { readonly visits: number }): void {
    this.#ranMs += ranMs;
    this.#waitedMs += waitedMs;
    this.#vus = Math.max(this.#vus, visits);
  }

  /** Returns null if the CPU was enough. Waits grow about as the VUs do, which gives the number that would fit. */
  shortage(): { vus: number; carried: number } | null {
    const [vus, ratio] = [this.#vus, this.#waitedMs / this.#ranMs];
    const isShort = ratio > MAX_WAIT_PER_RUN && this.#waitedMs > MIN_WAITED_MS * vus;
    return isShort ? { vus, carried: (vus * ADVISED_WAIT_PER_RUN) / ratio } : null;
  }

  record(recorder: Recorder): void {
    const shortage = this.shortage();
    for (const [name, amount] of Object.entries({ visits: 1, ...(shortage && { starved: 1, ...shortage }) }))
      recorder.add(recorder.intern({ metric: BROWSER_CPU[name as "visits"], tags: [] }, "counter"), amount);
  }
}
