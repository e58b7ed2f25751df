// Defines what the parser needs to know about the plan documents of one kind of test.

import type { Path, Problem } from "./syntax/diagnostics.ts";
import type { Schema } from "./syntax/schema-kit.ts";
import type { Plan } from "./types.ts";

export interface Format {
  readonly schema: Schema;
  /** A test whose code computes its URLs needs no target. */
  readonly target: "required" | "optional" | "none";
  /** The scenarios have steps, so all names and tags are known before the run. */
  readonly hasSteps?: true;
  /** A command writes the document and users never do, so it has no `{{ env.NAME }}` and gets no warnings. */
  readonly isGenerated?: true;
  /** Describes the key of the document that holds the tool's own settings. */
  readonly own?: {
    readonly key: string;
    /** These keys below it may use `{{ env.NAME }}`. */
    readonly settings?: readonly string[];
    /** These keys below it are durations, so a number without a unit gets a warning. */
    readonly durations?: readonly string[];
    /** Is called if the key is valid. Returns the fields of the plan that it stands for. */
    read(document: Readonly<Record<string, unknown>>, problems: Problem[]): Partial<Plan>;
    /** Returns the entries of `Plan.files` that the key refers to. */
    filesOf?(plan: Plan): (readonly [name: string, path: Path])[];
  };
}
