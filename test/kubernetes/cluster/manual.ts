// Takes commands and files from docs/kubernetes.md, so that the tests run what they say.

import assert from "node:assert/strict";
import { read } from "../../conventions/repository.ts";
import { REGISTRY } from "./address.ts";

const PAGE = read("docs/kubernetes.md");

/** Maps a placeholder of the page, or a figure that is too large for this cluster, to what takes its place. */
export type Replacements = Readonly<Record<string, string>>;

export function filledIn(text: string, replacements: Replacements): string {
  return Object.entries(replacements)
    .reduce((result, [old, replacement]) => {
      assert.ok(result.includes(old), `There is no "${old}" in: ${text}`);
      return result.replaceAll(old, replacement);
    }, text)
    .replaceAll("REGISTRY", REGISTRY);
}

/** Returns the command, and throws unless the page has it as a line of code or between backticks. */
export function documentedIn(page: string, command: string, replacements: Replacements = {}): string {
  const isThere = new RegExp(`(^|\`)${RegExp.escape(command)}($|\`| +#)`, "m").test(page);
  assert.ok(isThere, `The manual lacks the command: ${command}`);
  return filledIn(command, replacements);
}

export const documented = (command: string, replacements?: Replacements) => documentedIn(PAGE, command, replacements);

/** Returns the first block of code below a heading. */
export function blockBelow(heading: string, replacements: Replacements = {}): string {
  return blockAfter(`#+ ${heading}$`, PAGE, replacements);
}

/** Returns the first block of code after a line that begins with the pattern `start`. */
export function blockAfter(start: string, page = PAGE, replacements: Replacements = {}): string {
  const [, block] = new RegExp(`^${start}.*?^\`\`\`\\w+\n(.*?)^\`\`\``, "ms").exec(page) ?? [];
  assert.ok(block, `The page has no code after "${start}".`);
  return filledIn(block, replacements);
}
