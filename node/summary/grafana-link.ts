// Builds the links to the dashboards in Grafana.

import type { Grafana } from "../core/records.ts";
import type { Summary } from "../core/summary-type.ts";
import { type GrafanaRange, grafanaRangeOf } from "./grafana-range.ts";

/** Returns the link to the list of runs. */
export function grafanaHomeOf(grafanaUrl: string): string {
  return dashboardUrl(grafanaUrl, "loadswarm-runs").href;
}

/** Returns the link to a run's overview. Without a range, the dashboard opens with its own. */
export function grafanaLinkOf(grafanaUrl: string, run: string, range: GrafanaRange | null): string {
  const url = dashboardUrl(grafanaUrl, "loadswarm-run");
  url.searchParams.set("var-run_id", run);
  if (range !== null) {
    url.searchParams.set("from", String(range.fromMs));
    url.searchParams.set("to", String(range.toMs ?? "now"));
  }
  return url.href;
}

/** `grafana` comes from the run's record and not from this agent's flags, so that every agent gives the same link. */
export function withGrafanaLink(summary: Summary, grafana: Grafana | undefined): Summary {
  if (grafana === undefined) return summary;
  return { ...summary, grafanaLink: grafanaLinkOf(grafana.url, summary.run, grafanaRangeOf(summary, grafana.pushMs)) };
}

/** The query stays, because it may choose an organisation or a data source. */
function dashboardUrl(grafanaUrl: string, uid: string): URL {
  const url = new URL(grafanaUrl);
  url.pathname = `${url.pathname.replace(/\/+$/, "")}/d/${uid}`;
  url.hash = "";
  return url;
}
