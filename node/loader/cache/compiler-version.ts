// Identifies the code that compiles tests. The version number would not do, because a checkout changes without it.

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { crc32 } from "node:zlib";

const SOURCES = join(import.meta.dirname, "..", "..");
/** The compiled result depends on these packages. A bundle contains all of them but esbuild. */
const PACKAGES = ["esbuild", "acorn", "magic-string", "@jridgewell/trace-mapping"];

let version: string | undefined;

/** Throws if the sources have changed since this process has begun to load them. */
export function compilerVersion(): string {
  if (version !== undefined) return version;
  const parts = [process.version];
  // In an installed package, this names the stub of the command's bundle, which holds that bundle's checksum.
  const own = import.meta.filename;
  const isBundle = !own.endsWith(".ts");
  const packages = (isBundle ? ["esbuild"] : PACKAGES).map((name) => fileURLToPath(import.meta.resolve(name)));
  for (const file of [...(isBundle ? [own] : sourceFiles()), ...packages]) {
    // Nobody forges our own files, and SHA-256 would take a tenth of a second at each start.
    const bytes = readFileSync(file);
    parts.push(`${bytes.length} ${crc32(bytes)}`);
    if (!isBundle && statSync(file).ctimeMs > performance.timeOrigin) throw new Error(`${file} has changed`);
  }
  return (version = parts.join());
}

function sourceFiles(): string[] {
  const names = readdirSync(SOURCES, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  return names.sort().map((name) => join(SOURCES, name));
}
