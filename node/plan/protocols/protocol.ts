// Defines what the parser must know about a protocol. Each protocol has one such definition, listed in protocols.ts.

import type { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import type { Schema } from "../syntax/schema-kit.ts";
import { stringsIn } from "../syntax/template.ts";
import type { MetricName } from "../syntax/thresholds.ts";
import type { Schemes } from "../syntax/url.ts";
import type { RequestStep } from "../types.ts";

/** This is a step or a scenario as the user wrote it, after schema validation. */
export type Written = Readonly<Record<string, unknown>>;

/** A template comes with its path within the step. */
export type PlacedTemplate = readonly [Path, string];

export interface StepContext {
  /** The targets are null if they are invalid, in which case a step's destination is not checked. */
  readonly targets: readonly string[] | null;
  /** Returns the plan's protobuf definitions, or null if they are not loaded or are invalid. */
  readonly protos: () => Protos | null;
  /** These are the valid keys of the step's scenario. */
  readonly scenario: Written;
  readonly problems: Problem[];
  readonly warnings: Problem[];
}

/** These fields are read in the same way for every protocol. */
export type CommonFields = Pick<RequestStep, "kind" | "name" | "timeoutMs" | "tags" | "failOn">;

export interface ProtocolDefinition<Step extends RequestStep = RequestStep> {
  /** A step belongs to this protocol if it has one of these keys. */
  readonly keys: readonly string[];
  readonly schemes: Schemes;
  /** The step's key holds a URL or the name of a method, or else the key `to` names one of the targets. */
  readonly destination: "url" | "method" | "to";
  /** These keys of a scenario apply to the protocol's steps. */
  readonly scenarioKeys: readonly ("http" | "mqtt" | "connections")[];
  /** These metrics count the protocol's steps and leave out those of protocols that do not list them. */
  readonly metrics: readonly MetricName[];
  /** Error messages call the steps by this plural. */
  readonly noun: string;
  /** If this is false, every result has the status 0. */
  readonly hasStatus: boolean;
  readonly schema: Schema;
  /** Returns the name of a step that has none, and then its masked form if it can hold credentials. */
  defaultName(step: Written, context: StepContext): readonly [unmasked: string, masked?: string];
  /** Returns the step's templates except its tags and checks, so that their variables can be checked. */
  templates(step: Written): PlacedTemplate[];
  normalise(step: Written, common: CommonFields, path: Path, context: StepContext): Step;
}

/** Returns the templates under those of `keys` that the step has. Every string in a value of any shape is one. */
export function templatesAt(step: Written, keys: readonly string[]): PlacedTemplate[] {
  return keys.flatMap((key) => stringsIn(step[key]).map((text): PlacedTemplate => [[key], text]));
}

/** Returns the templates of each entry of the map under `key`. Both its name and its value may have variables. */
export function templatesOfEntries(step: Written, key: string): PlacedTemplate[] {
  return Object.entries(step[key] ?? {}).flatMap(([name, value]) =>
    [name, ...stringsIn(value)].map((text): PlacedTemplate => [[key, name], text]),
  );
}
