// The flags that commands accept for k6 scripts. They have k6's names, and override the script's options.

import { option as optionOf, type OptionSpec, type Place, toggle, type Values } from "../../loader/options/spec.ts";
import { type FlagOfRun, type Option, OPTIONS, placeholderOf } from "./plan/option-table.ts";
import type { UrlSource } from "./plan/url-sources.ts";

function specOf(option: Option): OptionSpec & { readonly name: FlagOfRun } {
  const { type, short } = option;
  const common = { name: option.flag as FlagOfRun, help: option.help!, flagOnly: true, ...(short && { short }) };
  if (type === "boolean") return { ...common, type, default: false };
  const withValue = { ...common, value: placeholderOf(option)!, default: null };
  if (type === "integer") return { ...withValue, type, min: 0 };
  return type === "stages" ? { ...withValue, type: "list", default: [] } : { ...withValue, type: "string" };
}

/** The flags for k6 scripts. Of these, `loadswarm run URL` accepts only `NO_CONNECTION_REUSE`, and a plan `ITERATIONS`. */
export const SCRIPT_OPTIONS = Object.values(OPTIONS)
  .filter(({ isInRun }) => isInRun)
  .map(specOf);

export const ITERATIONS = SCRIPT_OPTIONS.find(({ name }) => name === "iterations")!;
export const NO_CONNECTION_REUSE = SCRIPT_OPTIONS.find(({ name }) => name === "no-connection-reuse")!;

export const PROGRAM = {
  option: {
    ...optionOf(
      "browser",
      "string",
      "PATH",
      "Chromium for k6/browser (default: K6_BROWSER_EXECUTABLE_PATH, or the installed one)",
    ),
    bare: "auto",
  },
  agentHelp: "with --allow-scripts, run k6/browser in this Chromium, or without PATH in the installed one",
  imageFlag: {
    ...toggle("browser", "run k6/browser too, with an image of the Dockerfile's target browser"),
    default: null,
  },
  variables: ["K6_BROWSER_EXECUTABLE_PATH"],
  pathInImage: "/usr/bin/chromium",
  tests: "browser scenarios",
} as const;

/** The values of `SCRIPT_OPTIONS`, and of the flags that scripts share with plans. `duration` is in milliseconds. */
export type ScriptFlags = Partial<Values<{ options: typeof SCRIPT_OPTIONS }>> &
  Place & {
    readonly vus?: number | null;
    readonly duration?: number | null;
    /** Each entry is NAME=VALUE. */
    readonly env?: readonly string[];
    readonly include?: readonly string[];
    readonly "include-env"?: readonly string[];
    readonly "max-files-size"?: number | null;
    readonly tag?: readonly string[];
    readonly out?: readonly string[];
    readonly "summary-export"?: string | null;
    /** Only `loadswarm k6` sets this. */
    readonly k6?: K6Command;
  };

/** The settings that `loadswarm k6` passes to the script loader. */
export interface K6Command {
  /** Maps the name of each k6 flag to its unparsed value. A flag that can be repeated maps to a list of values. */
  readonly flags: Readonly<Record<string, string | readonly string[]>>;
  /** The options in k6's configuration file. The script's `options` override them. */
  readonly config: { readonly file: string; readonly options: Readonly<Record<string, unknown>> };
  /** The features from --features or K6_FEATURES. If not null, they replace the `features` option. */
  readonly features: readonly string[] | null;
  readonly secretSources?: readonly UrlSource[];
  readonly includesSystemVariables: boolean;
  /** True for a local run, whose files may be larger. */
  readonly isLocal: boolean;
  /** The value of --type. If null, the type is detected from the input's content. */
  readonly type: "js" | "archive" | null;
}
