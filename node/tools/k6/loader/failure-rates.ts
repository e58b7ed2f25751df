// Finds the rates that only count failures, as in `check(...) || errors.add(1)`. A healthy run adds nothing to such a rate,
// whereas any other rate without samples means that the run has not reached the code that it measures.

const DECLARATION = /([\w$]+) = new [\w$.]*Rate\d*\("(\w+)"/g;
const ADDITION = /([\w$]+)\.add\((?:(1|true)[,)])?/g;

/** Returns the names of the rates to which the compiled script adds nothing but 1 or true. */
export function failureRatesIn(code: string): string[] {
  const declared = Array.from(code.matchAll(DECLARATION));
  if (declared.length === 0) return [];
  const additions = Map.groupBy(code.matchAll(ADDITION), ([, variable]) => variable);
  return declared
    .filter(([, variable]) => additions.get(variable)?.every(([, , constant]) => constant !== undefined))
    .map(([, , name]) => name!);
}
