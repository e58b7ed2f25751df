// Lists the variables, the files and the modules that a test has asked for and did not get.

import {
  MAX_MISSED_FILES,
  MAX_MISSED_IMPORTS,
  MAX_UNSET_VARIABLES,
  MISSED_FILES,
  MISSED_IMPORTS,
  UNSET_LIBRARY_VARIABLES,
  UNSET_VARIABLES,
} from "../../metrics/series/series.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { tagOf } from "./series-table.ts";

export function missesOf({
  readings,
}: Merged): Pick<Summary, "unsetVariables" | "unsetLibraryVariables" | "missedFiles" | "missedImports"> {
  const namesOf = (metric: string): string[] =>
    [...readings.tableOf(metric).by("name").keys()].sort().slice(0, MAX_UNSET_VARIABLES);
  const variables = namesOf(UNSET_VARIABLES);
  const ofLibraries = namesOf(UNSET_LIBRARY_VARIABLES).filter((name) => !variables.includes(name));
  const files = [...readings.tableOf(MISSED_FILES).by("name")].map(([name, all]) => ({
    name,
    found: Math.min(...all.map((series) => Number(tagOf(series, "found")) || 0)),
  }));
  const imports = [...readings.tableOf(MISSED_IMPORTS).by("name")]
    .map(([name, all]) => ({ name, isOfTest: all.some((series) => tagOf(series, "by") === "test") }))
    .sort((a, b) => Number(b.isOfTest) - Number(a.isOfTest) || (a.name < b.name ? -1 : 1));
  // Patterns come first, because each stands for many names.
  const rankOf = ({ name }: { name: string }): string => `${Number(!name.includes("*"))}${name}`;
  files.sort((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1));
  return {
    ...(variables.length > 0 && { unsetVariables: variables }),
    ...(ofLibraries.length > 0 && { unsetLibraryVariables: ofLibraries }),
    ...(files.length > 0 && { missedFiles: files.slice(0, MAX_MISSED_FILES) }),
    ...(imports.length > 0 && { missedImports: imports.slice(0, 2 * MAX_MISSED_IMPORTS) }),
  };
}
