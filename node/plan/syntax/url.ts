// Which URLs a plan may name: origins as targets, and step URLs that lie on one of them.

import { type Read, bad, good, shown } from "./read-result.ts";
import { didYouMean } from "./suggest.ts";
import { type TemplatePart, mapLiterals } from "./template.ts";

const SCHEMES = ["http:", "https:"];
/** Of targets that are sent messages; those without a port of their own have to name it. */
const MESSAGE_PORTS: Readonly<Record<string, string>> = {
  "tcp:": "",
  "tls:": "",
  "udp:": "",
  "mqtt:": "1883",
  "mqtts:": "8883",
};
export const MESSAGE_SCHEMES = { send: ["tcp:", "tls:", "udp:"], publish: ["mqtt:", "mqtts:"] } as const;
const SCHEME = /^([A-Za-z][A-Za-z0-9+.-]*):/;

/** An origin such as `http://127.0.0.1:8080` or `tcp://127.0.0.1:18000`, normalised as the WHATWG URL standard does. */
export function readOrigin(input: unknown): Read<string> {
  const help = `must be an origin such as http://127.0.0.1:8080, is ${shown(input)}`;
  if (typeof input !== "string" || input.length > 1_000) return bad(help);
  const url = URL.parse(input);
  if (url === null) return bad(help);
  const usualPort = MESSAGE_PORTS[url.protocol];
  if (!SCHEMES.includes(url.protocol) && usualPort === undefined) {
    return bad(
      `must begin with http://, https://, ${Object.keys(MESSAGE_PORTS)
        .map((scheme) => `${scheme}//`)
        .join(", ")}, is ${shown(input)}`,
    );
  }
  if (url.username !== "" || url.password !== "") {
    return bad("must not carry credentials: send them as a header of the step instead");
  }
  if (!["", "/"].includes(url.pathname) || url.search !== "" || url.hash !== "") {
    return bad(
      `must end after the port (${url.protocol}//${url.host}); the path belongs into the steps, is ${shown(input)}`,
    );
  }
  return usualPort === undefined ? good(url.origin) : readMessageTarget(url, usualPort);
}

/** Of a target as `readOrigin` returns it: requests go there, not messages. */
export function isHttpTarget(target: string): boolean {
  return /^https?:/.test(target);
}

function readMessageTarget({ protocol, host, port }: URL, usualPort: string): Read<string> {
  // The standard normalises hosts only where it knows the scheme.
  const hostname = URL.parse(`http://${host}`)?.hostname ?? "";
  if (hostname === "") return bad(`must name a host, such as ${protocol}//127.0.0.1:18000`);
  if (port === "0" || (port === "" && usualPort === ""))
    return bad(`must name its port, such as ${protocol}//${hostname}:18000`);
  return good(`${protocol}//${hostname}:${port || usualPort}`);
}

/**
 * Checks a step's URL template against the plan's targets and percent-encodes its literal text. Where a variable
 * stands in the origin itself, only the agent can check it, when the variable has a value. `targets` null: not known.
 */
export function readStepUrl(parts: readonly TemplatePart[], targets: readonly string[] | null): Read<string> {
  if (targets !== null && !targets.some(isHttpTarget)) {
    return bad("has nowhere to go: the plan has no target that begins with http:// or https://");
  }
  const encoded = mapLiterals(parts, (text) => text.toWellFormed().replace(/[^\x21-\x7e]+/g, encodeURIComponent));
  const first = parts[0];
  if (typeof first !== "string") return good(encoded);
  if (first.includes("\\")) return bad("must not contain a backslash; write %5C");
  const literals = parts.filter((part) => typeof part === "string");
  if (literals.some((part) => part.includes("#")))
    return bad("must not have a #fragment: it is never sent; write %23 for the sign");
  const scheme = SCHEME.exec(first)?.[1];
  if (scheme === undefined) {
    if (first.startsWith("/") && !first.startsWith("//")) return good(encoded);
    return bad(`must be an absolute URL or begin with one "/", is ${shown(first)}`);
  }
  if (!SCHEMES.includes(`${scheme.toLowerCase()}:`))
    return bad(`must begin with / or http:// or https://, is ${shown(first)}`);
  return checkOrigin(first, parts.length === 1, targets) ?? good(encoded);
}

/** What is wrong with the origin of an absolute URL; null if nothing, or if it cannot be known yet. */
function checkOrigin(text: string, whole: boolean, targets: readonly string[] | null): Read<never> | null {
  const match = /^[A-Za-z]+:\/\/([^/?]*)([/?]?)/.exec(text);
  if (match === null) return bad(`must have two slashes after the scheme, is ${shown(text)}`);
  if (match[2] === "" && !whole) return null;
  const url = URL.parse(match[0]);
  if (url === null) return bad(`must be a URL, is ${shown(text)}`);
  if (url.username !== "" || url.password !== "") {
    return bad("must not carry credentials: send them as a header of the step instead");
  }
  if (targets === null || targets.includes(url.origin)) return null;
  const hint = didYouMean(url.origin, targets);
  return bad(
    `must lie on a target of the plan (${targets.join(", ")}), is on ${url.origin}${hint}; add it there if it is meant`,
  );
}
