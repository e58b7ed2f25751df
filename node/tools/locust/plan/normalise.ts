// Converts the `locust` section of a valid plan into `LocustSettings` and one scenario that represents the users.

import { LIMITS } from "../../../plan/defaults.ts";
import type { Path, Problem } from "../../../plan/syntax/diagnostics.ts";
import { FOREVER, FOREVER_MS } from "../../../plan/syntax/forever.ts";
import { formatDuration, ms } from "../../../plan/syntax/units.ts";
import { executorOf, LOCUST_SCENARIO } from "./ramp.ts";
import type { LocustPlan, LocustSettings, UsersChange } from "./types.ts";

/** After the stop timeout, `on_stop` and the `test_stop` listeners get this long before the process is killed. */
const CLOSING_MS = 30_000;

type Copied = "cwd" | "pythonPath" | "classes" | "tags" | "excludeTags" | "users" | "spawnRate" | "resetStats";
type Written = Partial<
  Pick<
    LocustSettings,
    | Copied
    | "quitting"
    | "skipsExitCode"
    | "logsOutput"
    | "returnsFiles"
    | "master"
    | "host"
    | "processes"
    | "logLevel"
    | "options"
  >
> & {
  readonly file: string | readonly string[];
  readonly duration?: unknown;
  readonly stopTimeout?: unknown;
  readonly env?: Readonly<Record<string, unknown>>;
  readonly shape?:
    | "live"
    | { readonly changes: readonly (Omit<UsersChange, "atMs"> & { readonly at: number })[]; readonly end?: number };
};

export function readLocust(
  document: Readonly<Record<string, unknown>>,
  problems: Problem[],
): Pick<LocustPlan, "locust" | "scenarios" | "hasLiveVus" | "hasMessages" | "waitsForCommand"> {
  const written = document["locust"] as Written;
  const { users = 1, spawnRate = 1, shape, duration = FOREVER } = written;
  const recorded = typeof shape === "object" ? shape : null;
  const changes = recorded?.changes.map(({ at, ...change }) => ({ ...change, atMs: Math.round(1000 * at) }));
  const locust: LocustSettings = {
    files: [written.file].flat(),
    cwd: written.cwd ?? ".",
    pythonPath: written.pythonPath ?? [],
    host: written.host ?? null,
    classes: written.classes ?? [],
    tags: written.tags ?? [],
    excludeTags: written.excludeTags ?? [],
    users,
    spawnRate,
    durationMs: duration === FOREVER ? null : ms(duration, 0),
    stopTimeoutMs: ms(written.stopTimeout, 0),
    resetStats: written.resetStats ?? false,
    quitting: written.quitting ?? false,
    ...(written.skipsExitCode && { skipsExitCode: true }),
    ...(written.logsOutput && { logsOutput: true }),
    // A run of release 0.10, which may be going on during an upgrade, says this with a variable.
    ...((written.returnsFiles ?? "LOADSWARM_RETURNS_FILES" in (written.env ?? {})) && { returnsFiles: true }),
    ...(written.master !== undefined && { master: written.master }),
    processes: written.processes ?? null,
    logLevel: written.logLevel ?? "INFO",
    options: written.options ?? {},
    env: Object.fromEntries(Object.entries(written.env ?? {}).map(([name, value]) => [name, String(value)])),
    shape: shape === undefined ? null : shape === "live" ? shape : "recorded",
    changes: changes ?? (shape === "live" ? [] : [{ atMs: 0, users, spawnRate }]),
  };
  if (locust.changes.some(({ atMs }, i) => atMs < (locust.changes[i - 1]?.atMs ?? 0)))
    problems.push({ path: ["locust", "shape", "changes"], message: "must be in the order of their times" });
  const shapeMs = recorded?.end === undefined ? FOREVER_MS : Math.max(1, Math.round(1000 * recorded.end));
  if (shapeMs !== FOREVER_MS && shapeMs > LIMITS.durationMs)
    problems.push({ path: ["locust", "shape"], message: `must end within ${formatDuration(LIMITS.durationMs)}` });
  if (document["files"] !== undefined) checkPaths(locust, Object.keys(document["files"] ?? {}), problems);
  const executor = executorOf(locust.changes, Math.min(locust.durationMs ?? FOREVER_MS, shapeMs), locust.stopTimeoutMs);
  const gracefulStopMs = locust.stopTimeoutMs + CLOSING_MS;
  return {
    locust,
    hasLiveVus: shape === "live",
    hasMessages: written.master !== undefined || locust.returnsFiles === true,
    waitsForCommand: written.master !== undefined,
    scenarios: [{ name: LOCUST_SCENARIO, executor, startTimeMs: 0, gracefulStopMs, flow: [] }],
  };
}

/** Rejects paths that would escape the folder into which agents write the run's files. */
function checkPaths({ cwd, pythonPath }: LocustSettings, files: readonly string[], problems: Problem[]): void {
  const check = (name: string, path: Path): void => {
    if (/^\/|^[A-Za-z]:|[\\\0]/.test(name) || name.split("/").includes(".."))
      problems.push({ path, message: "must be a relative path without .. or \\" });
  };
  check(cwd, ["locust", "cwd"]);
  for (const [i, folder] of pythonPath.entries()) check(folder, ["locust", "pythonPath", i]);
  for (const name of files) check(name, ["files", name]);
}
