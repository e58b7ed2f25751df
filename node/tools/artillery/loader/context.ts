// Defines what the steps of an Artillery flow need to know about the file's `config`, and what they report back.

import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import type { Environment } from "./templates.ts";
import type { Values } from "./values.ts";

/** A part of `config`, with its place. */
export interface Section {
  readonly values: Values;
  readonly at: Place;
}

export interface Settings {
  readonly env: Environment;
  readonly target: string;
  readonly timeoutMs: number;
  /** The default headers are converted already, and stand in the plan's `defaults`. */
  readonly sharedHeaders: Values;
  /** Artillery fills in the templates of `config` with these variables, before any user exists. */
  readonly configScope: Scope;
  readonly cookies: Section;
  /** These are the values of `config.variables` as they are written. */
  readonly variables: Values;
  readonly jitter: unknown;
  readonly isCaptureStrict: boolean;
  /** The options of the expect plugin, or null if the file does not load it. */
  readonly expect: Values | null;
  /** The thresholds name these endpoints, so their requests get a tag. */
  readonly endpoints: ReadonlySet<string>;
  /** These are the options of metrics-by-endpoint, or null if nobody will make Artillery's report. */
  readonly byEndpoint: Values | null;
  readonly ws: Section;
}

export interface Findings {
  /** These are the origins of absolute URLs, which a plan must list as targets. */
  readonly origins: Set<string>;
  readonly stepNames: Map<string, number>;
  readonly endpoints: Set<string>;
  hasChecks: boolean;
}

export interface FlowContext {
  readonly settings: Settings;
  readonly findings: Findings;
  readonly scope: Scope;
  /** True in `before` and `after`, where Artillery checks no expectations. */
  readonly isHook: boolean;
}
