// Builds the URL of a distributed trace from the link template in a test's settings.

const PLACEHOLDER = "{traceId}";

/** Accepts only HTTP(S) links without credentials: reports are shared, so a link must not run code or leak a password. */
export function isTraceLink(template: string): boolean {
  const url = /^https?:\/\//i.test(template) ? URL.parse(template.replaceAll(PLACEHOLDER, "0")) : null;
  return url !== null && url.username + url.password === "" && template.includes(PLACEHOLDER);
}

export const TRACE_LINK_RULE = `an http or https URL that contains ${PLACEHOLDER} and no user name or password`;

/** Returns null if there is no valid template. A summary may come from any file, so both arguments are untrusted. */
export function traceUrlOf(template: string | undefined, traceId: string): string | null {
  if (template === undefined || !isTraceLink(template)) return null;
  return URL.parse(template.replaceAll(PLACEHOLDER, encodeURIComponent(traceId.toWellFormed())))?.href ?? null;
}
