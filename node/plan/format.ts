// Defines what the parser needs to know about the plan documents of one kind of test.

import type { Path, Problem } from "./syntax/diagnostics.ts";
import type { Schema } from "./syntax/schema-kit.ts";
import type { Plan } from "./types.ts";

export interface Format {
  readonly schema: Schema;
  /** Whether the document must name a target. A test whose code computes its URLs needs none. */
  readonly target: "required" | "optional" | "none";
  /** True if the scenarios consist of declared steps and not code, so that all names and tags are known in advance. */
  readonly hasSteps?: true;
  /** The document is generated, not written by a user, so it has no `{{ env.NAME }}` and gets no warnings. */
  readonly isGenerated?: true;
  /** Describes the top-level key, such as `locust`, that holds the settings specific to this kind of test. */
  readonly own?: {
    readonly key: string;
    /** The settings under `key` that may use `{{ env.NAME }}`. */
    readonly settings?: readonly string[];
    /** The settings under `key` that are durations. A number without a unit is refused there. */
    readonly durations?: readonly string[];
    /** Converts the settings under `key` into fields of the plan. Called only if the settings are valid. */
    read(document: Readonly<Record<string, unknown>>, problems: Problem[]): Partial<Plan>;
    /** Returns the entries of `Plan.files` that the settings under `key` refer to. */
    filesOf?(plan: Plan): (readonly [name: string, path: Path])[];
    /** Writes `--late-limit` into the settings under `key`. Returns false if they describe no arrivals. */
    setLateLimit?(document: Record<string, unknown>, limitMs: number): boolean;
  };
}
