// The output `json`. It writes one line for each sample, and declares each metric before its first sample.

import type { Pairs, SampleSeries } from "../../metrics/samples/sample.ts";
import type { Plan } from "../../plan/types.ts";
import { cached, type OutputContext, type PlannedOutput, type SampleOutput } from "./output.ts";
import { SampleFile } from "./sample-file.ts";
import { rfc3339 } from "./times.ts";

export function planOutput(argument: string, context: OutputContext): PlannedOutput {
  const file = argument || "-";
  return { file, open: () => jsonOutput(new SampleFile(file, context), context.plan) };
}

function jsonOutput(file: SampleFile, plan: Plan): SampleOutput {
  const declared = new Set<string>();
  const partsOf = cached((series: SampleSeries) => {
    if (!declared.has(series.metric)) file.write(`${JSON.stringify(declarationOf(series, plan))}\n`);
    declared.add(series.metric);
    const tags = `,"tags":${objectText(series.tags)}`;
    const start = Buffer.from(`{"metric":"${series.metric}","type":"Point","data":{"time":"`);
    return { start, tags, end: Buffer.from(`${tags}}}\n`) };
  });
  const metadataOf = cached(objectText);
  let lastMs = Number.NaN;
  return {
    add(series, atMs, value, metadata) {
      if (atMs !== lastMs) file.setTime(`${rfc3339((lastMs = atMs), true)}","value":`);
      const { start, tags, end } = partsOf(series);
      const rest = metadata.length === 0 ? end : Buffer.from(`${tags},"metadata":${metadataOf(metadata)}}}\n`);
      file.writeSample(start, String(value), rest);
    },
    flush: () => file.flush(),
    close: () => file.close(),
  };
}

function objectText(pairs: Pairs): string {
  return `{${pairs.map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`).join(",")}}`;
}

function declarationOf({ metric, type, contains }: SampleSeries, plan: Plan): object {
  const own = plan.thresholds.filter((threshold) => threshold.metric === metric);
  const thresholds = own
    .filter(({ tags }) => Object.keys(tags).length === 0)
    .map(({ expression: threshold, abortOnFail, delayAbortEvalMs: delayMs }) =>
      abortOnFail ? { threshold, abortOnFail, delayAbortEval: delayMs > 0 ? `${delayMs / 1000}s` : null } : threshold,
    );
  const selectors = own.map(({ tags }) => tags).filter((tags) => Object.keys(tags).length > 0);
  if (metric === "http_req_duration") selectors.push({ expected_response: "true" });
  const bySuffix = new Map(
    selectors.map((tags) => [
      Object.entries(tags)
        .map((pair) => pair.join(":"))
        .join(","),
      tags,
    ]),
  );
  const submetrics = [...bySuffix].map(([suffix, tags]) => ({ name: `${metric}{${suffix}}`, suffix, tags }));
  const data = { name: metric, type, contains, thresholds, submetrics: submetrics.length === 0 ? null : submetrics };
  return { type: "Metric", data, metric };
}
