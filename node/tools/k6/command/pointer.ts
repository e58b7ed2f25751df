// Points the user of `loadswarm run SCRIPT` to `loadswarm k6` when a flag, a variable or a configuration file is k6's.

import { readFileSync } from "node:fs";
import { warn } from "../../../cli/warnings.ts";
import { FlagError, LoadswarmError } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import { OPTIONS } from "../plan/option-table.ts";
import { defaultConfigFile } from "./config-file.ts";
import { GLOBAL_FLAGS, RUN_FLAGS } from "./flags.ts";
import { warnAboutVariables } from "./settings.ts";

const ONLY_K6 = "only `loadswarm k6 run` takes it";
const HINT = "To use k6's flags and configuration files with k6's meaning, write: loadswarm k6 run …";

const VARIABLES = new RegExp(
  "^K6_(CONFIG|WEB_DASHBOARD\\w*|CONSOLE_OUTPUT|LOG_(OUTPUT|FORMAT)|NO_(SUMMARY|COLOR)|SUMMARY_MODE|SECRET_SOURCE|" +
    "FEATURES|TYPE|INCLUDE_SYSTEM_ENV_VARS|NEW_MACHINE_READABLE_SUMMARY|COMPATIBILITY_MODE|TRACES_OUTPUT)$",
);

/** The --config of `run` has these keys too, with the same meaning. */
const SHARED_KEYS = ["vus", "duration"];

/** `argv` are the arguments of `run` or `publish`, which `command` carries out. */
export async function pointingToK6(argv: readonly string[], io: Io, command: () => Promise<number>): Promise<number> {
  for (const [name, value] of Object.entries(io.env))
    if (value && VARIABLES.test(name)) warn(`${name} has no effect: ${ONLY_K6}`, io);
  warnAboutVariables(io);
  const named = argv.map((word, i) => (argv[i - 1] === "--config" ? word : /^--config=(.*)/.exec(word)?.[1]));
  const config = named.findLast((file) => file !== undefined);
  const keys = config === undefined ? [] : k6KeysIn(config).filter((key) => !SHARED_KEYS.includes(key));
  for (const key of keys) warn(`${config}: ${key} has no effect: ${ONLY_K6}`, io);
  const usual = defaultConfigFile(io.env);
  if (k6KeysIn(usual).length > 0) warn(`${usual} has no effect: ${ONLY_K6}`, io);
  try {
    return await command();
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    const isOfK6 =
      error.code === "CONFIG_INVALID" ? keys.length > 0 : error instanceof FlagError && isK6Flag(error, argv);
    throw isOfK6 ? new LoadswarmError(error.code, error.message, HINT, error) : error;
  }
}

function isK6Flag({ flag, isUnknown }: FlagError, argv: readonly string[]): boolean {
  if (!isUnknown) return flag === "--connections" && argv.includes("-c");
  return [...RUN_FLAGS, ...GLOBAL_FLAGS].some(({ name, short }) => flag === `--${name}` || flag === `-${short}`);
}

/** The command itself reports a file that it needs and cannot read. */
function k6KeysIn(file: string): string[] {
  try {
    const keys = /\.json$/i.test(file) ? Object.keys(JSON.parse(readFileSync(file, "utf8").trim())) : [];
    return keys.filter((key) => Object.hasOwn(OPTIONS, key) || ["out", "webDashboard"].includes(key));
  } catch {
    return [];
  }
}
