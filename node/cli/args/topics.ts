// Lists the flags that few tests need. `loadswarm help TOPIC` describes them, so that a command's help stays short.

import { QUERIES } from "../../loader/options/source-options.ts";
import type { OptionSpec } from "../../loader/options/spec.ts";
import { ARTILLERY_OPTIONS, PROGRAM_INPUTS, SCRIPT_OPTIONS } from "../../tools/flags.ts";
import { PUSH } from "./push-options.ts";

const namesOf = (options: readonly OptionSpec[]): string[] => options.map(({ name }) => name);

/** No topic may have the name of a command. */
export const TOPICS: Readonly<Record<string, { readonly summary: string; readonly flags: readonly string[] }>> = {
  url: {
    summary: "more ways to load a URL, a socket or a broker",
    flags:
      "body-file expect-status http2 disable-keepalive payload-size rate-per-connection subscribers ack username password".split(
        " ",
      ),
  },
  sending: {
    summary: "where requests go, from where, and how late",
    flags: ["proxy", "local-ips", "max-connection-age", "zones", "late-limit", "target-url"],
  },
  traces: {
    summary: "traces, tags and the target's instances",
    flags: ["trace", "trace-link", "trace-sampled-only", "backend-header", "tag", "observe-token-file"],
  },
  queries: { summary: "the target's own numbers, from your Prometheus", flags: namesOf(QUERIES) },
  outputs: {
    summary: "more files, and what the summary shows",
    flags: ["csv", "out", "summary-export", "summary-mode", "all-steps", "no-samples", "progress-interval"],
  },
  scripts: { summary: "k6's options for a script", flags: namesOf(SCRIPT_OPTIONS) },
  tools: {
    summary: "Locust, JMeter, Artillery, and the files of a test",
    flags: [...namesOf(PROGRAM_INPUTS), "max-files-size", ...namesOf(ARTILLERY_OPTIONS)],
  },
  swarm: {
    summary: "runs with --to",
    flags: ["token-file", "kube-context", "operator-key", "min-agents", "queue", "key", "own-run", "env-prefix"],
  },
  local: {
    summary: "the agents of a run without --to",
    flags: ["agents", "workers", "timing", "script-memory", "swarm-key", "log-level"],
  },
  metrics: { summary: "pushing to Prometheus or OpenTelemetry", flags: namesOf(PUSH) },
};
