// The module `k6/secrets`. Its only source is the agent's `--secrets-dir`, whatever name a script asks for.

import type { Vu } from "../vu/vu.ts";

export function secretsModule(vu: Vu): object {
  const { resources, isInspected } = vu.script.source;
  const lookUp = async (name: string): Promise<string> => {
    if (Object.hasOwn(resources.secrets, name)) return resources.secrets[name]!;
    // The publisher runs the init code without the agents' secrets.
    if (isInspected) return "";
    throw new Error(`The secret "${name}" does not exist. Put a file with that name into each agent's --secrets-dir.`);
  };
  const get = (name: unknown): Promise<string> => vu.loop.track(lookUp(String(name)));
  return { get, source: () => ({ get }) };
}
