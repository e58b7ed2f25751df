// Builds the URL of a distributed trace from the link template in a test's settings.

import { webLinkOf } from "./web-link.ts";

const PLACEHOLDER = "{traceId}";

export function isTraceLink(template: string): boolean {
  return template.includes(PLACEHOLDER) && webLinkOf(template.replaceAll(PLACEHOLDER, "0")) !== null;
}

export const TRACE_LINK_RULE = `an http or https URL that contains ${PLACEHOLDER} and no user name or password`;

/** Returns null if there is no valid template. A summary may come from any file, so both arguments are untrusted. */
export function traceUrlOf(template: string | undefined, traceId: string): string | null {
  if (template === undefined || !isTraceLink(template)) return null;
  return URL.parse(template.replaceAll(PLACEHOLDER, encodeURIComponent(traceId.toWellFormed())))?.href ?? null;
}
