// Loads what a command was given to run, which is a URL, a plan or a k6 script, and applies the command's flags to it.

import { LoadswarmError } from "../../common/errors.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { OptionSpec } from "../args/options.ts";
import { SCRIPT_OPTIONS, isScriptFile } from "../args/script-options.ts";
import { REQUEST, SCRIPT_OUTPUTS, type SourceValues, URL_LOAD } from "../args/source-options.ts";
import type { Io } from "../io.ts";
import { type LoadedPlan, loadPlan, parseOrThrow, printWarnings, warn } from "../plan-loading/plan-file.ts";
import { checkTarget } from "../plan-loading/target-flags.ts";
import { type Document, overrideLoad, overrideSettings, overrideTags } from "./overrides.ts";
import { planOfUrl } from "./url-plan.ts";

const SCRIPT_ONLY = [...SCRIPT_OPTIONS, ...SCRIPT_OUTPUTS];

/**
 * Prints the warnings of the source, except those whose message is `unwanted`.
 * @throws PlanError; LoadswarmError for a flag, a file or a script at fault
 */
export async function loadSource(
  source: string,
  values: SourceValues,
  io: Io,
  unwanted: readonly string[] = [],
): Promise<LoadedPlan> {
  checkLoadFlags(values);
  const url = /^https?:\/\//.test(source) ? URL.parse(source) : null;
  if (url === null) refuseGiven([...URL_LOAD, ...REQUEST], values, `a URL, and ${maskUrl(source)} is not one`);
  if (!isScriptFile(source)) refuseGiven(SCRIPT_ONLY, values, "a k6 script, whose name ends in .js or .ts");
  const read = url === null ? (isScriptFile(source) ? readScript : readPlan) : readUrl;
  const { loaded, document } = await read(source, values, io, unwanted);
  overrideSettings(document, values);
  const text = JSON.stringify(document);
  const { plan, document: canonical } = text === loaded.document ? loaded : parseOrThrow(text, maskUrl(source), null);
  return { ...loaded, plan, document: canonical };
}

interface Read {
  readonly loaded: LoadedPlan;
  /** A copy of the loaded document, to which the flags that are particular to its kind have been applied. */
  readonly document: Document;
}

async function readUrl(source: string, values: SourceValues, io: Io): Promise<Read> {
  if (typeof values.target === "string") {
    const hint = "Give only the URL. --target may also come from LOADSWARM_TARGET or --config.";
    throw new LoadswarmError("USAGE", "--target can only be used with a plan, because a URL is its own target", hint);
  }
  const written = planOfUrl(new URL(source), values) as Document;
  overrideTags(written, values.tag ?? []);
  const loaded = parseOrThrow(JSON.stringify(written), maskUrl(source), null);
  if (typeof values["target-url"] === "string")
    warn("--target-url (LOADSWARM_TARGET_URL) is ignored, because a URL was given", io);
  for (const { message } of loaded.warnings) warn(`the URL ${message}`, io);
  return { loaded, document: JSON.parse(loaded.document) };
}

async function readPlan(file: string, values: SourceValues, io: Io, unwanted: readonly string[]): Promise<Read> {
  const { target = null, "target-url": defaultTarget = null } = values;
  checkTarget(target);
  const loaded = loadPlan(file, defaultTarget, target);
  printWarnings(
    file,
    loaded.warnings.filter(({ message }) => !unwanted.includes(message)),
    io,
  );
  const document: Document = JSON.parse(loaded.document);
  overrideTags(document, values.tag ?? []);
  const warning = overrideLoad(document, loaded.plan, file, values);
  if (warning !== null) warn(warning, io);
  return { loaded, document };
}

/** `--vus` and `--duration` have k6's meaning for a script, unless `--rate` or `--spawn-rate` asks for ours. */
async function readScript(file: string, values: SourceValues, io: Io): Promise<Read> {
  if (typeof values.target === "string") {
    const hint = "Let the script read its host from __ENV, and set that with -e NAME=VALUE.";
    throw new LoadswarmError("USAGE", "--target cannot be used with a script, which computes its own URLs", hint);
  }
  const { loadScript } = await import("../script/load-script.ts");
  const isOurs = typeof (values.rate ?? values["spawn-rate"]) === "number";
  const loaded = await loadScript(file, isOurs ? { ...values, vus: null, duration: null } : values, io);
  const document: Document = JSON.parse(loaded.document);
  const warning = isOurs ? overrideLoad(document, loaded.plan, file, values) : null;
  if (warning !== null) warn(warning, io);
  return { loaded, document };
}

function checkLoadFlags({ vus = null, rate = null, "spawn-rate": spawnRate = null, connections }: SourceValues): void {
  if (vus !== null && rate !== null) {
    const hint =
      "Choose one: virtual users go as fast as the target responds, while a rate is independent of the target.";
    throw new LoadswarmError("USAGE", "--vus and --rate cannot be used together", hint);
  }
  if (spawnRate !== null && (rate !== null || (vus ?? connections ?? null) === null))
    throw new LoadswarmError(
      "USAGE",
      "--spawn-rate needs --vus",
      "For example: --vus 100 --spawn-rate 10 --duration 2m",
    );
}

/** Refuses a flag that would have no effect on this kind of source. */
function refuseGiven(specs: readonly OptionSpec[], values: Readonly<Record<string, unknown>>, onlyFor: string): void {
  const isGiven = (value: unknown): boolean =>
    Array.isArray(value) ? value.length > 0 : value !== undefined && value !== null && value !== false;
  const given = specs.find(({ name }) => isGiven(values[name]));
  if (given === undefined) return;
  throw new LoadswarmError("USAGE", `--${given.name} is only for ${onlyFor}`, "Leave the flag out.");
}

/** Returns the values of `env.NAME`. As in k6, `-e NAME` without a value sets an empty one. */
export function variablesOf({ env = [] }: SourceValues, io: Pick<Io, "env">): Io["env"] {
  const given = env.map((entry) => {
    const [name = "", ...value] = entry.split("=");
    if (/^[A-Za-z_]\w*$/.test(name)) return [name, value.join("=")];
    throw new LoadswarmError("USAGE", `--env ${name} is not a valid name`, "Write -e NAME=VALUE.");
  });
  return { ...io.env, ...Object.fromEntries(given) };
}
