// Builds a plan from a socket or broker URL on the command line. The plan opens N connections, and each connection
// sends R messages a second.

import { usageError } from "../../../../common/errors.ts";
import type { SourceValues } from "../../../../loader/options/source-options.ts";
import type { UrlRequest, Written } from "../../../../plan/protocols/protocol.ts";
import { PROTOCOLS, SCHEMES, protocolOfScheme } from "../../../../plan/protocols/protocols.ts";
import { STAMP_BYTES, STAMP_MARKER } from "../../../../plan/syntax/ledger.ts";
import { formatDuration } from "../../../../plan/syntax/units.ts";
import { planNameOf } from "../../../../plan/url-test.ts";
import { DEFAULT_DURATION_MS, loadOf } from "./url-plan.ts";

const DEFAULT_PAYLOAD_BYTES = 128;
/** Subscribers start this long before the publishers and stop this long after them, so that no message is missed. */
const SUBSCRIBER_MARGIN_MS = 2000;

export function planOfMessageUrl(url: URL, values: SourceValues): Written {
  const protocol = protocolOfScheme(url.protocol);
  const definition = protocol === undefined ? undefined : PROTOCOLS[protocol];
  if (definition?.scenarioOfUrl === undefined) {
    const known = Array.from(SCHEMES.keys(), (scheme) => `${scheme}//`).join(", ");
    throw usageError(`${url.protocol}// is not a supported scheme`, `Use one of ${known}.`);
  }
  const scenarioOf = (subscribes: boolean): Written => {
    const scenario = definition.scenarioOfUrl!({ ...requestOf(url, values), subscribes });
    const { timeout = null } = values;
    return timeout === null ? scenario : { ...scenario, defaults: { timeout: formatDuration(timeout) } };
  };
  const plan = { name: planNameOf(url), target: `${url.protocol}//${url.host}` };
  const { subscribers = null, requests = null, duration = null } = values;
  const load = { ...loadOfConnections(values), ...scenarioOf(false) };
  if (subscribers === null) return { ...plan, scenarios: { default: load } };
  if (requests !== null) throw usageError("--subscribers cannot be used with --requests", "Give --duration instead.");
  const lengthMs = (duration ?? DEFAULT_DURATION_MS) + 2 * SUBSCRIBER_MARGIN_MS;
  const listening = { executor: "constant-vus", vus: subscribers, duration: formatDuration(lengthMs) };
  const scenarios = {
    subscribers: { ...listening, ...scenarioOf(true) },
    default: { ...load, startTime: formatDuration(SUBSCRIBER_MARGIN_MS) },
  };
  return { ...plan, scenarios };
}

/** Returns the scenario's executor settings. With `--vus`, each connection sends as fast as it can. */
function loadOfConnections(values: SourceValues): Written {
  const { rate = null, vus = null, "rate-per-connection": each = null } = values;
  if (each !== null && (rate ?? vus) !== null)
    throw usageError(
      `--rate-per-connection and --${rate === null ? "vus" : "rate"} cannot be used together`,
      "Choose one.",
    );
  if (vus !== null) return loadOf(values);
  if ((values["spawn-rate"] ?? null) !== null)
    throw usageError("--spawn-rate needs --vus here", "Each of --connections opens with its first message.");
  const connections = values.connections ?? 1;
  const total = rate ?? Number((connections * (each ?? 1)).toPrecision(12));
  return { ...loadOf({ ...values, connections: null, rate: total }), connections };
}

function requestOf(url: URL, values: SourceValues): Omit<UrlRequest, "subscribes"> {
  const login = (flag: "username" | "password"): Partial<UrlRequest> => {
    const given = values[flag] ?? null;
    if (given !== null && url[flag] !== "")
      throw usageError(`both the URL and --${flag} give a ${flag}`, "Choose one.");
    return given === null && url[flag] === "" ? {} : { [flag]: given ?? decoded(url[flag]) };
  };
  if (url.hash !== "" || url.href.endsWith("#"))
    throw usageError("the URL must not have a #fragment", "Write %23 for a #.");
  return {
    url,
    topic: decoded(url.pathname.slice(1)),
    ...login("username"),
    ...login("password"),
    ...(typeof values.ack === "string" ? { ack: values.ack } : {}),
    payload: payloadOf(values),
  };
}

/** Percent-decodes part of a URL. The error message does not quote `text`, which may be a password. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw usageError("the URL has a % that begins no valid escape", "Write %25 for a %.");
  }
}

function payloadOf(values: SourceValues): UrlRequest["payload"] {
  const { body = null, "body-file": bodyFile = null, "payload-size": size = null, subscribers = null } = values;
  if ([body, bodyFile, size].filter((each) => each !== null).length > 1)
    throw usageError("only one of --payload-size, --body and --body-file can be used", "Choose one.");
  const isStamped =
    bodyFile === null && (body?.includes(STAMP_MARKER) ?? (size ?? DEFAULT_PAYLOAD_BYTES) > STAMP_BYTES);
  if (subscribers !== null && !isStamped) {
    const hint = `Give a --payload-size above ${STAMP_BYTES}, or a --body that contains ${STAMP_MARKER}.`;
    throw usageError("--subscribers needs messages that can carry a stamp", hint);
  }
  return body !== null ? { message: body } : bodyFile !== null ? { bodyFile } : { size: size ?? DEFAULT_PAYLOAD_BYTES };
}
