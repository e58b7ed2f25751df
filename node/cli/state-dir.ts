// Finds the directory in which loadswarm keeps its persistent state.

import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import type { Io } from "../common/io.ts";

/**
 * Follows the XDG Base Directory Specification, which also says to ignore a relative path. Throws if the user has no home
 * directory.
 */
export function defaultStateDir({ env }: Io): string {
  const { XDG_STATE_HOME: stateHome = "", HOME: home } = env;
  return join(isAbsolute(stateHome) ? stateHome : join(home || homedir(), ".local", "state"), "loadswarm");
}

/** Returns the directory in which a command keeps what it knows of local runs. */
export function chosenStateDir(io: Io): string {
  return io.env["LOADSWARM_STATE_DIR"] || defaultStateDir(io);
}
