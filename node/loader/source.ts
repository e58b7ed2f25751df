// Defines the interface between the loader and each kind of test, such as a plan or a k6 script.

import type { Diagnostic } from "../common/diagnostic.ts";
import type { LogLine } from "../engine/resources.ts";
import type { Proxies } from "../plan/types.ts";
import type { Input } from "./files/input.ts";
import type { LoadedPlan } from "./files/plan-file.ts";
import type { SourceValues } from "./options/source-options.ts";
import type { OptionSpec } from "./options/spec.ts";
import type { Document } from "./overrides.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Where a test came from: a user's command, an agent's --publish flag, or an upload to an agent. */
export type Origin = "user" | "agent" | "upload";

export type Warning = Omit<Diagnostic, "severity" | "code">;

export interface Context {
  readonly options: SourceValues;
  /** The environment variables of the process, without those given with --env. */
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
  /** A copy of the loaded document, with the options that are specific to this kind of test applied. */
  readonly document: Document;
}

/** Reads a test. For invalid input it throws a `LoadswarmError`, which the loader turns into diagnostics. */
export type Reader = (input: Input, context: Context) => Read | Promise<Read>;

/** One kind of input that a tool accepts, such as a URL or a script file. */
export interface Source {
  readonly kind: string;
  /** Names this source in the error "--option is only for …", which is shown when `input` is of another kind. */
  noun(input: Input): string;
  readonly options: readonly OptionSpec[];
  /** Exactly one source omits this method. That source is the fallback for input that no other source recognises. */
  recognises?(input: Input): boolean;
  /** Returns true for the first bytes of a binary file that the source reads. */
  isArchive?(head: Uint8Array): boolean;
  /**
   * Applies the tool's own rules to the proxy variables. The result maps each scheme to the name of the variable that
   * holds its proxy URL. A source without this method ignores proxy variables.
   */
  proxiesIn?(env: Environment): Proxies;
  /** The code of a source is loaded only when a test needs it. */
  module(): Promise<{ read: Reader }>;
}
