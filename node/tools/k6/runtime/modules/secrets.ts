// The module `k6/secrets`. All sources read from `--secrets-dir`. A file named `SOURCE@KEY` belongs to one source.

import type { Vu } from "../vu/vu.ts";
import { fileNameOfSecret } from "./secret-names.ts";

export function secretsModule(vu: Vu): object {
  const { resources, isInspected } = vu.script.source;
  const lookUp = async (name: string, source?: string): Promise<string> => {
    const files = [fileNameOfSecret(name, source), name, fileNameOfSecret(name)];
    const file = files.find((each) => Object.hasOwn(resources.secrets, each));
    if (file !== undefined) return resources.secrets[file]!;
    // Secrets exist only on agents. So when the loader runs the init code to inspect the script, a secret is "".
    vu.script.hasReadAgentValue = true;
    if (isInspected) return "";
    throw new Error(`The secret "${name}" does not exist. Put a file with that name into each agent's --secrets-dir.`);
  };
  const getterOf = (source?: string) => (name: unknown) => vu.loop.track(lookUp(String(name), source));
  return { get: getterOf(), source: (source: unknown) => ({ get: getterOf(String(source)) }) };
}
