// Validates the settings for pushing metrics by Prometheus remote write.

import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { invalidConfig } from "../../common/errors.ts";
import { readOptionFile } from "../../common/option-file.ts";
import { checkedProxy, proxyFor } from "../../common/push-proxy.ts";
import { decodeText } from "../../common/text-encoding.ts";
import type { Detail } from "../../metrics/catalogue/run-readings.ts";
import { TREND_STATS_HINT, trendStatsOf } from "../../metrics/samples/trend-stats.ts";
import { awsIdentity } from "../../outputs/remote-write/aws-identity.ts";
import { azureIdentity } from "../../outputs/remote-write/azure-identity.ts";
import {
  type CloudIdentity,
  type IdentityUse,
  K6_SIGV4_VARIABLES,
  OWN_HEADERS,
  type ReceiverSettings,
} from "../../outputs/remote-write/receiver-settings.ts";
import { QUEUE } from "../../outputs/remote-write/send-queue.ts";
import type { HistogramMode } from "../../outputs/remote-write/series-table.ts";
import type { CheckedRemoteWrite } from "../../outputs/remote-write/settings.ts";
import { CLOUDS } from "../../plan/syntax/observe.ts";
import { checkPushInterval, checkPushUrl } from "./push-target.ts";

/** These are the remote write settings as the user gave them. Null and empty values mean "not set". */
export interface RemoteWriteConfig {
  readonly url: string | null;
  readonly intervalMs: number;
  readonly protocol: string;
  readonly histograms: string;
  readonly names?: string;
  readonly trendStats?: string;
  /** Samples that the receiver has not accepted are kept for this long. */
  readonly maxAgeMs: number;
  /** `sigv4` (AWS) or `azure`: the cloud identity with which pushes are authorized. */
  readonly auth?: string | null;
  /** The ARN of an AWS role to assume before pushing. It requires `sigv4`. */
  readonly role?: string | null;
  readonly user: string | null;
  readonly passwordFile: string | null;
  readonly tokenFile: string | null;
  /** Each extra header is written as `NAME=VALUE`. */
  readonly headers: readonly string[];
  readonly caFile: string | null;
  readonly certFile: string | null;
  readonly keyFile: string | null;
  readonly insecure: boolean;
}

const K6_PROXY = "K6_PROMETHEUS_RW_PROXY";
const K6_TLS_VERSION = "K6_PROMETHEUS_RW_TLS_MINIMUM_VERSION";

/** A longer `intervalMs` would mean fewer samples for the receiver, but wider time windows in the dashboards. */
export const REMOTE_WRITE_DEFAULTS = {
  intervalMs: 5000,
  protocol: "auto",
  histograms: "native",
  names: "loadswarm",
  trendStats: "p(99)",
  maxAgeMs: QUEUE.maxAgeMs,
  detail: "auto",
} as const;

/** Returns the validated remote write settings, or null if remote write is disabled. Throws CONFIG_INVALID. */
export function checkRemoteWrite(config: RemoteWriteConfig | null, env = process.env): CheckedRemoteWrite | null {
  if (config === null || config.url === null || config.url === "") return null;
  const url = checkPushUrl(config.url, "--remote-write-url", {
    example: "http://prometheus:9090/api/v1/write",
    login: "use --remote-write-user and --remote-write-password-file",
  });
  checkPushInterval(config.intervalMs, "--remote-write-interval");
  const pair = (config.certFile === null) === (config.keyFile === null);
  if (!pair)
    throw invalidConfig(
      "--remote-write-cert and --remote-write-key must be used together",
      "give both files, or neither",
    );
  const { names = REMOTE_WRITE_DEFAULTS.names, trendStats: list = REMOTE_WRITE_DEFAULTS.trendStats } = config;
  const trendStats = trendStatsOf(list);
  if (trendStats === null)
    throw invalidConfig(`${JSON.stringify(list)} is not a list of trend statistics`, TREND_STATS_HINT);
  const auth = authOf(config);
  return {
    ...(auth && { auth }),
    names: oneOf(names, ["loadswarm", "k6", "both"], "--remote-write-names"),
    trendStats,
    receiver: {
      url: url.href,
      ...connectionOf(url, env),
      headers: headersOf(config.headers),
      authorization: authorizationOf(config),
      ...(auth && { identity: cloudIdentity(auth, "push", url, env) }),
      ...certificatesOf(config),
      insecure: config.insecure,
    },
    intervalMs: config.intervalMs,
    protocol: oneOf(config.protocol, ["auto", "1.0", "2.0"], "--remote-write-protocol"),
    histograms: checkHistograms(config.histograms),
    maxAgeMs: config.maxAgeMs,
  };
}

/** k6's variables for these two settings have no option, and apply to the pushes alone. */
function connectionOf(url: URL, env: NodeJS.ProcessEnv): Pick<ReceiverSettings, "proxy" | "minTlsVersion"> {
  const { [K6_PROXY]: proxy, [K6_TLS_VERSION]: version } = env;
  return {
    proxy: proxy ? checkedProxy(proxy, K6_PROXY) : proxyFor(url, env),
    ...(version && { minTlsVersion: `TLSv${oneOf(version, ["1.2", "1.3"] as const, K6_TLS_VERSION)}` }),
  };
}

export function checkHistograms(kind: string): HistogramMode {
  return oneOf(kind, ["native", "classic"], "--remote-write-histograms");
}

export function checkDetail(detail: string): Detail | "auto" {
  return oneOf(detail, ["auto", "full", "lean"], "--metrics-detail");
}

