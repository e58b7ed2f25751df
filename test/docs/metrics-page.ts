// Generates docs/metrics.md from the metric catalogue.

import {
  COMMON_LABELS,
  HEALTH_METERS,
  type Meter,
  RUN_METERS,
  SWARM_METERS,
  TOTAL_METERS,
} from "../../node/metrics/catalogue/meters.ts";

export const FILE = "docs/metrics.md";

const COMMON_LABEL_LIST = COMMON_LABELS.map((name) => `\`${name}\``).join(", ");

const INTRODUCTION = `# Metrics

This reference is generated from \`node/metrics/catalogue/meters.ts\` by \`npm run docs\`.

Every agent exports the same metrics in up to three ways. The guide shows them [in Grafana](guide/grafana.md).

| export | enabled by | histograms |
|---|---|---|
| Prometheus remote write | \`--remote-write-url\` | native, at most 160 buckets |
| \`/metrics\` (OpenMetrics) | always on | classic, per scenario |
| OTLP over HTTP | \`--otlp-url\` | exponential, at most 160 buckets |

## Remote write

- **Labels.** Pushed series also have the labels ${COMMON_LABEL_LIST}. \`job\` is \`loadswarm\`, and
  \`instance\` is the agent's \`--name\`. Names must be unique, or two agents write to the same series.
- **Either push or scrape.** If one Prometheus does both, sums count everything twice. The dashboards expect the push.
- **Versions.** An agent tries remote write 2.0 first. If the receiver does not support it, the same push is sent again
  as 1.0.
- **Classic histograms**, one per scenario, are pushed with \`--remote-write-histograms classic\`. If the receiver
  reports that native histograms are disabled, the agent warns once, switches to classic ones, and sends its queued
  counters and gauges again. Remote write 1.0 does not confirm what was stored, so set the option for a receiver that
  drops native histograms without an error.
- **Short runs.** An agent pushes its final values before it exits, and waits up to 3 seconds for the receiver. Samples
  that are rejected or cannot be delivered are logged as an error.
- **k6's names.** \`--remote-write-names k6\` pushes [k6's series](k6-outputs.md#k6s-series-in-prometheus) in place of those
  on this page, so that k6's dashboards work. \`both\` pushes both. The limits on this page apply to our own series only.
- **Slow receivers.** A push times out after 10 seconds, or after twice the time of the one before, up to a minute. If three
  responses in a row take longer than the interval, the backlog is skipped, which costs resolution but no counts. A receiver
  that is still busy at the exit is sent the final values regardless, and gets 3 more seconds to confirm them.
- **Outages.** An agent queues its pushes for 12 minutes (\`--remote-write-max-age\`) and sends them when the receiver is
  back, so an outage of ten minutes leaves no gap.

### Amazon and Azure

\`--remote-write-auth\` authorizes pushes with the pod's own identity. This was tested against mocks, and no cloud was tried.
While the identity is refused, samples wait in the queue as in an outage, and the log names the reason and the remedy.

- **\`sigv4\`** uses the first of these: \`AWS_ACCESS_KEY_ID\` and \`AWS_SECRET_ACCESS_KEY\`, the web identity that the service
  account annotation \`eks.amazonaws.com/role-arn\` provides, the profile \`AWS_PROFILE\` or \`default\`, and EKS Pod Identity.
  With Pod Identity, the NetworkPolicy of \`k8s/\` needs the component \`eks-pod-identity\`. The role needs \`aps:RemoteWrite\`.
  \`--remote-write-role ARN\` assumes a second role, and so does a profile with \`role_arn\`, which may have an \`external_id\`.
  Profiles with SSO, MFA or \`credential_process\` are refused. The region comes from the URL, \`AWS_REGION\` or the profile,
  and \`AWS_ENDPOINT_URL_STS\` names another token service.
- **\`azure\`** uses the workload identity that the pod label \`azure.workload.identity/use: "true"\` and the service account
  annotation \`azure.workload.identity/client-id\` provide. Without it, the agent asks the metadata service (or
  \`AZURE_POD_IDENTITY_AUTHORITY_HOST\`) for the managed identity in \`AZURE_CLIENT_ID\`, which the NetworkPolicy of \`k8s/\`
  blocks. The identity needs the role Monitoring Metrics Publisher. Only Azure's public cloud is supported.
  The token proxy of an identity binding (\`AZURE_KUBERNETES_TOKEN_PROXY\`) is used if AKS names one.

### Proxies

Remote write, OTLP and the requests for credentials go through \`HTTPS_PROXY\`, or for \`http://\` through \`HTTP_PROXY\`.
\`NO_PROXY\` lists the domains, addresses and address blocks to reach directly, or is \`*\`. Link-local addresses, and plain
HTTP to loopback, never go through a proxy. The load has [its own rules](protocols.md#proxies).

## OpenTelemetry

\`--otlp-url http://collector:4318\` exports by OTLP/HTTP with protobuf. \`/v1/metrics\` is appended unless the path ends so,
and if the collector does not know that path, yours is used as it is.

\`OTEL_EXPORTER_OTLP_ENDPOINT\` (without the flag), \`_HEADERS\`, \`_TIMEOUT\`, \`_COMPRESSION\`, \`_CERTIFICATE\`,
\`_CLIENT_CERTIFICATE\` and \`_CLIENT_KEY\`, and their \`METRICS\` forms, work as in any exporter. So do \`OTEL_SERVICE_NAME\` and
\`OTEL_RESOURCE_ATTRIBUTES\`, except that \`service.instance.id\` is always the agent's name. The endpoint variables are not
used with \`OTEL_METRICS_EXPORTER=none\` or \`OTEL_SDK_DISABLED=true\`, nor, after a warning, if the protocol is \`grpc\`.

Counts are cumulative from the start of the run, so the next export makes up for a failed one.
\`OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE=delta\` exports deltas instead. The next export also makes up for
deltas that the collector refused. Those that got no answer, or status 504, are logged and not sent again, because they may
have been stored. If the last export before the agent exits fails, that is logged as an error. If the collector accepts
only a part of an export, its reason and the number of rejected data points are logged as a warning, at most once a minute.

The collector decides when the gauges of a departed agent expire. Prometheus 3 (tested with 3.9.1) accepts the export at
\`http://prometheus:9090/api/v1/otlp/v1/metrics\` and stores it under the names below.

## Queries

| to get | query |
|---|---|
| a run's total | \`sum(max_over_time(loadswarm_agent_requests_total{run_id="…"}[1h]))\` |
| a percentile over all agents | \`histogram_quantile(0.99, sum(rate(loadswarm_agent_request_duration_seconds[1m])))\` |
| the current value of a gauge | \`last_over_time(loadswarm_swarm_share_ratio[15s])\` |

- **Totals match the summary exactly**, without \`increase()\`, because \`run_id\` is a label and a run's counters start
  at 0. A killed agent's last seconds are missing, and so is the smaller count of one that restarts under the same name.
  \`loadswarm_swarm_final_requests\` has the summary's count even then.
- **Totals and merged series** keep queries cheap. \`loadswarm_agent_*\` add up an agent's requests and scenarios. One agent of each run, its
  reporter, also gathers and pushes the whole swarm's results with each push, or every 15 s for the largest plans without
  thresholds.
- **Histograms** come from the same sketches as the summary, and can be summed over agents.
- **Exemplars**, which only pushes carry, have the \`trace_id\` of an agent's ten slowest [sampled requests](results.md#traces),
  and of its slowest in every five seconds. The latency panel shows them. Prometheus
  needs \`--enable-feature=exemplar-storage\`.
- **Gauges** of a crashed agent disappear after 15 seconds with the query above, instead of five minutes. An agent that
  leaves gracefully marks its series as stale.

## Tags and custom metrics

A tag \`area\` becomes the label \`tag_area\` on \`loadswarm_requests_total\`, \`loadswarm_request_duration_seconds\`,
\`loadswarm_checks_total\` and custom metrics. The prefix keeps tags apart from all other labels. A series has labels for
its first 16 tags in alphabetical order.

| custom metric | exported as | type |
|---|---|---|
| counter \`orders\` | \`loadswarm_counter_orders_total\` | counter; after a negative amount it stays at its highest value |
| gauge \`depth\` | \`loadswarm_gauge_depth\` | gauge, with the agent's latest value |
| rate \`hits\` | \`loadswarm_rate_hits_total\` | counter, with the label \`result\`, which is \`pass\` or \`fail\` |
| trend \`profit\` | \`loadswarm_trend_profit\` | histogram, in the unit in which it was recorded |

All of them have the labels \`run_id\` and \`scenario\`. In the name of a metric or a tag, anything but ASCII letters,
digits and \`_\` becomes \`_\`, and such a name ends in eight hexadecimal digits of its SHA-256, so that no two collide.

Native and exponential histograms have buckets for a trend's negative values, which also lower its sum. The classic
buckets of a trend end at 0, 1, 5, 10, 50, 100, 500, 1,000, 2,500, 5,000, 10,000, 30,000, 60,000 and 100,000.

## Series and cost

For 20 requests in three scenarios, an agent has about 190 series, or 650 with classic histograms. Besides its totals, it
never pushes more than 1,000, and never serves more than 3,000 on \`/metrics\`. A reporter's merged series may take as many
again. The summary has limits of its own, which are higher.

- **Tags** add at most 400 series, and constant tags add none. Further values are counted together as \`__other__\`.
- **Names** beyond the limit are counted together as \`__other__\` too, without their tags. So are custom metrics, as in
  \`loadswarm_counter___other___total\`. Custom gauges that do not fit are omitted. A name or tag that is computed during the
  run keeps at most its first 500 values.
- A series keeps its place until its run ends, so no counter goes backwards and sums stay exact.
- Above 500 agents, tags and the names of requests and checks are omitted (\`--metrics-detail\`).

Pushing 250 series with 50 native histograms every 5 s takes under 0.2 % of a core with four load threads
(\`npm run bench -- figures\`). For 200 such agents, Prometheus 2.42 takes 22 % of a core and 404 MB (\`npm run bench -- receiver\`).

### Quotas

By default, Mimir accepts 600,000 samples a minute and Azure Monitor 1,000,000, which 200 agents can exceed.
\`plan-capacity\` and \`up\` estimate what a swarm pushes. A longer \`--remote-write-interval\` lowers the samples, and
\`--metrics-detail lean\` the series.

If the receiver responds with 429 until four pushes are waiting, an agent warns, skips its backlog, and pushes half as often. Only every sixth push
then has the series by request, check, phase and thread, and the rates and start delays by scenario. Totals and final counts stay exact. After five
minutes without a 429, it sends everything again. Pushes with k6's names are never reduced.
`;

const GROUPS: readonly (readonly [string, Readonly<Record<string, Meter>>])[] = [
  ["Run metrics", RUN_METERS],
  ["An agent's totals of a run", TOTAL_METERS],
  ["Swarm metrics, as each agent sees them", SWARM_METERS],
  ["Process and export metrics", HEALTH_METERS],
];

export function render(): string {
  const tables = GROUPS.map(([title, meters]) => {
    const isOfRun = Object.values(meters).every(({ labels }) => labels.includes("run_id"));
    const note = isOfRun ? "All have the label `run_id`.\n\n" : "";
    const rows = Object.values(meters).map(({ name, type, labels, help }) => {
      const own = labels.filter((label) => label !== "run_id" || !isOfRun);
      return `| \`${name}\` | ${type} | ${own.map((label) => `\`${label}\``).join(" ")} | ${help} |`;
    });
    return `\n## ${title}\n\n${note}| name | type | labels | description |\n|---|---|---|---|\n${rows.join("\n")}\n`;
  });
  return INTRODUCTION + tables.join("");
}
