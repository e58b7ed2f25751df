// Finds the hosts of a locustfile, which are checked against the allow-list before any user starts.

import { LoadswarmError } from "../../../common/errors.ts";
import { readTarget } from "../../../plan/protocols/protocols.ts";
import { maskUrl } from "../../../plan/syntax/secrets.ts";
import type { UserClass } from "./inspection.ts";

/**
 * Returns the plan's targets. A client of the user's own may take any text as its host, and only its connections are
 * checked then. `flag` is how the user gives a host.
 * @throws LoadswarmError USAGE if an HTTP user has no host, or one that is no URL
 */
export function targetsOf(classes: readonly UserClass[], given: string | undefined, flag: string): string[] {
  for (const { name, host: own, needsHost } of classes) {
    const host = given ?? own;
    if (!needsHost || /^https?:\/\/./i.test(host ?? "")) continue;
    if (host === null) {
      const hint = `Add ${flag} http://HOST:PORT, or give the class an attribute host.`;
      throw new LoadswarmError("USAGE", `the user class ${name} has no host`, hint);
    }
    // With an empty host, the tasks name whole URLs.
    if (host === "") continue;
    const message = `the host ${maskUrl(host)} of the user class ${name} is not a URL`;
    throw new LoadswarmError("USAGE", message, "Put http:// or https:// before it.");
  }
  return [...new Set(classes.flatMap(({ host }) => originOf(given ?? host ?? "") ?? []))];
}

export function originOf(host: string): string | null {
  const url = URL.parse(host.includes("://") ? host : `tcp://${host}`);
  if (url === null || url.hostname === "") return null;
  if (/^https?:$/.test(url.protocol)) return url.origin;
  return url.port !== "" && readTarget(`tcp://${url.host}`).ok ? `tcp://${url.host}` : null;
}
