// Suggests `loadswarm k6` when `loadswarm run SCRIPT` is given one of k6's flags, variables or configuration files.

import { readFileSync } from "node:fs";
import { warn } from "../../../cli/warnings.ts";
import { FlagError, LoadswarmError, invalidConfig } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { truthOf } from "../../../common/truth.ts";
import { OPTIONS } from "../plan/option-table.ts";
import { defaultConfigFile } from "./config-file.ts";
import { GLOBAL_FLAGS, RUN_FLAGS } from "./flags.ts";
import { warnAboutVariables } from "./settings.ts";

const ONLY_K6 = "only `loadswarm k6 run` takes it";
const HINT = "To use k6's flags and configuration files with k6's meaning, write: loadswarm k6 run …";

/** k6's variables that change only what is displayed. They get a warning instead of an error. */
const OF_THE_DISPLAY =
  /^K6_(WEB_DASHBOARD\w*|LOG_(OUTPUT|FORMAT)|NO_(SUMMARY|COLOR)|SUMMARY_MODE|TYPE|COMPATIBILITY_MODE|TRACES_OUTPUT)$/;

/** Keys that mean the same in k6's configuration file and in the --config file of `loadswarm run`. */
const SHARED_KEYS = ["vus", "duration"];

/** Runs `command`, which is `run` or `publish`. If `argv` or the environment has k6's settings, suggests `loadswarm k6`. */
export async function pointingToK6(argv: readonly string[], io: Io, command: () => Promise<number>): Promise<number> {
  const named = argv.map((word, i) => (argv[i - 1] === "--config" ? word : /^--config=(.*)/.exec(word)?.[1]));
  const config = named.findLast((file) => file !== undefined) ?? "";
  const keys = /\.json$/i.test(config) ? k6KeysIn(config).filter((key) => !SHARED_KEYS.includes(key)) : [];
  const usual = io.env["K6_CONFIG"] || defaultConfigFile(io.env);
  const [refused] = [
    ...Object.keys(io.env).filter((name) => changesResult(name, io.env)),
    ...keys.map((key) => `${config}: ${key}`),
    ...k6KeysIn(usual).map((key) => `${usual}: ${key}`),
  ];
  if (refused !== undefined) throw invalidConfig(`${refused} cannot be used: ${ONLY_K6}`, HINT);
  for (const [name, value] of Object.entries(io.env))
    if (value && OF_THE_DISPLAY.test(name)) warn(`${name} has no effect: ${ONLY_K6}`, io);
  warnAboutVariables(io);
  try {
    return await command();
  } catch (error) {
    const isOfK6 = error instanceof FlagError && isK6Flag(error, argv);
    throw isOfK6 ? new LoadswarmError(error.code, error.message, HINT, error) : error;
  }
}

/** Returns true for a variable that would make k6 send other requests or write other files. */
function changesResult(name: string, env: Io["env"]): boolean {
  const value = env[name] ?? "";
  if (value === "") return false;
  if (/^K6_WEB_DASHBOARD_(EXPORT|RECORD)$/.test(name)) return truthOf(env["K6_WEB_DASHBOARD"] ?? "") === true;
  if (name === "K6_LOG_OUTPUT") return /^(file|loki)/.test(value);
  if (name === "K6_INCLUDE_SYSTEM_ENV_VARS") return truthOf(value) === false;
  if (name === "K6_NEW_MACHINE_READABLE_SUMMARY") return truthOf(value) === true;
  return /^K6_(CONSOLE_OUTPUT|SECRET_SOURCE|FEATURES)$/.test(name);
}

function isK6Flag({ flag, isUnknown }: FlagError, argv: readonly string[]): boolean {
  if (!isUnknown) return flag === "--connections" && argv.includes("-c");
  return [...RUN_FLAGS, ...GLOBAL_FLAGS].some(({ name, short }) => flag === `--${name}` || flag === `-${short}`);
}

/** Returns the k6 options that a file sets. Read errors are ignored, because the command itself reports them. */
function k6KeysIn(file: string): string[] {
  try {
    // Null and empty values count as unset, because `k6 login` writes such values for all options that are not set.
    const isSet = (value: unknown): boolean =>
      typeof value === "object" ? Object.values(value ?? {}).some(isSet) : value !== false && value !== "";
    const hasEffect = (key: string): boolean =>
      key === "out" || (Object.hasOwn(OPTIONS, key) && OPTIONS[key]!.noEffect === undefined && key !== "noUsageReport");
    const written = JSON.parse(readFileSync(file, "utf8").trim());
    return Object.keys(written).filter((key) => hasEffect(key) && isSet(written[key]));
  } catch {
    return [];
  }
}
