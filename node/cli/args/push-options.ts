// Defines the metrics export options, which every command that runs agents accepts.

import { OTLP_DEFAULTS, type OtlpConfig } from "../../agent/config/otlp-config.ts";
import { MIN_INTERVAL_MS } from "../../agent/config/push-target.ts";
import { REMOTE_WRITE_DEFAULTS as DEFAULTS, type RemoteWriteConfig } from "../../agent/config/remote-write-config.ts";
import { option, type OptionSpec, type Values } from "../../loader/options/spec.ts";
import { type CommandSpec, variableOf } from "./options.ts";

const file = <N extends string>(name: N, help: string) =>
  ({ name: `remote-write-${name}`, type: "string", default: null, value: "FILE", help }) as const;

export const PUSH = [
  option(
    "remote-write-url",
    "string",
    "URL",
    "push metrics to this Prometheus remote write URL, such as http://prometheus:9090/api/v1/write",
  ),
  option("remote-write-interval", "duration", "TIME", "time between pushes", {
    default: DEFAULTS.intervalMs,
    min: MIN_INTERVAL_MS,
  }),
  option(
    "remote-write-protocol",
    "string",
    "VERSION",
    "1.0, 2.0, or auto, which uses 2.0 if the receiver supports it",
    { default: DEFAULTS.protocol },
  ),
  option(
    "remote-write-histograms",
    "string",
    "KIND",
    "native, or classic for receivers that silently drop native histograms",
    { default: DEFAULTS.histograms },
  ),
  option(
    "remote-write-names",
    "string",
    "NAMES",
    "loadswarm, k6 (the names and labels that k6's dashboards query), or both",
    { default: DEFAULTS.names },
  ),
  option(
    "remote-write-trend-stats",
    "string",
    "LIST",
    "with k6's names, the gauges of each trend, such as p(95),p(99),min,max",
    { default: DEFAULTS.trendStats },
  ),
  option("remote-write-max-age", "duration", "TIME", "how long to buffer samples while the receiver is unavailable", {
    default: DEFAULTS.maxAgeMs,
    min: 1000,
  }),
  option(
    "remote-write-auth",
    "string",
    "CLOUD",
    "authorize pushes with this machine's cloud identity: sigv4 for Amazon, or azure",
  ),
  option("remote-write-role", "string", "ARN", "with sigv4, a second role to assume"),
  option("remote-write-user", "string", "NAME", "user name for basic authentication"),
  file("password-file", "file with the password for basic authentication"),
  file("token-file", "file with a bearer token, read again before every push"),
  option("remote-write-header", "list", "NAME=VALUE,…", "extra request headers, such as X-Scope-OrgID=team-a", {
    default: [],
  }),
  file("ca", "CA certificates (PEM) for verifying the receiver"),
  file("cert", "client certificate (PEM) to present to the receiver"),
  file("key", "private key (PEM) of the client certificate"),
  { name: "remote-write-insecure", type: "boolean", default: false, help: "do not verify the receiver's certificate" },
  option(
    "otlp-url",
    "string",
    "URL",
    "export metrics to this OTLP/HTTP collector, such as http://collector:4318; set headers with OTEL_EXPORTER_OTLP_HEADERS",
  ),
  option("otlp-interval", "duration", "TIME", "time between OTLP exports", {
    default: OTLP_DEFAULTS.intervalMs,
    min: MIN_INTERVAL_MS,
  }),
  option(
    "metrics-detail",
    "string",
    "LEVEL",
    "full, lean (omits request and check names), or auto, which is lean above 500 agents",
    { default: DEFAULTS.detail },
  ),
  option("grafana-url", "string", "URL", "link each run to this Grafana, which shows the pushed metrics"),
] as const satisfies readonly OptionSpec[];

const VOLUME_NAMES = ["remote-write-interval", "remote-write-histograms", "metrics-detail"] as const;

/** These options decide how many series and samples agents push. */
export const PUSH_VOLUME = PUSH.filter(
  (spec): spec is Extract<(typeof PUSH)[number], { name: (typeof VOLUME_NAMES)[number] }> =>
    VOLUME_NAMES.some((name) => name === spec.name),
);

type PushValues = Values<CommandSpec & { readonly options: typeof PUSH }>;

/** Converts the metrics export options to the corresponding part of an agent's configuration. */
export function pushConfig(values: PushValues): {
  remoteWrite: RemoteWriteConfig;
  otlp: OtlpConfig;
  metricsDetail: string;
  grafanaUrl: string | null;
} {
  return {
    remoteWrite: {
      url: values["remote-write-url"],
      intervalMs: values["remote-write-interval"],
      protocol: values["remote-write-protocol"],
      histograms: values["remote-write-histograms"],
      names: values["remote-write-names"],
      trendStats: values["remote-write-trend-stats"],
      maxAgeMs: values["remote-write-max-age"],
      user: values["remote-write-user"],
      passwordFile: values["remote-write-password-file"],
      auth: values["remote-write-auth"],
      role: values["remote-write-role"],
      tokenFile: values["remote-write-token-file"],
      headers: values["remote-write-header"],
      caFile: values["remote-write-ca"],
      certFile: values["remote-write-cert"],
      keyFile: values["remote-write-key"],
      insecure: values["remote-write-insecure"],
    },
    otlp: { url: values["otlp-url"], intervalMs: values["otlp-interval"] },
    metricsDetail: values["metrics-detail"],
    grafanaUrl: values["grafana-url"],
  };
}

/**
 * Converts the metrics export options to environment variables for child agents. Flags would be unsafe, because any
 * user can read a process's arguments and headers may contain secrets.
 */
export function pushEnvironment(values: PushValues): Record<string, string> {
  const text = ({ name, type }: (typeof PUSH)[number]) =>
    `${String(values[name] ?? "")}${type === "duration" ? "ms" : ""}`;
  return Object.fromEntries(PUSH.map((spec) => [variableOf(spec.name), text(spec)]));
}