function headersOf(entries: readonly string[]): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const entry of entries) {
    const [, name = "", value = ""] = /^([!#$%&'*+.^_`|~\w-]+)=(.*)$/.exec(entry) ?? [];
    if (name === "" || /[^\t\x20-\x7e]/.test(value)) {
      throw invalidConfig(
        // The error omits the header's value, which may be a secret and would end up in logs.
        `--remote-write-header ${JSON.stringify(/^[^=:\s]*/.exec(entry)![0])} is not a valid header`,
        "write NAME=VALUE, for example X-Scope-OrgID=team-a",
      );
    }
    if (OWN_HEADERS.includes(name.toLowerCase())) {
      throw invalidConfig(
        `the header ${name} belongs to the protocol and cannot be overridden`,
        "leave it out; to authenticate, use --remote-write-token-file or --remote-write-user",
      );
    }
    headers[name] = value;
  }
  return headers;
}

function authOf({ auth, role = null, user, tokenFile }: RemoteWriteConfig): CheckedRemoteWrite["auth"] {
  if (role && (auth !== "sigv4" || !/^arn:[\w-]+:iam::\d+:role\/\S+$/.test(role)))
    throw invalidConfig(
      "--remote-write-role needs --remote-write-auth sigv4 and the ARN of a role",
      "write arn:aws:iam::ACCOUNT:role/NAME",
    );
  if (!auth) return undefined;
  const cloud = oneOf(auth, CLOUDS, "--remote-write-auth");
  if (user !== null || tokenFile !== null)
    throw invalidConfig("--remote-write-auth cannot be used with a user or a token file", "give only one of them");
  return { cloud, role };
}

/** Throws CONFIG_INVALID if the environment lacks what the cloud needs. */
export function cloudIdentity(
  { cloud, role }: NonNullable<CheckedRemoteWrite["auth"]>,
  use: IdentityUse,
  url: URL,
  env: NodeJS.ProcessEnv,
): CloudIdentity {
  return cloud === "sigv4" ? awsIdentity(url, awsVariablesOf(env), role, use) : azureIdentity(env, use);
}

function awsVariablesOf(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const [region, id, secret] = K6_SIGV4_VARIABLES.map((name) => env[name]);
  if (!region || !id || !secret) return env;
  const token = env["K6_PROMETHEUS_RW_SIGV4_TOKEN"];
  return { AWS_REGION: region, AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token };
}

/** The credential files are read again before every push, because service account tokens rotate at run time. */
function authorizationOf({ user, passwordFile, tokenFile }: RemoteWriteConfig): ReceiverSettings["authorization"] {
  if (user !== null && tokenFile !== null)
    throw invalidConfig(
      "--remote-write-user and --remote-write-token-file cannot both be used",
      "give only one of them",
    );
  if ((user === null) !== (passwordFile === null)) {
    throw invalidConfig(
      "--remote-write-user and --remote-write-password-file must be used together",
      "give both, or neither",
    );
  }
  if (tokenFile !== null) {
    bearer(readSecret(tokenFile, "--remote-write-token-file"), tokenFile);
    return async () => bearer(decodeText(await readFile(tokenFile)), tokenFile);
  }
  if (user === null || passwordFile === null) return null;
  readSecret(passwordFile, "--remote-write-password-file");
  return async () => {
    const password = decodeText(await readFile(passwordFile)).replace(/\r?\n$|\r$/, "");
    return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
  };
}

/**
 * Builds the bearer header. The token is validated here because after undici has rejected an invalid header, later
 * requests on the same pool never settle.
 */
function bearer(text: string, file: string): string {
  const token = text.trim();
  if (/^[\x21-\x7e]+$/.test(token)) return `Bearer ${token}`;
  throw invalidConfig(
    `--remote-write-token-file ${file} does not contain a valid token`,
    "put a single token in the file, on one line",
  );
}

/** Reads and validates the TLS files at startup. With an invalid file, every push would fail or trust no receiver. */
function certificatesOf({
  caFile,
  certFile,
  keyFile,
}: RemoteWriteConfig): Pick<ReceiverSettings, "ca" | "cert" | "key"> {
  const ca = caFile === null ? null : readSecret(caFile, "--remote-write-ca");
  const cert = certFile === null ? null : readSecret(certFile, "--remote-write-cert");
  const key = keyFile === null ? null : readSecret(keyFile, "--remote-write-key");
  try {
    if (ca !== null) new X509Certificate(ca);
  } catch (cause) {
    const hint = "give a PEM file, which starts with -----BEGIN CERTIFICATE-----";
    throw invalidConfig(`--remote-write-ca ${caFile} does not contain a certificate`, hint, cause);
  }
  try {
    // Loading node:tls takes 10 ms, so it is loaded only when there is a client certificate.
    if (cert !== null && key !== null) process.getBuiltinModule("node:tls").createSecureContext({ cert, key });
  } catch (cause) {
    const what = `--remote-write-cert ${certFile} and --remote-write-key ${keyFile} are not a certificate and its key`;
    throw invalidConfig(what, "give both in PEM format, and the key without a passphrase", cause);
  }
  return { ca, cert, key };
}

function readSecret(file: string, flag: string): string {
  return readOptionFile(flag, file, "check the path and the file's permissions");
}

function oneOf<T extends string>(text: string, choices: readonly T[], flag: string): T {
  const found = choices.find((choice) => choice === text);
  if (found === undefined)
    throw invalidConfig(`${flag} ${JSON.stringify(text)} is not a valid value`, `choose one of ${choices.join(", ")}`);
  return found;
}
