// Applies YAML's merge keys (`<<: *common`) to a parsed description.
//
// The parser for references leaves them as ordinary members. The `yaml` package builds a map again for each merge, which
// takes exponential time if merges are nested.

import { isMap } from "../../plan/syntax/is-map.ts";

/** Without a limit, the number of copies could grow with the square of a file's size. */
const MAX_COPIES = 1_000_000;

/** Changes `root` in place, and returns it. A map's own members win, and then those of the earlier source. */
export function applyMergeKeys(root: unknown): unknown {
  const seen = new Set<object>();
  let copies = 0;
  const visit = (value: unknown): void => {
    if (typeof value !== "object" || value === null || seen.has(value)) return;
    seen.add(value);
    for (const member of Object.values(value)) visit(member);
    if (!("<<" in value)) return;
    const sources = [value["<<"]].flat();
    if (!sources.every(isMap)) return;
    delete value["<<"];
    for (const source of sources)
      for (const name of Object.keys(source)) {
        if (++copies > MAX_COPIES) throw new Error(`its merge keys (<<) copy more than ${MAX_COPIES} members`);
        if (Object.hasOwn(value, name)) continue;
        // An assignment to "__proto__" would change the prototype.
        Object.defineProperty(value, name, Object.getOwnPropertyDescriptor(source, name)!);
      }
  };
  visit(root);
  return root;
}
