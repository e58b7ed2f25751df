// Finds the test files that the arguments of a command name.

import { relative, resolve } from "node:path";
import { groupOf, groupsOf, kindOf, KINDS, type Suite, testFiles } from "./files.ts";

/** Ends the process if a name stands for no file. */
export function chosenFiles(suite: Suite, names: string[]): string[] {
  const files = testFiles(suite);
  const chosen = names.length === 0 ? files : names.flatMap((name) => filesNamed(suite, name, files));
  if (chosen.length === 0) refuse(`The ${suite} suite has no such tests.`);
  return [...new Set(chosen)].sort();
}

/** A group, a kind or a folder stands for its files in this suite. A file runs whichever suite it belongs to. */
function filesNamed(suite: Suite, name: string, files: string[]): string[] {
  if (KINDS.includes(name)) return files.filter((file) => kindOf(file) === name);
  if (groupsOf(suite).includes(name)) return files.filter((file) => groupOf(file, suite) === name);
  // npm starts a script in the repository's root, and says in this variable where the user was.
  const path = relative(".", resolve(process.env.INIT_CWD ?? ".", name));
  if (testFiles().includes(path)) return [path];
  const inFolder = files.filter((file) => path === "" || file.startsWith(`${path}/`));
  if (inFolder.length > 0) return inFolder;
  if (suite === "quick" || name.includes("/")) refuse(`"${name}" is no test file, and no folder with ${suite} tests.`);
  refuse(`There is no group "${name}". The groups are: ${groupsOf(suite).join(", ")}.`);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
