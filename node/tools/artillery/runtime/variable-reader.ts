// Tells whether the test's own code or one of its packages is reading an environment variable.

import { getCallSites } from "node:util";
import { originalPositionFor, TraceMap } from "@jridgewell/trace-mapping";
import type { Reader } from "../../../engine/recording/misses.ts";
import type { CompiledProcessor } from "./bundle.ts";
import { FILENAME } from "./processor.ts";

/** A look at the stack takes microseconds, and a package may read a variable in each call. Later reads are not judged. */
const MAX_LOOKS_PER_NAME = 20;
const MAX_NAMES = 1000;
/** Matches the names of Node's modules and of ours. The code of a test is evaluated under a name that is no path. */
const OF_HOST = /^(?:file:|node:|\/|[A-Za-z]:\\|$)/;

/** This name stands for a listing of the variables. Each one is judged, or those of a package would hide that of the test. */
export const ALL_VARIABLES = "*";

/** Returns a function that says who is reading a variable now, or null if that has been seen often enough. */
export function readerFinder(compiled: CompiledProcessor): (name: string) => Reader | null {
  const looks = new Map<string, number>();
  let map: TraceMap | undefined;
  return (name) => {
    const count = looks.get(name) ?? 0;
    if (count >= MAX_LOOKS_PER_NAME || (count === 0 && looks.size >= MAX_NAMES && name !== ALL_VARIABLES)) return null;
    if (name !== ALL_VARIABLES) looks.set(name, count + 1);
    const caller = getCallSites().find(({ scriptName }) => !OF_HOST.test(scriptName));
    // A template of the test reads the variable.
    if (caller === undefined) return "test";
    if (caller.scriptName !== FILENAME) return "library";
    map ??= new TraceMap(compiled.map);
    const { source } = originalPositionFor(map, { line: caller.lineNumber, column: caller.columnNumber - 1 });
    return source?.split(/[/\\]/).includes("node_modules") ? "library" : "test";
  };
}
