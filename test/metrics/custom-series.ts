// Series with tags and one custom metric of each type, and the means to export them.

import assert from "node:assert/strict";
import { readingsOfRun } from "../../node/metrics/catalogue/run-readings.ts";
import { RemoteWrite } from "../../node/outputs/remote-write/remote-write.ts";
import { PLAIN_SETTINGS } from "../outputs/remote-write/receiver.ts";
import { COMMON } from "./readings.ts";
import { requestSeries, seriesWith, trendOf } from "./series.ts";

export const STEP = { scenario: "shop", name: "pay" };
export const counter = (sum) => ({ type: "counter", sum });
export const gauge = (value, atMs = 0) => ({ type: "gauge", value, atMs, min: 0, max: 99 });
export const read = (series, detail = "full") =>
  readingsOfRun({ run: "r-1", plan: "p", scenarios: [] }, [], series, Date.now() - 1000, detail);

export const SERIES = [
  requestSeries({ ...STEP, area: "browse", job: "mine", le: "x", "a.b": "1", "a-b": "2" }, 7),
  seriesWith("orders", { scenario: "shop", kind: "odd" }, counter(3)),
  seriesWith("orders_total", { shard: "a" }, gauge(-4, 2)),
  seriesWith("orders_total", { shard: "b" }, gauge(9, 1)),
  seriesWith("hits", {}, { type: "rate", hits: 3, total: 4 }),
  seriesWith("profit", {}, trendOf([-8, -8, -1, 0, 10, 1024])),
];

export async function push(url, protocol, histograms = "native") {
  const settings = { receiver: { ...PLAIN_SETTINGS, url, userAgent: "t" }, protocol, histograms, common: COMMON };
  const hooks = { collect: () => read(SERIES), now: Date.now, onEvent() {}, onError: assert.fail };
  await new RemoteWrite({ ...settings, ...hooks, intervalMs: 3_600_000, maxAgeMs: 60_000 }).leave();
}
