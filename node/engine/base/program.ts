// Finds a program of the user's machine, and says how an agent runs the tests that need one.

import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";

export type Variables = Readonly<Record<string, string | undefined>>;

export interface ProgramSettings {
  readonly path: string;
  /** If true, the agent belongs to a command of the user, whose variables and working directory the test keeps. */
  readonly isLocal: boolean;
  /** The agent's operator lets a locustfile have these variables of the agent, even if they hold secrets. */
  readonly sharedVariables?: readonly string[];
}

/** The programs that an agent was given, by the values of `Traits.program`. */
export type Programs = Readonly<Record<string, ProgramSettings | undefined>>;

export function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Links are not followed, because a virtual environment of Python is recognised by the path of its link. */
export function findProgram(name: string, env: Variables): string | undefined {
  const folders = name.includes("/") ? [""] : (env["PATH"] ?? "").split(delimiter).filter(Boolean);
  return folders.map((folder) => resolve(folder, name)).find(isProgram);
}
