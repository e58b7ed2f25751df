// Makes the top-level variables of a processor's module visible to runtime/own-state.ts.

import { basename } from "node:path";
import { compileFunction } from "node:vm";
import { transform } from "esbuild";
import { orElse } from "../../../../common/or-else.ts";
import { HOST } from "../../runtime/bundle.ts";

/** esbuild prints each top-level statement at the start of a line, so these patterns need no parser. */
const DECLARATION = /^(?:export )?(?:const|let|var) (.*)|^import ([\w$]+) from "[^"]*\.json"/gm;
const DECLARED = /(?:^|, )([\w$]+)(?= = |;$)/g;
const DESTRUCTURED = /([\w$]+)(?=,| \}|$)/g;
const STRING = /(["'`])(?:\\.|(?!\1)[^\\])*\1/g;

/** Drops what stands in strings and brackets, where `, max = 100` declares no variable of the module. */
function outsideBrackets(line: string): string {
  let depth = 0;
  return line.replace(STRING, "0").replace(/[([{]|[)\]}]|[^()[\]{}]+/g, (part) => {
    if ("([{".includes(part)) depth++;
    else if (")]}".includes(part)) depth--;
    else if (depth === 0) return part;
    return "";
  });
}

/** Returns the text with a further last line. The positions in the text stay the same. */
export async function withWatchedVariables(path: string, text: string, loader: "js" | "ts"): Promise<string> {
  // The bundler reports a syntax error itself.
  const { code } = await transform(text, { loader }).catch(() => ({ code: "" }));
  const names = [...code.matchAll(DECLARATION)].flatMap(([, rest = "", imported]) => {
    const members = /^\{ ([^{}]*) \} = /.exec(rest)?.[1];
    return (
      imported ??
      Array.from(members?.matchAll(DESTRUCTURED) ?? outsideBrackets(rest).matchAll(DECLARED), ([, name]) => name!)
    );
  });
  // The lines of a template literal can look like declarations, with any word as a name, which need not exist.
  const isName = (name: string): boolean =>
    orElse(() => compileFunction(`"use strict"; async () => { let ${name}; }`), null) !== null;
  const getters = [...new Set(names)]
    .filter(isName)
    .map((name) => `${name}: () => typeof ${name} === "undefined" ? null : ${name}`);
  return getters.length === 0
    ? text
    : `${text}\n;${HOST}.watch(${JSON.stringify(basename(path))}, { ${getters.join(", ")} });`;
}
