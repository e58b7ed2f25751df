// The output `experimental-prometheus-rw`. The command pushes the whole swarm's totals under k6's metric names.

import { invalidConfig } from "../../common/errors.ts";
import { ownVersion } from "../../common/version.ts";
import { pairsOf, type SampleSeries } from "../../metrics/samples/sample.ts";
import { K6Series } from "../remote-write/k6-series.ts";
import type { SenderEvent } from "../remote-write/sender.ts";
import { type OutputContext, type PlannedOutput, cached } from "./output.ts";
import { booleanOf } from "./variables.ts";

/**
 * The most series to keep. A higher value would stall the command for seconds. Each combination of URL and status needs
 * nine series.
 */
export const MAX_SERIES = 20_000;

export function planOutput(argument: string, { io, warn, remoteWrite }: OutputContext): PlannedOutput {
  if (argument !== "")
    warn("--out experimental-prometheus-rw takes no argument, as in k6; set K6_PROMETHEUS_RW_SERVER_URL");
  const config = remoteWrite();
  const marksStale = booleanOf(io.env["K6_PROMETHEUS_RW_STALE_MARKERS"], "K6_PROMETHEUS_RW_STALE_MARKERS");
  const hasHistograms = config.histograms === "native";
  const labelled = labeller(io.env["K6_PROMETHEUS_RW_LABELS"] ?? "");
  const open: PlannedOutput["open"] = () => {
    const series = new K6Series({
      receiver: { ...config.receiver, userAgent: `loadswarm/${ownVersion()}` },
      // Use version 1.0, because every receiver that works with k6 supports it.
      protocol: "1.0",
      maxAgeMs: config.maxAgeMs,
      trendStats: hasHistograms ? [] : config.trendStats,
      hasHistograms,
      instance: "",
      maxSeries: MAX_SERIES,
      now: Date.now,
      onError: (error) => warn(`remote write: a push could not be encoded: ${String(error)}`),
      onEvent: (event) => problemOf(event) !== null && warn(`remote write: ${problemOf(event)}`),
    });
    const timer = setInterval(() => series.isBusy || series.push(), config.intervalMs).unref();
    return {
      add: (one, atMs, value) => series.totals.add(labelled(one), atMs, value),
      flush() {},
      async close() {
        clearInterval(timer);
        await series.close(marksStale);
        if (series.totals.hasOverflowed) warn(overflowText("remote write"));
      },
    };
  };
  return { open };
}

/** Returns a function that adds the labels to a series. @throws LoadswarmError CONFIG_INVALID */
function labeller(list: string): (series: SampleSeries) => SampleSeries {
  if (list === "") return (series) => series;
  const labels = list.split(",").map((pair) => {
    const [, name, value] = /^\s*([A-Za-z_]\w*)\s*=(.+)$/.exec(pair) ?? [];
    if (name !== undefined && !name.startsWith("__")) return [name, value!.trim()];
    const message = `K6_PROMETHEUS_RW_LABELS has ${JSON.stringify(pair)}, which is no label`;
    throw invalidConfig(message, "For example: environment=test,team=shop");
  });
  return cached((one: SampleSeries) => ({ ...one, tags: pairsOf(Object.fromEntries([...one.tags, ...labels])) }));
}

export function overflowText(output: string): string {
  return `${output}: the series beyond ${MAX_SERIES} were added up as __other__; give URLs with ids a tag "name"`;
}

function problemOf(event: SenderEvent): string | null {
  if (event.kind === "failing") return `${event.reason}; the pushes are kept and sent again`;
  if (event.kind === "rejected")
    return `the receiver rejected ${event.samples} values with status ${event.status}: ${event.body}`;
  if (event.kind === "expired" || event.kind === "unreported")
    return `${event.samples} values were not delivered, or not confirmed in time`;
  if (event.kind !== "histogramsOff") return null;
  return "the receiver has native histograms disabled, so it gets no trends; start it with --enable-feature=native-histograms";
}
