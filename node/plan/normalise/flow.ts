// Converts a scenario's flow into steps. It gives each step a unique name, validates URLs, and checks that every
// variable is defined before it is used.

import { DEFAULTS, LIMITS } from "../defaults.ts";
import type { Tags } from "../requests.ts";
import { methodCalled } from "../schema/grpc.ts";
import type { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/schema-kit.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { BUILTINS, parseTemplate } from "../syntax/template.ts";
import type { RequestStep, Step, ThinkStep } from "../types.ts";
import { type CaptureOptions, type ExpectOptions, capturesOf, checksOf } from "./checks.ts";
import { ms } from "./executor.ts";
import { type CallOptions, call } from "./grpc.ts";
import { type MessageOptions, type MqttLogin, message, messageKey, messageName } from "./message.ts";
import { type RequestOptions, bodyFormatOf, bodyOf, headersOf, methodOf, urlOf } from "./request.ts";
import type { StepNames } from "./step-names.ts";

interface StepOptions extends RequestOptions {
  readonly grpc?: string;
  readonly message?: unknown;
  readonly metadata?: CallOptions["metadata"];
  readonly name?: string;
  readonly think?: unknown;
  readonly expect?: ExpectOptions;
  readonly capture?: CaptureOptions;
  readonly timeout?: unknown;
  readonly tags?: Readonly<Record<string, unknown>>;
}

/** The plan-wide state against which steps are validated. */
export interface FlowContext {
  readonly targets: readonly string[] | null;
  /** The column names of all data tables. Null if some are not known yet, in which case any variable is accepted. */
  readonly fields: readonly string[] | null;
  readonly names: StepNames;
  /** Returns the plan's protobuf definitions, or null if they are not loaded or are invalid. */
  readonly protos: () => Protos | null;
  /** The MQTT login of the scenario that the flow belongs to. */
  readonly mqtt: MqttLogin;
  /** The tags of that scenario. */
  readonly tags: Tags;
  readonly problems: Problem[];
  readonly warnings: Problem[];
  /** Returns false if schema validation found an error at or below the path. */
  isValid(path: Path): boolean;
}

/** Returns the steps of a flow. Invalid steps are left out, but the variables they capture still count as defined. */
export function normaliseFlow(flow: readonly unknown[], path: Path, context: FlowContext): Step[] {
  const steps: Step[] = [];
  const known = new Set([...Object.keys(BUILTINS), ...(context.fields ?? [])]);
  // A scenario's tag is checked at the first step that has it, because later steps only know more variables.
  const unchecked = new Map(Object.entries(context.tags));
  const mqttTexts = Object.entries(context.mqtt).map(([key, text]): [Path, string] => [
    [...path.slice(0, -1), "mqtt", key],
    text,
  ]);
  checkVariables(mqttTexts, known, context);
  for (const [i, written] of flow.entries()) {
    if (!isMap(written)) continue;
    const at = [...path, i];
    if (context.isValid(at)) {
      const step = written as StepOptions & Record<string, unknown>;
      checkVariables(templates(step, at), known, context);
      const normalised = normaliseStep(step, at, context);
      if (normalised.kind === "request") checkVariables(tagTemplates(step, at, unchecked), known, context);
      steps.push(normalised.kind === "request" ? { ...normalised, ...tagsOf(step, at, context) } : normalised);
    }
    const capture = isMap(written["capture"]) ? written["capture"] : {};
    for (const variable of Object.keys(capture)) {
      checkCapture(variable, [...at, "capture", variable], context);
      known.add(variable);
    }
  }
  if (context.isValid(path) && !steps.some((step) => step.kind === "request")) {
    context.problems.push({ path, message: "must have at least one request: pauses alone generate no load" });
  }
  return steps;
}

function normaliseStep(step: StepOptions & Record<string, unknown>, path: Path, context: FlowContext): Step {
  if (step.grpc !== undefined) {
    const name = step.name ?? context.names.generate(methodCalled(step.grpc));
    return call(step as unknown as CallOptions, name, path, context);
  }
  if (messageKey(step) !== null) {
    const options = step as unknown as MessageOptions;
    return message(options, step.name ?? context.names.generate(messageName(options, context)), path, context);
  }
  return methodOf(step) === null ? think(step.think, path, context.problems) : request(step, path, context);
}

function request(step: StepOptions & Record<string, unknown>, path: Path, context: FlowContext): RequestStep {
  const method = methodOf(step)!;
  const text = step[method] as string;
  const nameOf = (url: string): string => `${method.toUpperCase()} ${shortened(url)}`;
  const name = step.name ?? context.names.generate(nameOf(text), nameOf(maskUrl(text)));
  const headers = headersOf(step, path, context.problems);
  const bodyFormat = bodyFormatOf(step, headers);
  return {
    kind: "request",
    protocol: "http",
    name,
    method: method.toUpperCase(),
    url: urlOf(text, context.targets, [...path, method], context.problems),
    headers,
    body: bodyOf(step),
    ...(bodyFormat === "text" ? {} : { bodyFormat }),
    timeoutMs: ms(step.timeout, DEFAULTS.timeoutMs),
    checks: checksOf(name, step.expect ?? {}),
    captures: capturesOf(step.capture ?? {}),
  };
}

/**
 * Truncates a URL for use in a step name. Step names become metric labels, which should not hold long query strings.
 */
function shortened(url: string): string {
  return url.length > 150 ? `${url.slice(0, 147)}...` : url;
}

function think(written: unknown, path: Path, problems: Problem[]): ThinkStep {
  if (!isMap(written)) {
    const pauseMs = ms(written, 0);
    return { kind: "think", minMs: pauseMs, maxMs: pauseMs };
  }
  const minMs = ms(written["min"], 0);
  const maxMs = ms(written["max"], 0);
  if (minMs > maxMs)
    problems.push({ path: [...path, "think", "min"], message: `must be at most max (${String(written["max"])})` });
  return { kind: "think", minMs, maxMs };
}

/** Yields every template string of the step together with its path. */
function* templates(step: StepOptions & Record<string, unknown>, path: Path): Generator<[Path, string]> {
  const method = methodOf(step);
  const text = method ?? messageKey(step);
  if (text !== null) yield [[...path, text], step[text] as string];
  if (step.body !== undefined) yield [[...path, "body"], step.body];
  if (step.json !== undefined) yield [[...path, "json"], JSON.stringify(step.json)];
  if (step.message !== undefined) yield [[...path, "message"], JSON.stringify(step.message)];
  for (const key of ["headers", "form", "metadata"] as const) {
    for (const [name, value] of Object.entries(step[key] ?? {}))
      yield [[...path, key, name], `${name}=${String(value)}`];
  }
}

/** Returns the tags as they are written under a valid `tags` key, with numbers and booleans as text. */
export function readTags(written: unknown): Tags {
  return Object.fromEntries(Object.entries(written ?? {}).map(([name, value]) => [name, String(value)]));
}

function tagsOf(step: StepOptions, path: Path, context: FlowContext): { readonly tags?: Tags } {
  const tags = step.tags === undefined ? context.tags : { ...context.tags, ...readTags(step.tags) };
  const count = Object.keys(tags).length;
  if (count > LIMITS.tags) {
    const message = `must have at most ${LIMITS.tags} entries together with the scenario's tags, but has ${count}`;
    context.problems.push({ path: [...path, "tags"], message });
  }
  return count === 0 ? {} : { tags };
}

/** Yields the step's own tags, and those of its scenario's `unchecked` tags that it inherits, which it removes. */
function* tagTemplates(step: StepOptions, path: Path, unchecked: Map<string, string>): Generator<[Path, string]> {
  const own = readTags(step.tags);
  for (const [name, text] of Object.entries(own)) yield [[...path, "tags", name], text];
  for (const [name, text] of unchecked) {
    if (!Object.hasOwn(own, name) && unchecked.delete(name)) yield [[...path.slice(0, -2), "tags", name], text];
  }
}

function checkVariables(texts: Iterable<[Path, string]>, known: ReadonlySet<string>, context: FlowContext): void {
  if (context.fields === null) return;
  for (const [at, text] of texts) {
    const parts = parseTemplate(text);
    if (!parts.ok) continue;
    const names = new Set(parts.value.flatMap((part) => (typeof part === "string" ? [] : [part.variable])));
    for (const name of names) {
      if (known.has(name)) continue;
      // The search for a hint reads every variable, so it is skipped for the errors that are only counted.
      const hint = context.problems.length < LIMITS.diagnostics ? didYouMean(name, known) : "";
      const list = [...known.values().take(20)].join(", ");
      context.problems.push({
        path: at,
        message: `uses {{ ${name} }}, which no earlier step captures and no data table defines${hint}; the known variables are ${list}`,
      });
    }
  }
}

function checkCapture(variable: string, path: Path, context: FlowContext): void {
  if (Object.hasOwn(BUILTINS, variable)) {
    context.problems.push({ path, atKey: true, message: `is the name of a built-in variable; choose another` });
  } else if (context.fields?.includes(variable)) {
    context.problems.push({ path, atKey: true, message: `is the name of a data field; choose another` });
  }
}
