// Checks that the manual matches the code: generated pages are current, and what the text refers to exists.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { FILES, read, ROOT } from "../conventions/repository.ts";
import { loadPages } from "./pages.ts";

const MARKDOWN = FILES.filter((file) => file.endsWith(".md"));
const TEXT_FILES = FILES.filter((file) => /\.(md|ts|sh|ya?ml|proto|txt)$|Dockerfile$/.test(file));

const withoutCodeBlocks = (file: string) => read(file).replace(/^```.*?^```/gms, "");

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(file: string) {
  return [...withoutCodeBlocks(file).matchAll(/^#+ (.*)/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

for (const page of await loadPages()) {
  it(`${page.FILE} is what \`npm run docs\` writes`, () => assert.equal(read(page.FILE), page.render()));
}

it("every relative link leads to a file and a heading that exist", () => {
  const broken = MARKDOWN.flatMap((file) =>
    [...withoutCodeBlocks(file).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)]+))?\)/g)]
      .filter(([, path, anchor]) => {
        const target = path === "" ? file : join(dirname(file), path!);
        return !existsSync(join(ROOT, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
      })
      .map(([link]) => `${file}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

it("every source file or page that is named by its path exists", () => {
  const path = /(?<![\w/.-])(?:node|sim|test|bench|docs)\/[\w./-]+\.(?:ts|md)\b/g;
  const missing = TEXT_FILES.flatMap((file) =>
    (read(file).match(path) ?? []).filter((named) => !FILES.includes(named)).map((named) => `${file}: ${named}`),
  );
  assert.deepEqual(missing, []);
});

it("every npm script that is named exists", () => {
  const { scripts } = JSON.parse(read("package.json"));
  const missing = TEXT_FILES.flatMap((file) =>
    [...read(file).matchAll(/npm run (?:-s )?([a-z]+(?:[:-][a-z]+)*)/g)]
      .filter(([, name]) => scripts[name!] === undefined)
      .map(([command]) => `${file}: ${command}`),
  );
  assert.deepEqual(missing, []);
});

it("the README has at most 1,000 words", () => {
  const words = read("README.md").match(/\S*[\p{L}\d]\S*/gu)!.length;
  assert.ok(words <= 1000, `it has ${words}`);
});
