// Lists the files of the repository and the imports between them, for the tests of the project's conventions.

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Every file that git tracks or would track, as a path from the root of the repository. */
export const FILES = execFileSync("git", ["ls-files", "-co", "--exclude-standard"], { cwd: ROOT, encoding: "utf8" })
  .split("\n")
  .filter((file) => existsSync(join(ROOT, file)) && statSync(join(ROOT, file)).isFile());

export const CODE_FILES = FILES.filter((file) => /\.(m?[tj]s|tsx)$/.test(file));

export const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

export interface Import {
  readonly from: string;
  /** A path from the root of the repository, or the name of a package. */
  readonly to: string;
  readonly isPackage: boolean;
  /** The file is started as a thread or a process and is not loaded into the importer. */
  readonly isSpawn: boolean;
}

/** Static, dynamic and type-only imports all count, and so do files that are started by their URL. */
function importsOf(from: string): Import[] {
  const pattern =
    /(?:^(?:import|export|\})[^"\n]* from |^import |\bimport\(\s*|\brequire\(\s*)"([^"]+)"|new URL\(\s*"(\.[^"]+\.(?:m?[tj]s|tsx))"/gm;
  return [...read(from).matchAll(pattern)].map(([, imported, spawned]) => {
    const specifier = imported ?? spawned!;
    const isPackage = !specifier.startsWith(".");
    return {
      from,
      to: isPackage ? specifier : join(dirname(from), specifier),
      isPackage,
      isSpawn: !imported,
    };
  });
}

export const IMPORTS = CODE_FILES.flatMap(importsOf);
