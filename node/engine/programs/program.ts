// Finds external programs such as Python, and defines the settings with which an agent runs them.

import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";

export type Variables = Readonly<Record<string, string | undefined>>;

/** What is installed beside a program, such as jars or packages. Each name has a version or a hash. */
export type Installed = Readonly<Record<string, string>>;

export interface ProgramSettings {
  readonly path: string;
  /** True if the agent runs inside a user's CLI command. The test then inherits the environment and working directory. */
  readonly isLocal: boolean;
  /** The agent's environment variables that its operator passes on to a locustfile, even if they hold secrets. */
  readonly sharedVariables?: readonly string[];
}

/** The external programs that an agent may use, keyed by the values of `Traits.program`. */
export type Programs = Readonly<Record<string, ProgramSettings | undefined>>;

export function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Searches the PATH. Symlinks are not resolved, because Python detects a virtual environment by the link's path. */
export function findProgram(name: string, env: Variables): string | undefined {
  const folders = name.includes("/") ? [""] : (env["PATH"] ?? "").split(delimiter).filter(Boolean);
  return folders.map((folder) => resolve(folder, name)).find(isProgram);
}
