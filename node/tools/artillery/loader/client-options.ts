// Validates the options and headers that Artillery passes to its HTTP and WebSocket clients. Each one is either
// supported (some only when the file runs as a script) or refused.

import { REQUEST_OPTIONS, SOCKET_OPTIONS, TLS_OPTIONS, unsupportedSocketOptions } from "../plan/client-options.ts";
import { mapOf, type Values } from "../plan/values.ts";
import type { Place } from "./notes.ts";

/** Options of tough-cookie that would make the cookie jar stricter. They are refused, as a plan's jar has neither. */
const STRICTER_JAR = { allowSpecialUseDomain: false, prefixSecurity: "strict" };

export function checkClients(config: Values, at: Place): void {
  const http = mapOf(config["http"]);
  if (http["pool"]) at.below("http", "pool").noteForPlan("the plan's users share connections, but without this limit");
  for (const [key, value] of Object.entries(STRICTER_JAR))
    if (mapOf(http["cookieJarOptions"])[key] === value)
      at.below("http", "cookieJarOptions", key).refuseRun(`cannot be ${value}`);
  checkHeaders(mapOf(config["defaults"]), at.below("defaults"));
  checkHeaders(mapOf(http["defaults"]), at.below("http", "defaults"));
  checkSocketOptions(mapOf(config["ws"]), ["timeout"], at.below("ws"));
}

export function checkRequestOptions(options: Values, at: Place): void {
  needScriptFor(REQUEST_OPTIONS, options, at);
  checkHeaders(options, at);
  if ("timeout" in options) at.below("timeout").note("has no effect, as under Artillery; set config.http.timeout");
  for (const key of Object.keys(mapOf(options["https"])).filter((each) => !TLS_OPTIONS.includes(each)))
    at.below("https", key).refuseRun(`is not supported; https takes ${TLS_OPTIONS.join(", ")}`);
}

/** `own` lists further valid keys, which Artillery reads itself instead of passing them to the client. */
export function checkSocketOptions(options: Values, own: readonly string[], at: Place): void {
  needScriptFor(SOCKET_OPTIONS, options, at);
  at.noteOthers(options, ["headers", "subprotocols", ...own, ...SOCKET_OPTIONS]);
  for (const key of unsupportedSocketOptions(options)) at.below(key).refuseRun("is not supported for a WebSocket");
  for (const key of Object.keys(mapOf(options["proxy"])).filter((each) => each !== "url"))
    at.below("proxy", key).refuseRun("is not supported; a proxy takes only its url, which may have credentials");
}

function needScriptFor(keys: readonly string[], options: Values, at: Place): void {
  for (const key of keys)
    if (key === "rejectUnauthorized" ? options[key] === false : options[key])
      at.below(key).noteForPlan("has no effect in the plan");
}

function checkHeaders({ headers }: Values, at: Place): void {
  for (const name of Object.keys(mapOf(headers)).filter((each) => each.toLowerCase() === "transfer-encoding"))
    at.below("headers", name).refuseRun("cannot be sent, because loadswarm frames its requests itself; remove it");
}
