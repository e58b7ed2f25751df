// Defines an option and parses its value. An option is a flag on the command line, and a field in an upload.

import { FlagError, LoadswarmError } from "../../common/errors.ts";
import { FOREVER, FOREVER_MS } from "../../plan/syntax/forever.ts";
import { readDuration } from "../../plan/syntax/units.ts";

/** Maps each option type to the type of its parsed value. Durations are in milliseconds. */
interface Types {
  string: string;
  list: readonly string[];
  /** Each use of the flag gives one item, which may contain commas. */
  repeated: readonly string[];
  urls: readonly string[];
  /** A size is in bytes. */
  size: number;
  integer: number;
  number: number;
  duration: number;
  boolean: boolean;
}

export interface OptionSpec {
  readonly name: string;
  readonly type: keyof Types;
  /** The default value, or null for none. For a list or URLs, it is the text that a user would type, or an empty list. */
  readonly default: string | number | boolean | readonly string[] | null;
  readonly help: string;
  /** The help shows this placeholder for the option's value. Boolean options have none. */
  readonly value?: string;
  readonly short?: string;
  /** The value to use if the flag is given without one, that is, as the last argument or just before another flag. */
  readonly bare?: string;
  readonly min?: number;
  readonly max?: number;
  /** If true, the environment and the config file cannot set the option, as another command may use the same name. */
  readonly flagOnly?: boolean;
}

type Details = Pick<OptionSpec, "short" | "bare" | "min" | "max" | "flagOnly">;

/** Defines an option that takes a value. Without a default, it is null or, if it may be repeated, empty. */
export function option<
  N extends string,
  T extends keyof Types,
  D extends OptionSpec["default"] = T extends "repeated" ? readonly string[] : null,
>(name: N, type: T, value: string, help: string, details?: Details & { readonly default?: D }) {
  const usual = (details?.default ?? (type === "repeated" ? [] : null)) as NoInfer<D>;
  return { name, type, value, help, ...(details as Details), default: usual };
}

/** Defines an option that only a flag can set, so that a variable or a shared config file cannot change it unnoticed. */
export const flag: typeof option = (name, type, value, help, details) =>
  option(name, type, value, help, { ...details, flagOnly: true });

/** Defines a flag that takes no value. */
export function toggle<N extends string>(name: N, help: string, details?: Details) {
  return { name, type: "boolean", default: false, help, flagOnly: true, ...details } as const;
}

type ValueOf<O extends OptionSpec> = Types[O["type"]] | (O["default"] extends null ? null : never);

/** Maps each option name of a list of options to its parsed value. */
export type Values<T extends { readonly options: readonly OptionSpec[] }> = {
  readonly [O in T["options"][number] as O["name"]]: ValueOf<O>;
};

/** Matches `k8s://NAMESPACE[/NAME]`. NAMESPACE is a DNS label, and NAME is the name of a workload or a pod. */
const IN_KUBERNETES = /^[kK]8[sS]:\/\/([a-z\d](?:[a-z\d-]{0,61}[a-z\d])?(?:\/[a-z\d][a-z\d.-]*)?)\/?$/;
const SIZE = /^(\d+(?:\.\d+)?) ?(?:([KMG])(i?)B?|B)?$/i;

/** Parses the value of an option. `source` names the flag, variable or file to mention in errors. */
export function parseOption(
  spec: OptionSpec,
  text: string,
  source: string,
  code: "USAGE" | "CONFIG_INVALID",
  help = `${spec.name}: ${spec.help}`,
): unknown {
  const wrong = (expected: string): LoadswarmError => {
    const message = `${source}: ${JSON.stringify(text)} is not ${expected}`;
    return code === "USAGE" ? new FlagError(source, message, help) : new LoadswarmError(code, message, help);
  };
  switch (spec.type) {
    case "string":
      return text;
    case "list":
      return split(text);
    case "repeated":
      return text.split(/\r?\n/).filter((line) => line.trim() !== "");
    case "size": {
      const [, amount, unit = "", binary] = SIZE.exec(text) ?? [];
      if (amount === undefined) throw wrong("a size such as 512, 64kB or 1GiB");
      const power = unit === "" ? 0 : "KMG".indexOf(unit.toUpperCase()) + 1;
      return inRange(spec, Math.round(Number(amount) * (binary ? 1024 : 1000) ** power), wrong);
    }
    case "urls":
      return split(text).map((each) => {
        if (/^(k8s|kube|kubernetes):(?!\d+$)/i.test(each)) {
          const [, place] = IN_KUBERNETES.exec(each) ?? [];
          if (place === undefined) throw wrong("k8s://NAMESPACE, with the name of a namespace in lower case");
          return `k8s://${place}`;
        }
        const url = URL.parse(each.includes("://") ? each : `http://${each}`);
        if (url === null || !/^https?:$/.test(url.protocol)) throw wrong("an http URL or k8s://NAMESPACE");
        return url.origin;
      });
    case "boolean":
      if (/^(true|1|yes|on)$/i.test(text)) return true;
      if (/^(false|0|no|off)$/i.test(text)) return false;
      throw wrong("true or false");
    case "duration": {
      if (spec.name === "duration" && text === FOREVER) return FOREVER_MS;
      const read = readDuration(text);
      // In curl and hey, -d sets the body, so point those users to --body.
      const hint = spec.short === "d" && /[{=@]/.test(text) ? "To send a body, use --body." : help;
      if (!read.ok) throw new LoadswarmError(code, `${source}: ${read.message}`, hint);
      return inRange(spec, read.value, wrong);
    }
    case "integer":
    case "number": {
      const value = text.trim() === "" ? Number.NaN : Number(text);
      if (!Number.isFinite(value)) throw wrong("a number");
      if (spec.type === "integer" && !Number.isSafeInteger(value)) throw wrong("a whole number");
      return inRange(spec, value, wrong);
    }
  }
}

function inRange(spec: OptionSpec, value: number, wrong: (expected: string) => LoadswarmError): number {
  const unit = spec.type === "duration" ? "ms" : "";
  if (spec.min !== undefined && value < spec.min) throw wrong(`at least ${spec.min}${unit}`);
  if (spec.max !== undefined && value > spec.max) throw wrong(`at most ${spec.max}${unit}`);
  return value;
}

const split = (text: string): string[] =>
  text
    .split(",")
    .map((each) => each.trim())
    .filter((each) => each !== "");

/** Says where a test will run. The commands that start their own agents set `agents`, and those that only read it set nothing. */
export type Place = {
  readonly agents?: number;
  readonly to?: unknown;
  readonly ui?: boolean;
};
