// docs/metrics.md, made of the catalogue.

import {
  COMMON_LABELS,
  HEALTH_METERS,
  type Meter,
  RUN_METERS,
  SWARM_METERS,
} from "../../node/metrics/catalogue/meters.ts";

export const FILE = "docs/metrics.md";

const INTRODUCTION = `# Metrics

Made of \`node/metrics/catalogue/meters.ts\` by \`npm run docs\`; a test keeps both the same.

Every agent pushes these by Prometheus remote write where \`--remote-write-url\` says, and serves them on \`/metrics\`
(OpenMetrics). Pushed series also have the labels ${COMMON_LABELS.map((name) => `\`${name}\``).join(", ")}; a scraper adds its own.

- **Whole-run totals are exact**: \`run_id\` is a label and every counter of a run starts at 0, so
  \`sum(max_over_time(loadswarm_requests_total{run_id="…"}[1h]))\` is the summary's number, without \`increase()\`. Only
  where an agent restarts under its old name, like a container in its pod, does the smaller part of its counts go missing.
- **Histograms** are native ones of at most 160 buckets, cut from the same sketches as the summary: read them with
  \`histogram_quantile(0.99, sum(rate(loadswarm_request_duration_seconds[1m])))\`. With \`--remote-write-histograms classic\`, where the
  receiver says that native ones are switched off, and on \`/metrics\`, they are classic ones, by scenario.
- **Gauges** are best read as \`last_over_time(x[15s])\`: an agent that crashed is gone after 15 seconds, not after five minutes.
  One that leaves ends its series itself.
- **Push or scrape**, not both into one Prometheus: sums would count everything twice. The dashboards are made for the push, whose
  \`job\` is \`loadswarm\`. \`instance\` is the agent's \`--name\`: two agents of one name would spoil each other's series.
- **Series**: about 250 an agent for a plan of 20 requests, never more than 1,000: names beyond that are counted together as
  \`__other__\`. Above 500 agents the names of requests and checks are left out (\`--metrics-detail\`).
- **OpenTelemetry**: \`--otlp-url http://collector:4318\` exports the same by OTLP over HTTP with the official exporter: histograms as
  exponential ones of at most 160 buckets, counts cumulative from the start of the run. What a collector does not take is in the
  next export; gauges of an agent that is gone end as the collector sees fit. Prometheus 3 (tried: 3.9.1, whose
  \`--otlp-url\` is \`http://prometheus:9090/api/v1/otlp/v1/metrics\`) stores all of it under the names below. Headers, certificates and compression are set by
  \`OTEL_EXPORTER_OTLP_HEADERS\` and its like.
- **Cost**: a push of 250 series, 50 of them native histograms, takes less than 2 ms of CPU, 0.04 % of a core every five seconds, with
  HTTP 0.08 %, and with adding up what four load threads have counted less than 0.2 %. 200 agents (50,000 series) took 22 % of a core and 404 MB of a Prometheus 2.42 (\`npm run bench -- figures\`,
  \`npm run bench -- receiver\`).
- A receiver that is away for ten minutes leaves no gap: what it missed is kept (\`--remote-write-max-age\`, 12 minutes) and sent when
  it is back.
`;

const GROUPS: readonly (readonly [string, Readonly<Record<string, Meter>>])[] = [
  ["Of a run", RUN_METERS],
  ["Of the swarm, as the agent sees it", SWARM_METERS],
  ["Of the process and the push", HEALTH_METERS],
];

export function render(): string {
  const tables = GROUPS.map(([title, meters]) => {
    const rows = Object.values(meters).map(({ name, type, unit, labels, help }) => {
      return `| \`${name}\` | ${type} | ${unit} | ${labels.map((label) => `\`${label}\``).join(" ")} | ${help} |`;
    });
    return `\n## ${title}\n\n| name | type | unit | labels | what |\n|---|---|---|---|---|\n${rows.join("\n")}\n`;
  });
  return INTRODUCTION + tables.join("");
}
