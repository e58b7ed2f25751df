// Reads this program's version from package.json.

import { readFileSync } from "node:fs";

const PACKAGE = new URL("../../package.json", import.meta.url);

export function ownVersion(): string {
  return (JSON.parse(readFileSync(PACKAGE, "utf8")) as { version: string }).version;
}
