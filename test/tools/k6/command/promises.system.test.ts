// Tests that no error of a script's promises is lost, in any phase. The codes and requests are those of k6 2.4.0.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { loadswarm } from "../../../support/cli.ts";
import { IS_NIGHTLY } from "../../../support/nightly.ts";

const FAULTS = {
  "a call without await": ['(async () => { throw new Error("<lost>"); })();', /<lost>/],
  "a promise that nothing settles": ["await new Promise(() => {});", /nothing can settle/],
  ...(IS_NIGHTLY && {
    "a rejection before a blocking call": ['Promise.reject(new Error("<lost>")); sleep(0.01);', /<lost>/],
  }),
};

/** Each phase has its exit code, and whether an iteration runs. k6 has 255 for the init code of a later VU too. */
const PHASES = {
  init: [255, false],
  laterInit: [107, false],
  setup: [255, false],
  main: [0, true],
  teardown: [255, true],
  handleSummary: [0, true],
};

async function run(codeOf: (phase: string) => string, agents = 1) {
  const functionOf = (name) =>
    `export ${codeOf(name).includes("await") ? "async" : ""} function ${name}() { console.log("in ${name}"); ${codeOf(name)} }`;
  const file = scriptFile(`import { sleep } from "k6";
    { ${codeOf("init")} }
    if (__VU > 0) { ${codeOf("laterInit")} }
    ${["setup", "main", "teardown", "handleSummary"].map(functionOf).join("\n")}
    export default main;`);
  const { code, stdout, stderr } = await loadswarm("k6", "run", "-q", "--agents", String(agents), file);
  return { code, output: stdout + stderr };
}

for (const [name, [fault, message]] of Object.entries(FAULTS))
  describe(name, { concurrency: 2 }, () => {
    for (const [phase, expected] of Object.entries(PHASES))
      for (const agents of IS_NIGHTLY || phase === "setup" ? [1, 3] : [1])
        it(`is reported in ${phase}, on ${agents} agents`, async () => {
          const { code, output } = await run((each) => (each === phase ? fault : ""), agents);
          assert.deepEqual([code, output.includes("in main")], expected, output);
          assert.match(output, message);
        });
  });

it("a rejection that gets its handler after a blocking call is no error", async () => {
  const { code, output } = await run(
    () => 'const p = Promise.reject(new Error("<lost>")); sleep(0.02); p.catch(() => {});',
  );
  assert.equal(code, 0, output);
  assert.match(output, /in main/);
  assert.doesNotMatch(output, /<lost>/);
});

it("writes what handleSummary has returned, although its timer throws afterwards", async () => {
  const late = 'setTimeout(() => { throw new Error("<late>"); }, 5); return { stdout: "<kept>" };';
  const { output } = await run((phase) => (phase === "handleSummary" ? late : ""));
  assert.match(output, /<kept>/);
  assert.match(output, /<late>/);
});

it("a rejection fails its own iteration, and not the one that follows at once", async () => {
  const file = scriptFile(`export const options = { iterations: 2 };
    async function audit() { throw new Error("<lost>"); }
    export default function () {
      if (__ITER === 0) audit();
      else setTimeout(() => console.log("<next>"), 20);
    }`);
  const { stdout, stderr } = await loadswarm("k6", "run", "-q", file);
  assert.match(stdout + stderr, /<lost>.*<next>/s);
});
