// Recognises a locustfile, and a plan that runs one.

import type { Input } from "../../../loader/files/input.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { readYaml } from "../../../plan/syntax/source.ts";
import { isLocustfile } from "../plan/file-name.ts";

export function isForLocust(input: Input): boolean {
  if (isLocustfile(input.name)) return true;
  // Search the text first, so that plans without a `locust` key are not parsed twice.
  if (!/\blocust["']?\s*:/.test(input.text())) return false;
  const { value } = readYaml(input.text());
  return isMap(value) && value["locust"] !== undefined;
}
