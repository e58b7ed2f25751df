// Runs a script's init code once, to find out what its plan must contain.

import type { LogLine } from "../../../engine/resources.ts";
import type { CustomMetricType } from "../../../plan/types.ts";
import { BUILTINS } from "./builtins.ts";
import type { Bundle } from "./contract.ts";
import { NO_RESOURCES } from "./load-script.ts";
import { lastLack } from "./program/support.ts";
import { Script } from "./vu/script.ts";
import { outcomeOf, Vu } from "./vu/vu.ts";

const ZONE = "LOADSWARM_ZONE";
/** If VU 0's init code takes longer than this, it is not run again as VU 1, because both runs share one time limit. */
const MAX_REPEATED_INIT_MS = 10_000;

export interface Inspection {
  /** The exported `options` as JSON data. It is empty if the script exports none. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The names of the exported functions, such as `default`, `setup` and `handleSummary`. */
  readonly functions: readonly string[];
  readonly metrics: Readonly<Record<string, CustomMetricType>>;
  /** The custom metrics whose values are milliseconds. */
  readonly timeMetrics: readonly string[];
  /** Maps the name of each SharedArray to its rows, encoded as the contents of a file. */
  readonly arrays: ReadonlyMap<string, Uint8Array>;
  /** The names of SharedArrays that are not in `arrays`, because they may depend on values that only agents have. */
  readonly arraysOfAgents: readonly string[];
  /** The reason that the init code gave to `test.abort()`, or null. The other fields are then incomplete. */
  readonly abortReason: string | null;
  /** Set if the init code failed because a promise was rejected, or could never settle. */
  readonly rejection?: string;
  /** Required modules that the bundle lacks. If there are any, this result is incomplete and the caller recompiles. */
  readonly missing: readonly string[];
  /** Set if the init code failed because this file needs Node. The caller recompiles, or reports `error`. */
  readonly lack?: { readonly file: string; readonly error: string };
}

/**
 * Runs the init code as VU 0. `open` returns the bytes of a file or throws. An exception of the script is rethrown with
 * the original file and line. With `triesFirstVu`, the code may also run as VU 1 to find more SharedArrays.
 */
export async function inspectScript(
  bundle: Bundle,
  env: Readonly<Record<string, string>>,
  open: (path: string) => Uint8Array,
  log: (line: LogLine) => void = () => {},
  triesFirstVu = false,
): Promise<Inspection> {
  const sinceMs = performance.now();
  const files = new Map<string, Uint8Array>();
  const readFile = (path: string): Uint8Array => {
    if (!files.has(path)) files.set(path, open(path));
    return files.get(path)!;
  };
  const resources = { ...NO_RESOURCES, log };
  const missingModules = new Set<string>();
  const arrays = new Map<string, Uint8Array>();
  const arraysOfAgents: string[] = [];
  const script: Script = new Script({
    bundle,
    env: watchingZone(env, () => (script.hasReadAgentValue ||= script.mentions(ZONE))),
    options: {},
    isInspected: true,
    missingModules,
    resources,
    readFile,
    onRows: (name, rows) => void (script.hasReadAgentValue ? arraysOfAgents.push(name) : arrays.set(name, rows)),
  });
  const vu = new Vu(script, 0, BUILTINS);
  const outcome = await outcomeOf((listener) => vu.init(listener));
  const isLack =
    outcome.kind === "threw" && lastLack.error !== null && outcome.text === script.describe(lastLack.error);
  const file = isLack ? script.program.fileOf(lastLack.error!) : null;
  const hasFailed = outcome.kind === "threw" && missingModules.size === 0 && file === null;
  if (hasFailed && !outcome.isOfPromise) throw new Error(outcome.text);
  const exports = outcome.kind === "returned" ? vu.exports : {};
  const metrics = [...script.metrics];
  const inspection = {
    options: optionsOf(exports.options, script),
    functions: Object.keys(exports).filter((name) => typeof exports[name] === "function"),
    metrics: Object.fromEntries(metrics.map(([name, { type }]) => [name, type])),
    timeMetrics: metrics.filter(([, { isTime }]) => isTime).map(([name]) => name),
    arrays,
    arraysOfAgents,
    abortReason: outcome.kind === "returned" ? null : outcome.text,
    missing: [...missingModules],
    ...(hasFailed && { rejection: outcome.text }),
    ...(outcome.kind === "threw" && file !== null && { lack: { file, error: outcome.text } }),
  };
  const mayDiffer = script.mentions("SharedArray") && script.mentions("__VU") && outcome.kind === "returned";
  if (triesFirstVu && mayDiffer && performance.now() - sinceMs < MAX_REPEATED_INIT_MS) {
    // As in k6, only VU 0 may open new files. If VU 1 fails here, ignore it: the run itself will report the error.
    open = (path) => {
      throw new Error(`VU 0 has not opened ${path}`);
    };
    const first = new Vu(script, 1, BUILTINS);
    first.isMuted = true;
    await outcomeOf((listener) => first.init(listener));
    first.connections?.close();
  }
  vu.connections?.close();
  return inspection;
}

/** Wraps `env`, and calls `onRead` when the script reads `LOADSWARM_ZONE` or lists all variables. */
function watchingZone<Env extends object>(env: Env, onRead: () => void): Env {
  return new Proxy(env, {
    get(target, name) {
      if (name === ZONE) onRead();
      return Reflect.get(target, name);
    },
    ownKeys(target) {
      onRead();
      return Reflect.ownKeys(target);
    },
  });
}

function optionsOf(exported: unknown, script: Script): Inspection["options"] {
  if (exported === undefined || exported === null) return {};
  if (typeof exported !== "object" || Array.isArray(exported))
    throw new Error("The export `options` must be an object.");
  try {
    return JSON.parse(JSON.stringify(exported)) as Inspection["options"];
  } catch (error) {
    throw new Error(`The export \`options\` must be plain data. ${script.describe(error)}`, { cause: error });
  }
}
