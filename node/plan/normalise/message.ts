// Converts a `send` or `publish` step into a request step, so that messages are counted like requests.

import { DEFAULTS } from "../defaults.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { MESSAGE_SCHEMES, readOrigin } from "../syntax/url.ts";
import type { MqttSettings, RequestStep } from "../types.ts";
import { type CaptureOptions, type ExpectOptions, capturesOf, checksOf } from "./checks.ts";
import { ms } from "./executor.ts";

/** The credentials with which a scenario connects to MQTT brokers. */
export type MqttLogin = Pick<MqttSettings, "clientId" | "username" | "password">;

interface Common {
  readonly to?: string;
  readonly expect?: ExpectOptions;
  readonly timeout?: unknown;
}

export type MessageOptions = Common &
  (
    | { readonly send: string; readonly capture?: CaptureOptions }
    | { readonly publish: string; readonly message?: string; readonly qos?: 0 | 1 | 2; readonly retain?: boolean }
  );

interface MessageContext {
  readonly targets: readonly string[] | null;
  readonly problems: Problem[];
  readonly mqtt: MqttLogin;
}

/** Returns the key that makes a step a message step, or null for any other kind of step. */
export function messageKey(step: Readonly<Record<string, unknown>>): "send" | "publish" | null {
  return Object.hasOwn(step, "send") ? "send" : Object.hasOwn(step, "publish") ? "publish" : null;
}

/** Returns the default name of a message step. */
export function messageName(step: MessageOptions, { targets }: MessageContext): string {
  return "publish" in step ? `PUBLISH ${step.publish}` : `SEND ${targetOf(step, targets ?? []) ?? ""}`.trim();
}

export function message(step: MessageOptions, name: string, path: Path, context: MessageContext): RequestStep {
  const { targets, problems, mqtt } = context;
  const target = targetOf(step, targets ?? []);
  if (target === null && targets !== null)
    problems.push({ path: step.to === undefined ? path : [...path, "to"], message: noTargetError(step, targets) });
  const common = {
    kind: "request" as const,
    name,
    url: target ?? "",
    headers: {},
    timeoutMs: ms(step.timeout, DEFAULTS.timeoutMs),
    checks: checksOf(name, step.expect ?? {}),
  };
  if ("publish" in step) {
    const { publish: topic, qos = 0, retain = false, message: body = "" } = step;
    return {
      ...common,
      protocol: "mqtt",
      method: "PUBLISH",
      body,
      captures: [],
      message: { awaitsReply: qos > 0, mqtt: { topic, qos, retain, ...mqtt } },
    };
  }
  const awaitsReply = step.expect !== undefined || step.capture !== undefined;
  return {
    ...common,
    protocol: "socket",
    method: "SEND",
    body: step.send,
    captures: capturesOf(step.capture ?? {}),
    message: { awaitsReply },
  };
}

function schemesOf(step: MessageOptions): readonly string[] {
  return MESSAGE_SCHEMES["publish" in step ? "publish" : "send"];
}

/** Returns the target that a message step is sent to, or null if the plan has no matching target. */
function targetOf(step: MessageOptions, targets: readonly string[]): string | null {
  const fitting = targets.filter((target) => schemesOf(step).some((scheme) => target.startsWith(scheme)));
  if (step.to === undefined) return fitting[0] ?? null;
  const wanted = valid(readOrigin(step.to));
  return fitting.find((target) => target === wanted) ?? null;
}

function noTargetError(step: MessageOptions, targets: readonly string[]): string {
  const schemes = schemesOf(step)
    .map((scheme) => `${scheme}//`)
    .join(" or ");
  if (step.to === undefined) return `has no matching target: the plan needs a target that begins with ${schemes}`;
  return `must be a target of the plan that begins with ${schemes}; the targets are ${targets.join(", ")}`;
}
