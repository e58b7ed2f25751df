// Plants faults in the sources as Node loads them. `node --import` this file, and list the changes in MUTATIONS.

import { registerHooks } from "node:module";

/** Each entry has a file relative to node/core, a text in that file, and its replacement. */
const changes: [string, string, string][] = JSON.parse(process.env["MUTATIONS"] ?? "[]");
const CORE = new URL("../../node/core/", import.meta.url);

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    const own = changes.filter(([file]) => new URL(file, CORE).href === url);
    if (own.length === 0) return loaded;
    let source = Buffer.from(loaded.source).toString();
    for (const [file, from, to] of own) {
      if (!source.includes(from)) throw new Error(`${file} has no "${from}"`);
      source = source.replace(from, () => to);
    }
    return { ...loaded, source };
  },
});
