// Checks the commands and validates the plans that the README and the manual show.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { FILES, read } from "../conventions/repository.ts";
import { loadswarm, shell, temporaryFolder } from "../support/cli.ts";

const PAGES = FILES.filter((file) => /^(README|docs\/((cli|plans|protocols|results)\/)?[^/]+)\.md$/.test(file));

const blocksOf = (file: string, language: string) =>
  [...read(file).matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "gs"))].map(([, block]) => block!);

it("every command in the manual exists and has the options that are shown", async () => {
  const lines = PAGES.flatMap((page) => blocksOf(page, "sh")).flatMap((block) =>
    block.replaceAll("\\\n", "").split("\n"),
  );
  const commands = lines.flatMap(
    (line) => /^ *(?:npm run -s loadswarm --|loadswarm) ([a-z][^#|]*)/.exec(line)?.[1] ?? [],
  );
  assert.ok(commands.length >= 9, "the manual shows how to use the command line");
  for (const [name, uses] of Map.groupBy(commands, (command) => /^(?:(?:k6|artillery) )?\S+/.exec(command)![0])) {
    // These flags are those of the user's Locust and locustfile.
    if (name === "locust") continue;
    // The flags after the word curl are curl's.
    const own = uses.map((use) => use.split(" curl ")[0]);
    const { stdout, code } = await loadswarm(...name.split(" "), "--help");
    assert.equal(code, 0, name);
    for (const flag of own.join(" ").match(/(?<= )--[a-z-]+/g) ?? [])
      assert.ok(stdout.split(/[\s;]/).includes(flag), `${name} has no ${flag}`);
  }
});

it("the first plan of the manual is valid", async () => {
  const file = join(temporaryFolder(), "plan.yaml");
  writeFileSync(file, blocksOf("docs/plans.md", "yaml")[0]!);
  const { code, stderr } = await loadswarm("validate", file);
  assert.equal(code, 0, stderr);
});

it("every example is valid", async () => {
  const examples = FILES.filter((file) => /^examples\/(protocols\/)?[^/]+\.yaml$/.test(file));
  assert.ok(examples.length >= 6);
  for (const file of examples) assert.equal((await loadswarm("validate", file)).code, 0, file);
});

it("a plan may come from stdin", async () => {
  const { code, stdout } = await shell(
    "sed 's/^name: .*/name: piped/' examples/baseline.yaml | npm run -s loadswarm -- validate -",
  );
  assert.equal(code, 0);
  assert.match(stdout, /^-: ok: piped against/);
});
