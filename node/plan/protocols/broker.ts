// Builds a broker protocol's definition from its specifics: its keys, topic rules and acknowledgement levels.

import { usageError } from "../../common/errors.ts";
import { isMap } from "../syntax/is-map.ts";
import { LEDGER_METRICS, STAMP_BYTES, STAMP_MARKER } from "../syntax/ledger.ts";
import { shown } from "../syntax/read-result.ts";
import type { Schema } from "../syntax/schema-kit.ts";
import type { MessageSettings, MessageStep, Protocol, RequestStep } from "../types.ts";
import { capturesOf, checksOf } from "./checks.ts";
import { payloadOf } from "./payload.ts";
import type { BrokerSyntax, ProtocolDefinition, UrlRequest, Written } from "./protocol.ts";

export interface Broker extends Omit<BrokerSyntax, "covers"> {
  readonly protocol: Protocol;
  readonly scenarioSchema: Schema;
  /** Pairs each value of the step's `ack` with whether the step then waits for the broker. The first is the default. */
  readonly acks: readonly (readonly [level: string, awaitsReply: boolean])[];
  /** The values of `ack` with which the step gets a reply that checks and captures can read. */
  readonly replyAcks?: readonly string[];
  /** Returns why a topic is invalid, or null. Each variable in `topic` has been replaced by `VARIABLE`. */
  flawOf(topic: string, subscribes: boolean): string | null;
  /** Matches the prefix of a subscription that names its group, such as MQTT's `$share/NAME/`. It is not a topic level. */
  readonly groupPrefix?: RegExp;
  /** Returns true if `filter` matches `topic`, in which `VARIABLE` replaces each variable. The default is equality. */
  matches?(filter: string, topic: string, subscribe: MessageSettings, publish: MessageSettings): boolean;
  /** Adjusts a step after the common conversion. Calling `refuse` reports an error in the plan. */
  finish?(step: MessageStep<Protocol>, written: Written, refuse: (key: string, message: string) => void): object;
}

/** Stands in for a variable in a topic. No protocol uses it as a wildcard or separator, and no topic contains it. */
export const VARIABLE = "\ue000";

function outline(template: string): string {
  return template.replace(/\{\{.*?\}\}/gs, VARIABLE);
}

/**
 * Builds the definition. A step's `message.settings` gets `ack`, the broker-specific keys and the scenario's connection
 * settings. Its `message.values` gets the `topic` and every string in those settings, keyed by a path such as
 * `headers.trace`.
 */
export function brokerDefinition(broker: Broker): ProtocolDefinition {
  const { protocol, scenarioSchema, publishKeys, subscribeKeys, matches = (a, b) => a === b } = broker;
  const covers: BrokerSyntax["covers"] = (subscribe, publish) => {
    const [from, to] = [(publish as MessageStep).message, (subscribe as MessageStep).message];
    const filter = outline(to.values!["topic"]!).replace(broker.groupPrefix ?? "", "");
    return !filter.includes(VARIABLE) && matches(filter, outline(from.values!["topic"]!), to, from);
  };
  return {
    keys: ["publish", "subscribe"],
    destination: "to",
    scenarioKeys: ["connections", protocol],
    scenarioSchema,
    metrics: ["messages"],
    noun: "messages",
    hasStatus: false,
    // `schema` and `templates` are placeholders. broker-steps.ts defines the real ones for the steps.
    schema: scenarioSchema,
    templates: () => [],
    broker: { publishKeys, subscribeKeys, covers, groupOf: broker.groupOf },
    defaultName: (step) => [
      "publish" in step ? `PUBLISH ${String(step["publish"])}` : `SUBSCRIBE ${String(step["subscribe"])}`,
    ],
    normalise(written, common, path, context) {
      const refuse = (key: string, message: string): void =>
        void context.problems.push({ path: [...path, key], message });
      const bytes = payloadOf(written, "message");
      const subscribes = !("publish" in written);
      const step: MessageStep<Protocol> = {
        ...common,
        protocol,
        method: subscribes ? "SUBSCRIBE" : "PUBLISH",
        url: "",
        headers: {},
        body: bytes.payload === undefined && !("size" in written) ? ((written["message"] as string) ?? "") : null,
        ...bytes,
        checks: checksOf(common.name, written["expect"] ?? {}),
        captures: capturesOf(written["capture"]),
        message: messageOf(broker, written, context.scenario, refuse),
        ...(subscribes ? { records: LEDGER_METRICS } : {}),
      };
      return (broker.finish?.(step, written, refuse) ?? step) as RequestStep;
    },
    scenarioOfUrl: (wanted) => scenarioOfUrl(broker, wanted),
  };
}

