// Returns the value that represents a bucket: the one with the same relative error to both of the bucket's bounds.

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
