// Converts the steps of Artillery's ws engine. Each virtual user keeps one connection open for its whole flow.

import { filled } from "../../../loader/convert/plan-text.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { type Values, listOf, mapOf } from "../plan/values.ts";
import { capturesOf } from "./captures.ts";
import { checkSocketOptions } from "./client-options.ts";
import type { FlowContext } from "./context.ts";
import { flowOf } from "./flow.ts";
import type { Place } from "./notes.ts";
import { convertedHeaders, reportTagOf, urlTemplate } from "./request.ts";
import { jsonValue, template } from "./templates.ts";

const PROTOCOL_HEADER = "sec-websocket-protocol";

/** Splits a ws:// or wss:// target into origin and path, as a plan's target has no path. Returns null for others. */
export function splitWsTarget(target: string): { readonly origin: string; readonly path: string } | null {
  const [, origin, path] = /^(wss?:\/\/[^/?]*)(.*)$/.exec(target) ?? [];
  return origin === undefined ? null : { origin, path: path! };
}

export function webSocketFlowOf(flow: unknown, context: FlowContext, at: Place): Values[] {
  const first = at.below(0, "connect");
  const connect = mapOf(listOf(flow)[0])["connect"];
  const opening = first.gives(openingOf(isMap(connect) ? connect : { target: connect }, context, first));
  return flowOf(flow, context, at, {
    opening: [opening],
    send(key, written, _, place) {
      if (key === "connect" && written !== connect)
        place.note("has no effect after the first step, as under Artillery");
      if (key === "connect") return [];
      return key === "send" || key === "wait" ? messageOf(opening["ws"], written, context, place) : null;
    },
  });
}

function openingOf(connect: Values, context: FlowContext, at: Place): Values {
  const { ws: section, target } = context.settings;
  checkSocketOptions(connect, ["target", "function"], at);
  if (connect["function"] !== undefined) at.below("function").refuseCall();
  const owner = connect["headers"] === undefined ? section : { values: connect, at };
  const written = { values: mapOf(owner.values["headers"]), at: owner.at.below("headers") };
  const { [PROTOCOL_HEADER]: inHeader, ...headers } = convertedHeaders(written, context.scope);
  const subprotocols = [
    ...listOf(connect["subprotocols"] ?? section.values["subprotocols"]),
    ...(inHeader === undefined ? [] : String(inHeader).split(",")),
  ].map((name) => String(name).trim());
  const text = String(connect["target"] ?? "{{ target }}");
  const rest = /^\{\{\s*target\s*\}\}(.*)$/s.exec(text)?.[1];
  // Prepend the target's path only for a ws:// target. For an http:// target, the plan prepends the path itself.
  const path = (splitWsTarget(target)?.path ?? "") + (rest === undefined ? "" : urlTemplate(rest, context, at));
  if (rest === "" && /^https?:\/\/[^/]*\/.*[^/]$/.test(target))
    at.note("connects to the target's path with a / after it; write the target with ws:// to avoid that");
  return {
    ws: rest === undefined ? urlTemplate(text, context, at) : path.replace(/^(?!\/)/, "/"),
    defaults: false,
    ...filled("tags", context.isHook ? {} : reportTagOf("", null, context.settings)),
    ...filled("headers", headers),
    ...filled("subprotocols", subprotocols),
  };
}

/** A step with `capture` or `match` sends its `payload`, if it has one, and then waits for the next message. */
function messageOf(url: unknown, written: unknown, { scope, settings }: FlowContext, at: Place): Values[] {
  const options = mapOf(written);
  const waits = "capture" in options || "match" in options;
  const payload = waits ? options["payload"] : written;
  const isJson = typeof payload === "object" && payload !== null;
  const message = isJson ? { json: jsonValue(payload, scope, at) } : { send: template(payload ?? "", scope, at) };
  if (!waits) return [at.gives({ ws: url, ...message })];
  const { capture, after } = capturesOf(options, { scope, isStrict: true, isSkippable: false }, at);
  const timeout = settings.ws.values["timeout"];
  const step = {
    ws: url,
    ...(payload === undefined ? {} : message),
    wait: true,
    ...filled("capture", capture),
    ...(timeout === undefined ? {} : { timeout: `${String(timeout)}s` }),
  };
  return [at.gives(step), ...after];
}
