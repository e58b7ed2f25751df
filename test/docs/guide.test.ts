// Checks the form of the guide, and those commands of the manual that guide.system.test.ts does not run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { runCli } from "../cli/fake-io.ts";
import { FILES, read } from "../conventions/repository.ts";
import { blocksOf, missingLines } from "./samples.ts";

const GUIDE = FILES.filter((file) => file.startsWith("docs/guide/"));
const FOR_USERS = FILES.filter((file) => /^(README|docs\/(?!internals).*)\.md$/.test(file));
const shellBlocksOf = (file) => blocksOf(read(file)).flatMap(({ language, text }) => (language === "sh" ? text : []));

async function flagsOf(command) {
  const { code, out } = await runCli([...command.split(" "), "--help"]);
  assert.equal(code, 0, command);
  let all = out;
  for (const [, topic] of out.matchAll(/loadswarm help ([a-z]+)/g)) all += (await runCli(["help", topic])).out;
  return all.match(/--[a-z][a-z\d-]*/g);
}

it("every page of the guide opens with a command and its output, and is in the index", () => {
  for (const file of GUIDE) {
    const [command, output] = blocksOf(read(file).split("\n## ")[0]);
    assert.deepEqual([command.language, command.isRun, output.language], ["sh", true, "text"], file);
    assert.ok(read("docs/index.md").includes(`(${file.slice("docs/".length)})`), file);
  }
});

it("the guide has at most 15,000 words", () => {
  const words = GUIDE.map(read).join("\n").match(/\S+/g).length;
  assert.ok(words <= 15_000, `it has ${words}`);
});

it("the guide's commands for a lasting swarm are those that test/kubernetes/cluster takes from the reference", () => {
  const ofLastingSwarm = blocksOf(read("docs/kubernetes.md").split("## A swarm that stays")[1])[0].text;
  assert.deepEqual(shellBlocksOf("docs/guide/cluster.md").slice(1), [ofLastingSwarm]);
});

it("every command in the manual exists and has the flags that are shown", async () => {
  const inBlocks = FOR_USERS.flatMap(shellBlocksOf).flatMap((block) => block.replaceAll("\\\n", "").split("\n"));
  const inSentences = GUIDE.flatMap((file) => read(file).match(/(?<=`)loadswarm [^`]* --[^`]*/g) ?? []);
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
