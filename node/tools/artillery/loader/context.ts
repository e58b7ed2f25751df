// Defines the context for converting an Artillery flow: the file's settings, and what the conversion has found.

import type { Values } from "../plan/values.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import type { Environment } from "./templates.ts";

/** A part of `config`, with its location in the file. */
export interface Section {
  readonly values: Values;
  readonly at: Place;
}

export interface Settings {
  readonly env: Environment;
  readonly target: string;
  readonly timeoutMs: number;
  /** The default headers, already converted. They go into the plan's `defaults`. */
  readonly sharedHeaders: Values;
  /** The variables available to templates in `config`, which Artillery evaluates before any virtual user exists. */
  readonly configScope: Scope;
  readonly cookies: Section;
  /** The raw values of `config.variables`, before any template is converted. */
  readonly variables: Values;
  readonly jitter: unknown;
  readonly isCaptureStrict: boolean;
  /** The options of the expect plugin, or null if the file does not load it. */
  readonly expect: Values | null;
  /** The endpoints that thresholds refer to. Requests to them get an `endpoint` tag. */
  readonly endpoints: ReadonlySet<string>;
  /** The options of the metrics-by-endpoint plugin, or null if Artillery's report is not needed. */
  readonly byEndpoint: Values | null;
  readonly ws: Section;
}

export interface Findings {
  /** The origins of the absolute URLs in the file. The plan must list them as targets. */
  readonly origins: Set<string>;
  readonly stepNames: Map<string, number>;
  readonly endpoints: Set<string>;
  hasChecks: boolean;
  /** True if a URL does not spell out its origin, and so may lead to the target. */
  usesTarget: boolean;
}

export interface FlowContext {
  readonly settings: Settings;
  readonly findings: Findings;
  readonly scope: Scope;
  /** True while converting the file's `before` or `after` flow, where Artillery ignores `expect`. */
  readonly isHook: boolean;
}
