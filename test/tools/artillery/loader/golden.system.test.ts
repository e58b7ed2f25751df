// Tests that Artillery files send the same requests, and get the same counters and exit code, as under Artillery's own
// runner. golden/record.ts has recorded what that runner does.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { FakeIo, runCli } from "../../../cli/fake-io.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { loadswarmWith } from "../../../support/cli.ts";
import { IS_NIGHTLY } from "../../../support/nightly.ts";
import { CASES, RESULTS, observe } from "./golden/cases.ts";

const { results } = JSON.parse(readFileSync(RESULTS, "utf8"));

/** A plan cannot do what these files say. The manual lists that, and the differences in the counters. */
const NOT_AS_PLAN = /^processors|\/(?:pool|redirects|client-options|absent|think)\./;
const DIFFERS_AS_PLAN = { "verdicts/expect-ends-user.yml": /downloaded_bytes|errors|metrics-by-endpoint/ };
/** Artillery does not count the bytes of a compressed body, which the other files receive. */
const COUNTS_BYTES = /^processors\/(?!hooks\.|module\.|cookie-jar\.)/;

function without(result, pattern) {
  return {
    ...result,
    counts: Object.fromEntries(Object.entries(result.counts).filter(([name]) => !pattern.test(name))),
  };
}

async function compare(name, flags, differs = /downloaded_bytes/) {
  const isPlan = flags[0] === "--to";
  let printed = "";
  const observed = await observe(name, async (args, env) => {
    const line = ["artillery", ...args, ...flags];
    // A command that only follows a run needs no process of its own.
    const { code, stderr, err } = await (isPlan ? runCli(line, new FakeIo(env)) : loadswarmWith(env, ...line));
    printed = stderr ?? err;
    return code;
  }).catch((error) => assert.fail(`${error.message}\n${printed}`));
  assert.deepEqual(without(observed, differs), without(results[name], differs));
  assert.equal(printed.includes("runs as a plan"), isPlan);
}

describe("an Artillery file does what it does under Artillery", { concurrency: 3 }, () => {
  // The other files run as plans below, which differential.system.test.ts compares with this way of running them.
  for (const name of CASES.filter((each) => IS_NIGHTLY || NOT_AS_PLAN.test(each)))
    it(name, () => compare(name, ["--workers", "1"], COUNTS_BYTES.test(name) ? /^$/ : undefined));
});

describe("so does its plan, on an agent that runs no scripts", { concurrency: 6 }, () => {
  const processes = new AgentProcesses();
  let api;
  before(async () => {
    const agent = await processes.start({ env: process.env, name: "agent", join: [], flags: ["--workers", "1"] });
    api = agent.apiUrl;
  });
  after(() => processes.killAll());
  for (const name of CASES.filter((each) => !NOT_AS_PLAN.test(each)))
    it(name, () => compare(name, ["--to", api], DIFFERS_AS_PLAN[name]));
});
