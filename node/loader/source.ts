// Defines what a kind of test, such as a plan or a k6 script, gives the loader and gets from it.

import type { Diagnostic } from "../common/diagnostic.ts";
import type { LogLine } from "../engine/base/resources.ts";
import type { Proxies } from "../plan/types.ts";
import type { Input } from "./files/input.ts";
import type { LoadedPlan } from "./files/plan-file.ts";
import type { SourceValues } from "./options/source-options.ts";
import type { OptionSpec } from "./options/spec.ts";
import type { Document } from "./overrides.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** A test comes from the user of a command, from the --publish of an agent, or from an upload to an agent. */
export type Origin = "user" | "agent" | "upload";

export type Warning = Omit<Diagnostic, "severity" | "code">;

export interface Context {
  readonly options: SourceValues;
  /** The variables of the process, without those of the option `env`. */
  readonly env: Environment;
  readonly origin: Origin;
  warn(warning: string | Warning): void;
  /** Passes on a line that the user's code has logged while it was loaded. */
  log(line: LogLine): void;
  /** A source calls this before it compiles or runs any of the user's code. It throws if the caller forbids that. */
  needScripts(): void;
}

export interface Read {
  readonly loaded: LoadedPlan;
  /** A copy of the loaded document, to which the options that are particular to its kind have been applied. */
  readonly document: Document;
}

/** Throws a `LoadswarmError` for what is wrong with the input, which the loader turns into diagnostics. */
export type Reader = (input: Input, context: Context) => Read | Promise<Read>;

/** One form in which users bring a test of some tool. */
export interface Source {
  readonly kind: string;
  /** Completes the sentence "--option is only for …" about an input of another kind. */
  noun(input: Input): string;
  readonly options: readonly OptionSpec[];
  /** The one source without this takes what no other recognises. */
  recognises?(input: Input): boolean;
  /** Returns true for the first bytes of a binary file that the source reads. */
  isArchive?(head: Uint8Array): boolean;
  /**
   * Applies the tool's own rules to the proxy variables. In place of each URL, the result has the name of the variable
   * that holds it. A source without this uses none of them.
   */
  proxiesIn?(env: Environment): Proxies;
  /** The code of a source is loaded only when a test needs it. */
  module(): Promise<{ read: Reader }>;
}
