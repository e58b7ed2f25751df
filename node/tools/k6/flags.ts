// The flags that commands accept for k6 scripts. They have k6's names, and override the script's options.

import type { OptionSpec, Values } from "../../loader/options/spec.ts";
import { type FlagOfRun, type Option, OPTIONS, placeholderOf } from "./plan/option-table.ts";

function specOf(option: Option): OptionSpec & { readonly name: FlagOfRun } {
  const { type, short } = option;
  const common = { name: option.flag as FlagOfRun, help: option.help!, flagOnly: true, ...(short && { short }) };
  if (type === "boolean") return { ...common, type, default: false };
  const withValue = { ...common, value: placeholderOf(option)!, default: null };
  if (type === "integer") return { ...withValue, type, min: 0 };
  return type === "stages" ? { ...withValue, type: "list", default: [] } : { ...withValue, type: "string" };
}

/** Only scripts use these flags, except that a URL takes the one below too. */
export const SCRIPT_OPTIONS = Object.values(OPTIONS)
  .filter(({ isInRun }) => isInRun)
  .map(specOf);

export const NO_CONNECTION_REUSE = SCRIPT_OPTIONS.find(({ name }) => name === "no-connection-reuse")!;

/** The commands that take scripts share the last of these flags with plans. The duration is in milliseconds. */
export type ScriptFlags = Partial<Values<{ options: typeof SCRIPT_OPTIONS }>> & {
  readonly vus?: number | null;
  readonly duration?: number | null;
  /** Each entry is NAME=VALUE. */
  readonly env?: readonly string[];
  readonly tag?: readonly string[];
  readonly out?: readonly string[];
  readonly "summary-export"?: string | null;
  /** Only `loadswarm k6` sets this. */
  readonly k6?: K6Command;
};

/** Holds what k6's own command line says about a script. */
export interface K6Command {
  /** The values of k6's flags as they were written, by the flags' names. A flag that can be repeated has a list. */
  readonly flags: Readonly<Record<string, string | readonly string[]>>;
  /** The options in k6's configuration file, which the script's own override. */
  readonly config: { readonly file: string; readonly options: Readonly<Record<string, unknown>> };
  /** The features that a flag or a variable names, which replace those among the options. */
  readonly features: readonly string[] | null;
  readonly includesSystemVariables: boolean;
  /** If true, no one else sees the plan, so a script that computes names may have all variables of the system. */
  readonly isLocal: boolean;
  /** With null, the content says whether the input is an archive. */
  readonly type: "js" | "archive" | null;
}
