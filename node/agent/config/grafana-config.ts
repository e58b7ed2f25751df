// Validates --grafana-url, and decides whether the runs of an agent link to Grafana.

import { invalidConfig } from "../../common/errors.ts";
import { MAX_GRAFANA_URL_LENGTH } from "../../core/limits.ts";
import type { Grafana } from "../../core/records.ts";
import type { CheckedRemoteWrite } from "../../outputs/remote-write/settings.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { CheckedOtlp } from "./otlp-config.ts";
import { checkPushUrl } from "./push-target.ts";

const HINTS = {
  example: "https://grafana.example.com",
  login: "leave it out; Grafana asks each user to log in",
};

export const NO_GRAFANA_LINKS =
  "runs link to Grafana only if the agents push loadswarm's own metrics, as they do with --remote-write-url";

export interface CheckedGrafana {
  /** Null if runs get no link. */
  readonly grafana: Grafana | null;
  readonly grafanaWarning: string | null;
}

/** Returns the URL in its normal form. Throws CONFIG_INVALID. */
export function checkGrafanaUrl(text: string): string {
  const { href, pathname } = checkPushUrl(text, "--grafana-url", HINTS);
  if (maskUrl(href) !== href)
    throw invalidConfig("--grafana-url contains a credential, which would appear in every report", HINTS.login);
  const hint = `give the address of Grafana itself, such as ${HINTS.example}`;
  if (href.length > MAX_GRAFANA_URL_LENGTH)
    throw invalidConfig(`--grafana-url has more than ${MAX_GRAFANA_URL_LENGTH} characters`, hint);
  if (/\/d\/./.test(pathname)) throw invalidConfig("--grafana-url is the address of a dashboard", hint);
  return href;
}

/**
 * An agent that pushes nothing makes no links, because they would open empty dashboards. That is no error, since the URL
 * may come from a config file that serves other runs too. Throws CONFIG_INVALID.
 */
export function checkGrafana(
  text: string | null,
  remoteWrite: CheckedRemoteWrite | null,
  otlp: CheckedOtlp | null,
): CheckedGrafana {
  if (!text) return { grafana: null, grafanaWarning: null };
  const url = checkGrafanaUrl(text);
  const pushMs = pushMsOf(remoteWrite, otlp);
  if (pushMs === 0) return { grafana: null, grafanaWarning: NO_GRAFANA_LINKS };
  return { grafana: { url, pushMs }, grafanaWarning: null };
}

/** Returns the longest interval at which an agent pushes the series of the dashboards, or 0 if it pushes none. */
export function pushMsOf(remoteWrite: CheckedRemoteWrite | null, otlp: CheckedOtlp | null): number {
  const ofRemoteWrite = remoteWrite !== null && remoteWrite.names !== "k6" ? remoteWrite.intervalMs : 0;
  return Math.max(ofRemoteWrite, otlp?.url ? otlp.intervalMs : 0);
}
