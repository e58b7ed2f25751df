// Resolves the imports between the program's own files without looking at the disk. Otherwise Node would check the
// file, its real path and the nearest package.json for each of 2,000 imports, which takes a third of the start-up time.

import { registerHooks } from "node:module";

const ROOT = new URL("..", import.meta.url).href;

/** Each thread calls this before it imports anything large. */
export function resolveOwnModulesDirectly(): void {
  registerHooks({
    resolve(specifier, context, next) {
      const { parentURL } = context;
      if (specifier[0] !== "." || !specifier.endsWith(".ts") || !parentURL?.startsWith(ROOT))
        return next(specifier, context);
      return { url: new URL(specifier, parentURL).href, format: "module-typescript", shortCircuit: true };
    },
  });
}
