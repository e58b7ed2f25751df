// Names the test of a bare URL, and recognises it in a plan or a summary. Its name has only the host, so its request
// tells it from the other tests of that host.

import type { Plan } from "./types.ts";

/** A longer request is cut, because it is shown in lists and sent as a label. */
const MAX_REQUEST_LENGTH = 120;

export function planNameOf(url: URL): string {
  return url.host.replace(/[^A-Za-z0-9._-]+/g, "-").slice(0, 64) || "url";
}

/** Returns the method and path, as in `GET /search`, if the test is that of a bare URL. `steps` has the steps' names. */
export function urlRequestOf(name: string, [target = ""]: readonly string[], steps: readonly string[]): string | null {
  const url = URL.parse(target);
  if (url === null || planNameOf(url) !== name || steps.length !== 1) return null;
  const request = steps[0]!.replace(target, "").replace(/\?.*/s, "");
  // A file of URLs has the same name, and a variable in place of the URL.
  return request.includes(" {{") ? null : request.slice(0, MAX_REQUEST_LENGTH);
}

/** Returns the field `request` of a summary or a listed run. */
export function requestOfPlan({ name, targets, scenarios }: Plan): { request?: string } {
  const flow = scenarios.find((scenario) => scenario.name === "default")?.flow ?? [];
  const steps = flow.flatMap((step) => (step.kind === "request" ? step.name : []));
  const request = urlRequestOf(name, targets, steps);
  return request === null ? {} : { request };
}
