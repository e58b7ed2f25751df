// Checks the form of the manual, and those of its commands that follow.system.test.ts does not run.

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { it } from "node:test";
import { runCli } from "../cli/fake-io.ts";
import { read } from "../conventions/repository.ts";
import { blocksOf, MANUAL, missingLines, openingBlocksOf } from "./samples.ts";

const FOR_USERS = ["README.md", ...MANUAL];
/** These pages are lists, and have no one subject to show. */
const LISTS = ["index", "tools", "troubleshooting", "never-tried", "guarantees", "benchmarks", "results/rules"];
const wordsOf = (...files) => files.map(read).join("\n").match(/\S+/g).length;
const shellBlocksOf = (file) => blocksOf(read(file)).flatMap(({ language, text }) => (language === "sh" ? text : []));

async function flagsOf(command) {
  const { code, out } = await runCli([...command.split(" "), "--help"]);
  assert.equal(code, 0, command);
  let all = out;
  for (const [, topic] of out.matchAll(/loadswarm help ([a-z]+)/g)) all += (await runCli(["help", topic])).out;
  return all.match(/--[a-z][a-z\d-]*/g);
}

it("every page opens with an example", () => {
  const subjects = MANUAL.filter((file) => !LISTS.some((name) => file === `docs/${name}.md`));
  assert.deepEqual(
    subjects.filter((file) => openingBlocksOf(file).length === 0),
    [],
  );
});

it("the index or the page of its folder leads to every page", () => {
  const isListed = (file) => {
    const path = file.slice("docs/".length);
    const lists = ["docs/index.md", ...(path.includes("/") ? [`${dirname(file)}.md`] : [])];
    return path === "index.md" || lists.some((list) => read(list).includes(`(${path})`));
  };
  assert.deepEqual(
    MANUAL.filter((file) => !isListed(file)),
    [],
  );
});

it("the manual has at most 60 pages and 62,000 words", () => {
  assert.ok(MANUAL.length <= 60, `it has ${MANUAL.length} pages`);
  assert.ok(wordsOf(...MANUAL) <= 62_000, `it has ${wordsOf(...MANUAL)} words`);
});

for (const [file, maxWords] of Object.entries({ "README.md": 899, "CHANGELOG.md": 2500, "docs/guarantees.md": 1500 }))
  it(`${file} has at most ${maxWords} words`, () => assert.ok(wordsOf(file) <= maxWords, `it has ${wordsOf(file)}`));

it("every command in the manual exists and has the flags that are shown", async () => {
  const inBlocks = FOR_USERS.flatMap(shellBlocksOf).flatMap((block) => block.replaceAll("\\\n", "").split("\n"));
  const inSentences = FOR_USERS.flatMap((file) => read(file).match(/(?<=`)loadswarm [^`]* --[^`]*/g) ?? []);
  const commands = [...inBlocks, ...inSentences].flatMap(
    (line) => /^ *(?:npm run -s loadswarm --|loadswarm) ([a-z][^#|]*)/.exec(line)?.[1].split(" -- ") ?? [],
  );
  assert.ok(commands.length >= 40);
  for (const [name, uses] of Map.groupBy(commands, (command) => /^(?:(?:k6|artillery) )?\S+/.exec(command)[0])) {
    // These flags are those of the user's Locust and locustfile.
    if (name === "locust") continue;
    const known = await flagsOf(name);
    // The flags after the word curl are curl's.
    const shown = uses.flatMap((use) => use.split(" curl ")[0].match(/(?<= )--[a-z][a-z\d-]*/g) ?? []);
    for (const flag of shown) assert.ok(known.includes(flag), `${name} has no ${flag}`);
  }
});

it("a sample may differ from the output in measured numbers, but not in words or in its result", () => {
  const printed = "PASSED: 2 thresholds held; fine\n  med=1.2s\nfailed: 3.00%\nexit code 0";
  assert.deepEqual(missingLines("PASSED: 2 thresholds held; …\n…\nmed=20ms\n", printed), []);
  const wrong = ["PASSED: 3 thresholds held; …", "avg=1.2s", "failed: 0.00%", "exit code 99"];
  assert.deepEqual(missingLines(wrong.join("\n"), printed), wrong);
});
