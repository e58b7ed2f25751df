// The module `k6/metrics`: Counter, Gauge, Rate and Trend.

import { NamedSeries } from "../../../../engine/session/named-series.ts";
import { METRIC_NAME, METRICS, SCRIPT_METRICS } from "../../../../plan/syntax/thresholds.ts";
import type { CustomMetricType } from "../../../../plan/types.ts";
import { MAX_CUSTOM_METRICS } from "../vu/limits.ts";
import type { Script } from "../vu/script.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";

const trafficByTags = new WeakMap<TagSet, NamedSeries>();

export function metricsModule(vu: Vu): object {
  const constructorOf = (type: CustomMetricType) =>
    function (name: unknown, isTime?: unknown): object {
      if (!vu.isInit) throw new Error("metrics must be declared in the init context");
      const text = String(name);
      declare(vu.script, text, type, Boolean(isTime));
      const metric = { name: text, add: (value: unknown, tags?: unknown) => add(vu, text, type, value, tags) };
      return Object.defineProperty(metric, "name", { writable: false });
    };
  return {
    Counter: constructorOf("counter"),
    Gauge: constructorOf("gauge"),
    Rate: constructorOf("rate"),
    Trend: constructorOf("trend"),
  };
}

function declare({ metrics }: Script, name: string, type: CustomMetricType, isTime: boolean): void {
  const builtIn = Object.hasOwn(METRICS, name) ? METRICS[name as keyof typeof METRICS] : SCRIPT_METRICS.get(name);
  const known = metrics.get(name)?.type ?? builtIn;
  if (known !== undefined && known !== type)
    throw new Error(`metric '${name}' already exists but with type ${known}, instead of ${type}`);
  const wasTime = metrics.get(name)?.isTime;
  if (wasTime === !isTime)
    throw new Error(`metric '${name}' already exists, and its values are ${wasTime ? "times" : "not times"}`);
  if (metrics.has(name) || isTraffic(name)) return;
  if (!METRIC_NAME.test(name)) {
    throw new Error(
      `Invalid metric name: '${name}'. Metric names must only include up to 128 ASCII letters, numbers, or ` +
        "underscores and start with a letter or an underscore.",
    );
  }
  if (metrics.size >= MAX_CUSTOM_METRICS)
    throw new Error(`A script can declare at most ${MAX_CUSTOM_METRICS} metrics. Use tags to tell values apart.`);
  metrics.set(name, { type, isTime });
}

function add(vu: Vu, name: string, type: CustomMetricType, value: unknown, own: unknown): boolean {
  const current = vu.tagsToRecord("Adding to metrics");
  const number = typeof value === "number" ? value : numberOf(value);
  if (!Number.isFinite(number)) {
    const text = `'${String(value).slice(0, 100)}' is an invalid value for metric '${name}', a number or a boolean value is expected`;
    if (vu.script.options.throws) throw new Error(text);
    vu.log("warn", text);
    return false;
  }
  const tags = current.withAll(own);
  if (isTraffic(name)) return addTraffic(tags, name, number);
  const { recorder } = tags.table;
  const slot = tags.slotOf(name, type);
  if (type === "trend") recorder.observe(slot, number);
  else if (type === "counter") recorder.add(slot, number);
  else if (type === "rate") recorder.hit(slot, number !== 0);
  else recorder.set(slot, number, vu.scope!.swarmNowMs());
  return true;
}

function isTraffic(name: string): boolean {
  return name === "data_sent" || name === "data_received";
}

/** These two metrics are the sums of the bytes in the series of requests, so a series of their own would not count. */
function addTraffic(tags: TagSet, name: string, sizeBytes: number): boolean {
  const series = trafficByTags.getOrInsertComputed(tags, () => {
    const others = tags.tags.filter((tag) => !/^(?:status|expected_response)$/.test(tag.name));
    return new NamedSeries(tags.table.recorder, others);
  });
  const whole = Math.max(0, Math.round(sizeBytes));
  if (name === "data_sent") series.traffic(whole, 0);
  else series.traffic(0, whole);
  return true;
}

/** As in k6, a truthy value that converts to 0, such as the string "0", counts as 1. */
function numberOf(value: unknown): number {
  if (value === null) return Number.NaN;
  const number = Number(value);
  return number === 0 && Boolean(value) ? 1 : number;
}
