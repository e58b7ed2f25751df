// Translates the K6_PROMETHEUS_RW_ variables into our remote write options.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkRemoteWrite } from "../../../agent/config/remote-write-config.ts";
import { PUSH, pushConfig } from "../../../cli/args/push-options.ts";
import { warn } from "../../../cli/warnings.ts";
import { invalidConfig } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { truthOf } from "../../../common/truth.ts";
import { K6_SIGV4_VARIABLES } from "../../../outputs/remote-write/receiver-settings.ts";
import type { CheckedRemoteWrite } from "../../../outputs/remote-write/settings.ts";
import { outputsOf, REMOTE_WRITE } from "../../../outputs/samples/table.ts";
import { intervalMsOf } from "../../../outputs/samples/variables.ts";

type PushValues = Parameters<typeof pushConfig>[0];

/** The keys are the names of our options. A key is absent if no variable sets it. */
export type RemoteWriteValues = { -readonly [Name in keyof PushValues]?: PushValues[Name] };

const PREFIX = REMOTE_WRITE.prefix;
/** k6's default URL for remote write. */
const DEFAULT_URL = "http://localhost:9090/api/v1/write";

const VARIABLES: Readonly<Record<string, (value: string) => RemoteWriteValues>> = {
  SERVER_URL: (url) => ({ "remote-write-url": url }),
  PUSH_INTERVAL: (text) => ({ "remote-write-interval": intervalMsOf(text, `${PREFIX}PUSH_INTERVAL`) }),
  USERNAME: (user) => ({ "remote-write-user": user }),
  PASSWORD: (password) => ({ "remote-write-password-file": privateFile(password) }),
  BEARER_TOKEN: (token) => ({ "remote-write-token-file": privateFile(token) }),
  CLIENT_CERTIFICATE: (file) => ({ "remote-write-cert": file }),
  CLIENT_CERTIFICATE_KEY: (file) => ({ "remote-write-key": file }),
  INSECURE_SKIP_TLS_VERIFY: (text) => ({ "remote-write-insecure": truthOf(text) === true }),
  TREND_AS_NATIVE_HISTOGRAM: (text) => ({ "remote-write-histograms": truthOf(text) ? "native" : "classic" }),
  HTTP_HEADERS: (text) => ({ "remote-write-header": text.split(",").map((pair) => pair.replace(":", "=")) }),
  TREND_STATS: (list) => ({ "remote-write-trend-stats": list }),
  // This sets no option. prometheus.ts reads it for k6's series. loadswarm's own series always get stale markers.
  STALE_MARKERS: () => ({}),
  // No option is needed: prometheus.ts reads LABELS itself, and remote-write-config.ts reads the others.
  LABELS: () => ({}),
  PROXY: () => ({}),
  TLS_MINIMUM_VERSION: () => ({}),
  SIGV4_TOKEN: () => ({}),
};

/**
 * Returns the option overrides that make local agents use remote write, or `{}` if `--out` does not ask for it.
 * @throws LoadswarmError USAGE for an unknown output, CONFIG_INVALID for a bad variable
 */
export function remoteWriteOf(out: readonly string[], io: Pick<Io, "env" | "stderr">): RemoteWriteValues {
  return outputsOf(out, io.env).some(({ kind }) => kind === REMOTE_WRITE) ? remoteWriteVariables(io) : {};
}

/** Returns the settings with which the command itself pushes k6's series. @throws LoadswarmError CONFIG_INVALID */
export function remoteWriteSettings(io: Pick<Io, "env" | "stderr">): CheckedRemoteWrite {
  const defaults = Object.fromEntries(PUSH.map((option) => [option.name, option.default]));
  const values = { ...defaults, "remote-write-histograms": "classic", ...remoteWriteVariables(io) };
  return checkRemoteWrite(pushConfig(values as PushValues).remoteWrite, io.env)!;
}

function remoteWriteVariables(io: Pick<Io, "env" | "stderr">): RemoteWriteValues {
  const values: RemoteWriteValues = { "remote-write-url": DEFAULT_URL };
  const headers: string[] = [];
  for (const [variable, value] of Object.entries(io.env)) {
    if (!variable.startsWith(PREFIX) || !value) continue;
    const name = variable.slice(PREFIX.length);
    if (name.startsWith("HEADERS_")) headers.push(`${name.slice("HEADERS_".length)}=${value}`);
    else if (K6_SIGV4_VARIABLES.includes(variable)) values["remote-write-auth"] = "sigv4";
    else if (Object.hasOwn(VARIABLES, name)) Object.assign(values, VARIABLES[name]!(value));
    else warn(`${variable} has no effect`, io);
  }
  const missing = K6_SIGV4_VARIABLES.filter((variable) => !io.env[variable]);
  if (values["remote-write-auth"] !== undefined && missing.length > 0)
    throw invalidConfig(`signing with SigV4 also needs ${missing.join(" and ")}`, "Set all three variables, or none.");
  if (!/^[a-z\d-]*$/.test(io.env[`${PREFIX}SIGV4_REGION`] ?? ""))
    throw invalidConfig(`${PREFIX}SIGV4_REGION is not a region`, "For example: eu-west-1");
  if (headers.length > 0) values["remote-write-header"] = [...(values["remote-write-header"] ?? []), ...headers];
  return values;
}

/** Writes a secret to an owner-only file that is deleted at exit, because agents read credentials only from files. */
function privateFile(secret: string): string {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "credential"), secret, { mode: 0o600 });
  return join(folder, "credential");
}
