// Implements Node's `process.loadEnvFile` on the files and the variables of a test.

import { parseEnv } from "node:util";

/** As in Node, a variable that is already set keeps its value. `readFile` is the test's `fs.readFileSync`. */
export function loadEnvFileOf(env: Record<string, string | undefined>, readFile: (path: unknown) => unknown) {
  return (path: unknown = ".env"): void => {
    for (const [name, value] of Object.entries(parseEnv(String(readFile(path))))) env[name] ??= value;
  };
}
