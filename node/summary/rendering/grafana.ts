// Shows a link to Grafana. It may come from any file or agent, so one that is unsafe is left out like a missing one.

import { webLinkOf } from "../../common/web-link.ts";
import type { ElementMaker } from "../markup.ts";

const TITLE = "Open in Grafana";

/** Returns the line that a command prints while it has no result yet. */
export function grafanaNote(untrusted: string | undefined): string | null {
  const link = webLinkOf(untrusted);
  return link === null ? null : `grafana: ${link}`;
}

/** The angle brackets allow parentheses in the URL. A backslash could escape the closing bracket. */
export function grafanaMarkdown(untrusted: string | undefined): string[] {
  const link = webLinkOf(untrusted);
  return link === null ? [] : [`[${TITLE}](<${link.replaceAll("\\", "%5C")}>)`];
}

/** Draws the link for the report and for the console. */
export function drawGrafanaLink<T>(make: ElementMaker<T>, untrusted: string | undefined): T[] {
  const href = webLinkOf(untrusted);
  return href === null ? [] : [make("a", { href, target: "_blank", rel: "noreferrer" }, TITLE)];
}
