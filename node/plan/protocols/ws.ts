// Defines the `ws` step, which opens a WebSocket connection if it has to, and then sends, waits and closes.

import { unescape } from "node:querystring";
import { usageError } from "../../common/errors.ts";
import { captures } from "../schema/capture.ts";
import { CHECKS, EXPECTED_STATUS, readIdentifier, TOKEN } from "../schema/expect.ts";
import { AUTH, COOKIES, QUERY, USES_DEFAULTS } from "../schema/parameters.ts";
import { SIZE, textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, headers, nameOfStep, readHeaderName, readTemplatesWithin, template } from "../schema/step.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/is-map.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { atMostOne, flag, integer, leaf, list, oneOf, optional, orMap } from "../syntax/schema-kit.ts";
import { present, readMatch, struct } from "../syntax/schema-kit.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { jsonTemplate } from "../syntax/template.ts";
import { WS_METRICS } from "../syntax/thresholds.ts";
import { isHttpTarget } from "../syntax/url.ts";
import type { MessageStep } from "../types.ts";
import { awaitedOf, templatesOfAwaited } from "./awaited.ts";
import { capturesOf, checksOf, type ExpectOptions } from "./checks.ts";
import { headersOf, shortened, urlOf } from "./http.ts";
import { cookiesOf, queryOf } from "./parameters.ts";
import { payloadOf } from "./payload.ts";
import { type ProtocolDefinition, type StepContext, templatesAt, templatesOfEntries } from "./protocol.ts";
import type { UrlRequest, Written } from "./protocol.ts";

export type WsSettings = {
  /** Identifies the connection. A VU's steps with the same value share one connection. */
  readonly connection: string;
  readonly keep: "iteration" | "vu";
  readonly subprotocols: readonly string[];
  readonly compresses: boolean;
  /** True if the step has handshake keys, such as `headers`. Otherwise a reconnect repeats the previous handshake. */
  readonly hasHandshake: boolean;
  readonly sends: boolean;
  /** The step waits for this many matching messages. */
  readonly messages: number;
  readonly closeCode: number | null;
};

const MESSAGES = ["send", "json", "size"];
const HANDSHAKE = ["headers", "query", "auth", "cookies", "subprotocols", "compression"];
const NORMAL_CLOSURE = 1000;

function readHandshakeHeader(input: unknown): Read<unknown> {
  if (!/^sec-websocket-(?:key|version|extensions)$/i.test(String(input))) return readHeaderName(input);
  return bad(`is set by the generator itself; leave ${String(input)} out`);
}

/** Accepts only the close codes that a client may send. RFC 6455, 7.4 reserves the rest. */
function readCloseCode(input: unknown): Read<unknown> {
  if (input === true || (typeof input === "number" && /^(?:100[0-37-9]|101[0-4]|[34]\d{3})$/.test(String(input))))
    return good(input);
  return bad(`must be true or a close code (1000 to 1003, 1007 to 1014, 3000 to 4999), but is ${shown(input)}`);
}

const ANY_MESSAGE = flag("If true, the step waits for the next message.");
const WAIT = struct("Tests that a message must pass, as under `expect`. Other messages are skipped.", {
  json: CHECKS.json,
  body: CHECKS.body,
  count: optional(integer("The number of such messages to wait for. Default: 1.", 1, 1_000_000_000)),
});

const STEP = struct(
  "A WebSocket step. It opens its connection unless that is open, and then sends, waits and closes as far as it says.",
  {
    ws: template(
      "The URL, as a template: a path on the first ws:// or wss:// target, or else on the first HTTP target, or an " +
        "absolute URL. A VU's steps whose URL is written alike share one connection.",
      8_192,
    ),
    name: optional(nameOfStep("`WS`, what the step does, and the URL")),
    connection: optional(
      leaf(readIdentifier, { type: "string" }, "A name that tells a VU's connections to the same URL apart."),
    ),
    keep: optional(
      oneOf(["iteration", "vu"], "How long the connection lasts. Default: `iteration`, but `vu` in `vuSetup`."),
    ),
    headers: optional(headers("The headers of the handshake. The values are templates.", readHandshakeHeader)),
    query: optional(QUERY),
    auth: optional(AUTH),
    cookies: optional(COOKIES),
    subprotocols: optional(
      list(
        "The subprotocols that the handshake offers.",
        leaf(readMatch(TOKEN, "the name of a subprotocol"), { type: "string" }, "The name of a subprotocol."),
        1,
        100,
      ),
    ),
    compression: optional(flag("If true, the handshake offers permessage-deflate. Default: false.")),
    defaults: optional(USES_DEFAULTS),
    send: optional(textOrBytes("A text message, as a template. Bytes are sent as a binary message.")),
    json: optional(leaf(readTemplatesWithin, {}, "A text message in JSON, of any shape. Its strings are templates.")),
    size: SIZE,
    wait: optional(
      orMap(
        "Waits for the next message, or for one that passes tests. Default: true if a check or capture reads a message.",
        ANY_MESSAGE,
        WAIT,
      ),
    ),
    close: optional(
      leaf(readCloseCode, { type: ["boolean", "integer"] }, "Closes the connection with this code, or with 1000."),
    ),
    expect: optional(
      struct("Checks on the awaited message. `status` and `headers` check the response to the handshake.", {
        status: EXPECTED_STATUS,
        ...CHECKS,
      }),
    ),
    capture: optional(captures(["json", "header", "regex", "css", "from"])),
    ...COMMON_KEYS,
  },
  (step) => [
    ...atMostOne(MESSAGES)(step),
    ...(step["wait"] === false && readsMessage(step) ? ["checks or captures a message, so it must wait for one"] : []),
  ],
);

