// Defines the schema of a scenario's HTTP settings.

import { parseAddressRanges } from "../syntax/address-ranges.ts";
import { bad, good, type Read, shown } from "../syntax/read-result.ts";
import { flag, integer, leaf, list, oneOf, oneOfValues, optional, struct } from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readPositiveDuration } from "../syntax/units.ts";

/** The most pipelined requests per connection. A higher value would measure the target's queue, not the target. */
const MAX_PIPELINING = 100;
/** Limits HTTP/2 `streams`, because the open streams are searched for every frame. Servers default to 100 to 250. */
const MAX_STREAMS = 1_000;
/** Browsers follow at most this many redirects. */
export const MAX_REDIRECTS = 20;
const MAX_ADDRESS_RANGES = 1_000;

/** Rejects a bare number as ambiguous: servers state this timeout in seconds, but plans use milliseconds. */
function readIdleTimeout(input: unknown): Read<unknown> {
  if (typeof input === "number") return bad(`must have a unit, such as 4s or 500ms, but is ${shown(input)}`);
  return readPositiveDuration(input);
}

function readAddressRange(input: unknown): Read<unknown> {
  if (typeof input === "string" && parseAddressRanges(input) !== null) return good(input);
  return bad(
    `must be an address, a range such as 10.0.0.5-10.0.0.9 or a block such as 10.0.1.0/24, but is ${shown(input)}`,
  );
}

/** Returns an error message for each combination of settings that conflict. */
function conflicts(input: Readonly<Record<string, unknown>>): string[] {
  const has = (key: string): boolean => Object.hasOwn(input, key);
  const { client, version, close } = input;
  const errors = ["version", "streams", "pipelining", "close"]
    .filter((key) => client === "undici" && has(key))
    .map((key) => `has ${key}, which is not supported with client: undici; remove one of them`);
  if (errors.length > 0) return errors;
  if (has("streams") && version !== 2 && version !== "auto") {
    errors.push("has streams, which HTTP/1.1 does not have; add version: 2 or version: auto");
  }
  if (has("streams") && has("close") && close !== "keep") {
    errors.push("has streams but closes the connection after each response; remove streams or close");
  }
  if (has("pipelining") && version === 2)
    errors.push("has pipelining, which HTTP/2 does not have; use streams instead");
  return errors;
}

const ENTRIES = {
  version: optional(
    oneOfValues(
      [1.1, 2, "auto"],
      "1.1, 2 or auto",
      "The HTTP version. `2` uses ALPN with TLS and prior knowledge without. `auto` lets a TLS target choose and " +
        "uses 1.1 without TLS. Default: `1.1`.",
    ),
  ),
  streams: optional(
    integer(
      "The number of concurrent requests on one HTTP/2 connection, as far as the target allows. Default: `1`, or " +
        "up to 100 once a load thread has 64 connections for an arrival rate without `maxVUs`.",
      1,
      MAX_STREAMS,
    ),
  ),
  client: optional(
    oneOf(
      ["own", "undici"],
      "The HTTP client: the built-in one, or undici, which needs about twice the CPU time. Default: `own`.",
    ),
  ),
  pipelining: optional(
    integer(
      "The number of HTTP/1.1 requests that may await a response on one connection. Default: `1`.",
      1,
      MAX_PIPELINING,
    ),
  ),
  close: optional(
    oneOf(
      ["keep", "close", "rst"],
      "What happens to a connection after a response. `keep` reuses it, `close` closes it, and `rst` resets it so " +
        "that no port stays in TIME_WAIT. Default: `keep`.",
    ),
  ),
  pool: optional(
    oneOf(
      ["shared", "per-vu", "per-iteration"],
      "Who shares a connection: all VUs of a load thread, the iterations of one VU, or the requests of one " +
        "iteration. Default: `shared`.",
    ),
  ),
  idleTimeout: optional(
    leaf(
      readIdleTimeout,
      { type: "string", pattern: DURATION_PATTERN },
      "A connection that has been idle for this long is not used again. Set it a little below the target's " +
        "keep-alive timeout. Default: what the target announces or is seen to do, and at most 30 to 60 s.",
    ),
  ),
  localAddresses: optional(
    list(
      "The source addresses that new connections take in turn. Every agent must have all of them. Default: the " +
        "system chooses.",
      leaf(readAddressRange, { type: "string" }, "An IP address, a range of them, or a CIDR block."),
      1,
      MAX_ADDRESS_RANGES,
    ),
  ),
  redirects: optional(
    integer(
      "The maximum number of redirects that a request follows, and only to targets of the plan. A request that needs " +
        "more fails. Default: `0`. With `0`, a redirect fails, unless `expect.status` lists it.",
      0,
      MAX_REDIRECTS,
    ),
  ),
  cookies: optional(flag("If false, an iteration does not send back the cookies that it receives. Default: `true`.")),
  secureLoopback: optional(
    flag("If false, `Secure` cookies need TLS even for `localhost` and loopback addresses. Default: `true`."),
  ),
};

export const HTTP = struct("The HTTP settings of the scenario.", ENTRIES, conflicts);
