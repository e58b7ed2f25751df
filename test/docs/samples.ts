// Reads the code blocks of a page, and compares the output that it shows with what a command has printed.

import { FILES, read } from "../conventions/repository.ts";

/** These are the pages for users. The site and the package have no others. */
export const MANUAL = FILES.filter((file) => /^docs\/(?!internals\/).*\.md$/.test(file));

/** A comment such as `<!-- not run: REASON -->` before a block keeps the tests from running it. */
export function blocksOf(page: string) {
  const blocks = page.matchAll(/^(<!-- not run: [^\n]*\n\n)?```(\w+)\n(.*?)^```/gms);
  return [...blocks].map(([, comment, language, text]) => ({ language, text, isRun: comment === undefined }));
}

export const openingBlocksOf = (file: string) => blocksOf(read(file).split("\n## ")[0]!);

/** Leaves out what differs between runs: ids, padding and measured numbers. A number that decides a result stays. */
function shapeOf(line: string): string {
  const decisive = /exit code \d+|status \d+|< \d+|=> \d+|\d+ thresholds? held|\b(?:0|100)\.00%/;
  return line
    // All figures of the slower shop are about equally worse, so any of them may come first.
    .replace(/^FAILED: .* is \S+ worse than/, "FAILED: FIGURE is worse than")
    .replace(/\b(shop|loadswarm-test)-[\w-]+/g, "ID")
    .replace(new RegExp(`(${decisive.source})|\\b\\d[\\d.]*(?:[mµ]?s)?`, "g"), (_, kept) => kept ?? "N")
    .replace(/\.{3,}/g, "")
    .replace(/\s+/g, " ")
    .trim();
}

/** Returns the shown lines that were not printed. An ellipsis stands for any text. */
export function missingLines(shown: string, printed: string): string[] {
  const shapes = printed.split("\n").map(shapeOf);
  return shown
    .split("\n")
    .filter((line) => line !== "")
    .filter((line) => {
      const pattern = new RegExp(`^${shapeOf(line).split("…").map(RegExp.escape).join(".*")}$`);
      return !shapes.some((shape) => pattern.test(shape));
    });
}