export const WS: ProtocolDefinition<MessageStep<"ws">> = {
  keys: ["ws"],
  destination: "url",
  scenarioKeys: ["http", "connections"],
  metrics: [],
  noun: "WebSocket steps",
  hasStatus: true,
  schema: STEP,
  defaultName(step) {
    const url = step["ws"] as string;
    return [`WS ${actionOf(step)} ${shortened(url)}`, `WS ${actionOf(step)} ${shortened(maskUrl(url))}`];
  },
  templates: (step) => [
    ...templatesAt(step, ["ws", "send", "json", "auth"]),
    ...["query", "cookies", "headers"].flatMap((key) => templatesOfEntries(step, key)),
    ...templatesOfAwaited(step, "wait"),
  ],
  records: () => WS_METRICS,
  normalise(step, common, path, context, own = step) {
    const { json, send, size, wait, expect = {} } = step;
    const settings = settingsOf(own, path);
    return {
      ...common,
      protocol: "ws",
      method: actionOf(step),
      url: wsUrlOf(step["ws"] as string, [...path, "ws"], context),
      headers: headersOf(
        { headers: step["headers"] as Record<string, string>, auth: step["auth"] },
        path,
        context.problems,
      ),
      body: json !== undefined ? jsonTemplate(json) : typeof send === "string" ? send : null,
      ...(json === undefined ? {} : { bodyFormat: "json" }),
      ...payloadOf(step, "send"),
      ...queryOf(step),
      ...cookiesOf(step),
      checks: checksOf(common.name, expect as ExpectOptions),
      captures: capturesOf(step["capture"]),
      ...awaitedOf(common.name, wait),
      records: WS_METRICS,
      message: { awaitsReply: settings.messages > 0, settings, ...(typeof size === "number" && { sizeBytes: size }) },
    };
  },
  scenarioOfUrl,
};

function settingsOf(step: Written, path: Path): WsSettings {
  const { ws, connection = "", keep, subprotocols = [], compression, wait = readsMessage(step), close } = step;
  return {
    connection: `${String(connection)} ${String(ws)}`,
    keep: (keep as WsSettings["keep"] | undefined) ?? (path[2] === "vuSetup" ? "vu" : "iteration"),
    subprotocols: subprotocols as string[],
    compresses: compression === true,
    hasHandshake: present(step, HANDSHAKE).length > 0,
    sends: present(step, MESSAGES).length > 0,
    messages: isMap(wait) ? Number(wait["count"] ?? 1) : Number(wait),
    closeCode: close === true ? NORMAL_CLOSURE : ((close as number | undefined) ?? null),
  };
}

function readsMessage({ expect, capture }: Written): boolean {
  const readsBody = (each: unknown): boolean => isMap(each) && !("header" in each) && each["from"] !== "status";
  if (isMap(capture) && Object.values(capture).some(readsBody)) return true;
  return isMap(expect) && present(expect, ["json", "body", "bodySize"]).length > 0;
}

function actionOf(step: Written): string {
  const { sends, messages, closeCode } = settingsOf(step, []);
  return sends ? "SEND" : messages > 0 ? "WAIT" : closeCode === null ? "CONNECT" : "CLOSE";
}

/** Returns an absolute URL on a target. A ws:// URL may also lead to an HTTP target with the same host and port. */
function wsUrlOf(text: string, path: Path, { targets, problems }: StepContext): string {
  const asHttp = (url: string): string => url.replace(/^ws(?=s?:)/i, "http");
  const own = targets?.filter((target) => /^wss?:/.test(target)).map((target) => new URL(target).origin) ?? [];
  const origins = targets && [...own.map(asHttp), ...targets.filter(isHttpTarget)];
  if (origins?.length === 0) {
    const message =
      "has no matching target: the plan needs a target that begins with ws://, wss://, http:// or https://";
    problems.push({ path, message });
    return text;
  }
  const found: typeof problems = [];
  const url = urlOf(asHttp(text), origins, path, found);
  for (const { message } of found) problems.push({ path, message: message.replace(/\bhttp(?=s?:\/\/)/g, "ws") });
  if (url.startsWith("/")) return (own[0] ?? "") + url;
  const origin = URL.parse(/^https?:\/\/[^/?]*/i.exec(url)?.[0] ?? "")?.origin;
  const isOnHttp = origin === undefined ? own.length === 0 : targets?.includes(origin) === true;
  return isOnHttp ? url : url.replace(/^http(?=s?:)/i, "ws");
}

function scenarioOfUrl({ url, username, password = "", ack = "none", payload, subscribes }: UrlRequest): Written {
  if (subscribes) throw usageError("A WebSocket URL has no subscribers.", "Leave out --subscribers.");
  if (ack !== "none" && ack !== "reply") {
    const hint = "Use --ack reply to wait for a message after each one that is sent.";
    throw usageError(`--ack must be none or reply for WebSocket, but is ${ack}.`, hint);
  }
  const { size, message, bodyFile } = payload;
  const step = {
    // Decode each `{{ … }}`, because the URL parser has percent-encoded its braces and blanks.
    ws: (url.pathname + url.search).replace(/(?:%7B%7B|\{\{).*?(?:%7D%7D|\}\})/g, (each) => unescape(each)),
    keep: "vu",
    ...(username !== undefined && { auth: { basic: { username, password } } }),
    ...(size === undefined ? { send: message ?? { file: bodyFile } } : { size }),
    ...(ack === "reply" && { wait: true }),
  };
  return { flow: [step] };
}
