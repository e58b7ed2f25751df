// Defines what the parser must know about a protocol. Each protocol has one such definition, listed in protocols.ts.

import type { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/is-map.ts";
import type { Entries, Schema } from "../syntax/schema-kit.ts";
import { stringsIn } from "../syntax/template.ts";
import type { MetricName } from "../syntax/thresholds.ts";
import type { RequestStep } from "../types.ts";

/** This is a step or a scenario as the user wrote it, after schema validation. */
export type Written = Readonly<Record<string, unknown>>;

/** A template string, together with its key path within the step. */
export type PlacedTemplate = readonly [Path, string];

export interface StepContext {
  /** The targets are null if they are invalid, in which case a step's destination is not checked. */
  readonly targets: readonly string[] | null;
  /** Returns the plan's protobuf definitions, or null if they are not loaded or are invalid. */
  readonly protos: () => Protos | null;
  /** The settings of the step's scenario, without those that failed schema validation. */
  readonly scenario: Written;
  readonly problems: Problem[];
  readonly warnings: Problem[];
}

/** These fields are read in the same way for every protocol. */
export type CommonFields = Pick<RequestStep, "kind" | "name" | "timeoutMs" | "tags" | "failOn">;

export interface ProtocolDefinition<Step extends RequestStep = RequestStep> {
  /** A step belongs to this protocol if it has one of these keys. */
  readonly keys: readonly string[];
  /** How a step names its target: with a URL, with a gRPC method, or with the key `to`. */
  readonly destination: "url" | "method" | "to";
  /** These keys of a scenario apply to the protocol's steps. */
  readonly scenarioKeys: readonly string[];
  /** The schema of the protocol's settings in a scenario, such as `mqtt: {…}`. Every string in them is a template. */
  readonly scenarioSchema?: Schema;
  /** Protocol-specific metrics. Each counts only the steps of the protocols that list it here. */
  readonly metrics: readonly MetricName[];
  /** The plural noun for these steps in error messages, such as "HTTP requests". */
  readonly noun: string;
  /** If this is false, every result has the status 0. */
  readonly hasStatus: boolean;
  readonly schema: Schema;
  /** Returns the name for an unnamed step, followed by a masked form if the name may contain credentials. */
  defaultName(step: Written, context: StepContext): readonly [unmasked: string, masked?: string];
  /** Returns the step's templates except its tags and checks, so that their variables can be checked. */
  templates(step: Written): PlacedTemplate[];
  /** `step` has the plan's `defaults` applied, and `own` is the same step without the defaults. */
  normalise(step: Written, common: CommonFields, path: Path, context: StepContext, own?: Written): Step;
  /** Returns the extra metrics that a step records, so that thresholds can name them. `step` may be invalid. */
  records?(step: Written): NonNullable<RequestStep["records"]>;
  /** Builds a scenario, including its steps, for a command that was given a URL of this protocol instead of a plan. */
  scenarioOfUrl?(wanted: UrlRequest): Written;
  /** Present only for message brokers, such as MQTT and Kafka, whose steps are `publish` and `subscribe`. */
  readonly broker?: BrokerSyntax;
}

/** All brokers share the steps `publish` and `subscribe`. The scheme of a step's target selects the broker. */
export interface BrokerSyntax {
  /** The broker's own optional step keys. If two brokers have a key with the same name, they must use the same schema. */
  readonly publishKeys: Entries;
  readonly subscribeKeys: Entries;
  /** Returns true if `subscribe` is sure to receive everything that `publish` sends, given the same target. */
  covers(subscribe: RequestStep, publish: RequestStep): boolean;
  /**
   * Returns the template for the name of a `subscribe` step's queue group, whose members share the messages. Returns
   * null if every subscriber gets every message. `values` is the step's `message.values`.
   */
  groupOf(values: Readonly<Record<string, string>>): string | null;
}

/** The parsed URL and flags of a command such as `run mqtt://…`. The strings are templates. */
export interface UrlRequest {
  readonly url: URL;
  /** The decoded path without its first slash. */
  readonly topic: string;
  readonly username?: string;
  readonly password?: string;
  readonly ack?: string;
  /** Exactly one of these is set. */
  readonly payload: { readonly size?: number; readonly message?: string; readonly bodyFile?: string };
  /** If true, the scenario receives the messages instead of sending them. */
  readonly subscribes: boolean;
}

/** Returns every string under the step's `keys`, at any depth, because each string is a template. */
export function templatesAt(step: Written, keys: readonly string[]): PlacedTemplate[] {
  return keys.flatMap((key) => stringsIn(step[key]).map((text): PlacedTemplate => [[key], text]));
}

/** Returns the templates of each entry of the map under `key`. Both its name and its value may have variables. */
export function templatesOfEntries(step: Written, key: string): PlacedTemplate[] {
  return Object.entries(step[key] ?? {}).flatMap(([name, value]) =>
    [name, ...stringsIn(value)].map((text): PlacedTemplate => [[key, name], text]),
  );
}

/** Returns every string in a map of settings, each with its own path. */
export function templatesOfSettings(value: unknown, path: Path): PlacedTemplate[] {
  if (typeof value === "string") return [[path, value]];
  return isMap(value) ? Object.entries(value).flatMap(([key, each]) => templatesOfSettings(each, [...path, key])) : [];
}

/** Returns the templates among the values that a check compares with. A regular expression is not a template. */
export function operandsOf(expected: unknown, path: Path): PlacedTemplate[] {
  if (typeof expected === "string") return [[path, expected]];
  if (typeof expected !== "object" || expected === null) return [];
  return Object.entries(expected).flatMap(([key, operand]) => (key === "regex" ? [] : operandsOf(operand, path)));
}
