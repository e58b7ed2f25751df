// Finds the Python that runs locustfiles.

import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { findProgram, isProgram, type Variables } from "./program.ts";

export type { Variables };

const NO_PYTHON = "Install Python 3 and Locust (pip install locust), or name your Python with --python.";

/** Finds the Python of a pip-installed script. pip writes Python's path on line 1, or on line 2 if the path is long. */
function pythonOfCommand(path: string): string | undefined {
  const start = readFileSync(path, "latin1").slice(0, 2000);
  const named = /^#!(\/\S+)/.exec(start)?.[1];
  const python = /^'''exec' ["']?(\/.+?)["']? "\$0"/m.exec(start)?.[1] ?? named;
  if (python !== undefined && /^(python|pypy)/.test(basename(python)) && isProgram(python)) return python;
  return [join(dirname(path), "python3")].find(isProgram);
}

/** Returns the absolute path of the Python that runs locustfiles. @throws LoadswarmError CONFIG_INVALID */
export function findPython(explicit: string | null | undefined, env: Variables, platform = process.platform): string {
  // Locust's process needs extra non-blocking pipes, and a process group so that it can be killed. Windows has neither.
  if (platform === "win32")
    throw new LoadswarmError("CONFIG_INVALID", "locustfiles cannot run on Windows", "Run loadswarm in WSL.");
  const named = explicit || env["LOADSWARM_PYTHON"];
  if (named) {
    const found = findProgram(named, env);
    if (found !== undefined) return found;
    const hint = "Give --python or LOADSWARM_PYTHON the path of a Python program, such as .venv/bin/python.";
    throw new LoadswarmError("CONFIG_INVALID", `there is no Python at ${named}`, hint);
  }
  const active = env["VIRTUAL_ENV"] ? findProgram(join(env["VIRTUAL_ENV"], "bin", "python"), env) : undefined;
  const locust = active === undefined ? findProgram("locust", env) : undefined;
  const found = active ?? (locust === undefined ? undefined : pythonOfCommand(locust)) ?? findProgram("python3", env);
  if (found !== undefined) return found;
  throw new LoadswarmError("CONFIG_INVALID", "a locustfile needs Python, and there is none on the PATH", NO_PYTHON);
}
