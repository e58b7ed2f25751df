// The module `k6/secrets`. A source of the type `url` asks its service. All others read from `--secrets-dir`, where a
// file named `SOURCE@KEY` belongs to one source.

import type { UrlSource } from "../../plan/url-sources.ts";
import type { Script } from "../vu/script.ts";
import type { Vu } from "../vu/vu.ts";
import { fileNameOfSecret } from "./secret-names.ts";
import { SecretService } from "./secret-service.ts";

const services = new WeakMap<UrlSource, SecretService>();

function serviceOf(script: Script, name = "default"): SecretService | undefined {
  const sources = (script.source.options["secretSources"] ?? []) as readonly UrlSource[];
  const source = sources.find((each) => each.name === name || (name === "default" && each.isDefault));
  return source && services.getOrInsertComputed(source, () => new SecretService(script, source));
}

export function secretsModule(vu: Vu): object {
  const { resources, isInspected } = vu.script.source;
  const lookUp = async (name: string, source?: string): Promise<string> => {
    const service = serviceOf(vu.script, source);
    if (service !== undefined) return service.get(name);
    // A named source never falls back to the default one, whose secrets are meant for another system.
    const isNamed = source !== undefined && source !== "default";
    const files = isNamed ? [fileNameOfSecret(name, source)] : [name, fileNameOfSecret(name)];
    const file = files.find((each) => Object.hasOwn(resources.secrets, each));
    if (file !== undefined) return resources.secrets[file]!;
    // Secrets exist only on agents. So when the loader runs the init code to inspect the script, a secret is "".
    vu.script.hasReadAgentValue = true;
    if (isInspected) return "";
    if (isNamed)
      throw new Error(
        `The secret source "${source}" does not exist, or has no secret "${name}". Give a --secret-source with that ` +
          `name, or put the file ${files[0]} into each agent's --secrets-dir.`,
      );
    throw new Error(`The secret "${name}" does not exist. Put a file with that name into each agent's --secrets-dir.`);
  };
  const getterOf = (source?: string) => (name: unknown) => vu.loop.track(lookUp(String(name), source));
  return { get: getterOf(), source: (source: unknown) => ({ get: getterOf(String(source)) }) };
}