function messageOf(
  broker: Broker,
  step: Written,
  scenario: Written,
  refuse: (key: string, message: string) => void,
): MessageSettings {
  const action = "publish" in step ? "publish" : "subscribe";
  const topic = step[action] as string;
  const flaw = topic === "" ? "must not be empty" : broker.flawOf(outline(topic), action === "subscribe");
  if (flaw !== null) refuse(action, `${flaw}, but is ${shown(topic)}`);
  const ack = String(step["ack"] ?? broker.acks[0]![0]);
  const level = broker.acks.find(([name]) => name === ack);
  if (level === undefined)
    refuse(
      "ack",
      `must be one of ${broker.acks.map(([name]) => name).join(", ")} for ${broker.protocol}, but is ${shown(step["ack"])}`,
    );
  const reads = Object.keys(step["expect"] ?? {}).some((key) => key !== "maxDuration");
  if ((reads || "capture" in step) && broker.replyAcks?.includes(ack) !== true) {
    const levels = broker.replyAcks?.join(" or ");
    const remedy = levels === undefined ? `${broker.protocol} has none` : `there is none unless ack is ${levels}`;
    refuse(reads ? "expect" : "capture", `reads the reply to the message, but ${remedy}`);
  }
  const own = Object.entries(step).filter(([key]) => Object.hasOwn(broker[`${action}Keys`], key));
  const written = { ...(scenario[broker.protocol] as Written | undefined), ...Object.fromEntries(own) };
  const common = { settings: { ...written, ack }, values: { ...Object.fromEntries(textsIn(written, "")), topic } };
  if (action === "subscribe") {
    const { flow } = scenario;
    const pauses =
      Array.isArray(flow) && flow.includes(step) && flow.every((each) => isMap(each) && "subscribe" in each);
    return { ...common, awaitsReply: true, subscription: { isShared: broker.groupOf(common.values) !== null, pauses } };
  }
  const { size, message } = step;
  const isMarked = typeof message === "string" && message.includes(STAMP_MARKER);
  return {
    ...common,
    awaitsReply: level?.[1] ?? false,
    ...(typeof size === "number" ? { sizeBytes: size, ...(size > STAMP_BYTES ? { stamp: "start" } : {}) } : {}),
    ...(isMarked ? { stamp: "marker" } : {}),
  };
}

function textsIn(map: Written, prefix: string): [path: string, text: string][] {
  return Object.entries(map).flatMap(([key, value]): [string, string][] =>
    typeof value === "string" ? [[prefix + key, value]] : isMap(value) ? textsIn(value, `${prefix}${key}.`) : [],
  );
}

/** Builds a scenario from a broker URL. A query parameter sets the step key of that name, or a connection setting. */
function scenarioOfUrl(
  broker: Broker,
  { url, topic, username, password, ack, payload, subscribes }: UrlRequest,
): Written {
  if (topic === "")
    throw usageError("the URL names no topic", `Add it as the path: ${url.protocol}//${url.host}/devices`);
  const action = subscribes ? "subscribe" : "publish";
  const step: Record<string, unknown> = subscribes ? { subscribe: topic } : { publish: topic, ...payload, ack };
  const settings: Record<string, unknown> = { username, password };
  for (const [key, text] of url.searchParams) {
    const value: unknown = /^(?:true|false|-?\d{1,15})$/.test(text) ? JSON.parse(text) : text;
    if (Object.hasOwn(broker[`${action}Keys`], key)) step[key] = value;
    else if (!Object.hasOwn(broker.publishKeys, key) && !Object.hasOwn(broker.subscribeKeys, key))
      settings[key] = value;
  }
  const hasSettings = Object.values(settings).some((value) => value !== undefined);
  return { ...(hasSettings ? { [broker.protocol]: settings } : {}), flow: [step] };
}
