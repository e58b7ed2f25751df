// Tests how another tool's command line is split into its flags and ours.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { flagSection, parseFlags } from "../../../node/cli/tool-command/flag-table.ts";
import { SUMMARY_JSON, takeSwarmFlags } from "../../../node/cli/tool-command/swarm-flags.ts";
import { LoadswarmError } from "../../../node/common/errors.ts";
import { forSeeds } from "../../support/random.ts";
import { FakeIo } from "../fake-io.ts";

const FLAGS = [
  { name: "vus", short: "u", value: "N", help: "users" },
  { name: "quiet", short: "q", help: "no progress" },
  { name: "debug", value: "full", bare: "headers", help: "log" },
  { name: "linger", noEffect: "nothing lingers" },
  { name: "paused", refused: "start it later" },
];

function parse(line) {
  const io = new FakeIo();
  const { given, positionals } = parseFlags("tool run", FLAGS, line.split(" "), io);
  return { given: Object.fromEntries(given), positionals, err: io.stderr.text };
}

describe("a table of flags", () => {
  it("takes every spelling of a flag", () => {
    assert.deepEqual(parse("-qu1 -u=2 a --vus 3 --vus=4 --quiet=false --debug - --debug=full -- --vus"), {
      given: { quiet: ["true", "false"], vus: ["1", "2", "3", "4"], debug: ["headers", "full"] },
      positionals: ["a", "-", "--vus"],
      err: "",
    });
  });

  it("warns of a flag without effect, unless it is switched off", () => {
    assert.equal(parse("--linger").err, "warning: --linger has no effect: nothing lingers\n");
    assert.equal(parse("--linger=false --paused=false").err, "");
  });

  it("refuses what it cannot honour", () => {
    assert.throws(() => parse("--paused"), /--paused cannot be used: start it later/);
    assert.throws(() => parse("--vu 1"), { message: "unknown option --vu for tool run", hint: /^Did you mean --vus/ });
    assert.throws(() => parse("-u"), /--vus needs a value/);
    assert.throws(() => parse("--quiet=maybe"), /not true or false/);
  });

  it("gives a result or an error for the user, whatever the words are", () => {
    const words = ["-u", "-q", "--", "-", "=", "--vus", "--debug", "--constructor", "-u=", "-=", "--=x", "1", "-é"];
    forSeeds(300, (random) => {
      const line = Array.from({ length: random.integer(1, 5) }, () => random.pick(words)).join(" ");
      try {
        assert.ok(Object.values(parse(line).given).every((values) => values.every((one) => typeof one === "string")));
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
      }
    });
  });

  it("says in the help which flags have no effect", () => {
    assert.match(flagSection("Flags", FLAGS), /--debug\[=full\] +log\n +--linger +no effect: .*\n +--paused +refused/);
  });
});

describe("the flags that loadswarm adds", () => {
  const take = (line, env = {}, theirs = []) => takeSwarmFlags(line.split(" "), new Set(theirs), { env });

  it("include --late-limit", async () => {
    const { destination, rest } = await take("--late-limit 2s x.js");
    assert.deepEqual([destination.values["late-limit"], rest], [2000, ["x.js"]]);
  });

  it("lead to this machine without --to, whatever the variables say", async () => {
    const env = { LOADSWARM_TO: "http://127.0.0.1:1", LOADSWARM_RATE: "5", LOADSWARM_WORKERS: "3" };
    const { destination, rest } = await take("-u 2 --allow-target a.test --dry-run x.js --agents=2 -- --to", env);
    const { "allow-target": allowed, agents, "dry-run": isDry, rate, workers } = destination.values;
    assert.deepEqual(
      [destination.command, allowed, agents, isDry, rate, workers],
      ["run", ["a.test"], 2, true, null, 3],
    );
    assert.deepEqual(rest, ["-u", "2", "x.js", "--", "--to"]);
  });

  it("lead to a swarm with --to", async () => {
    const { destination, rest } = await take("x.js --to 127.0.0.1:1 --min-agents 3");
    const { command, values } = destination;
    assert.deepEqual(
      [command, values.to, values["min-agents"], rest],
      ["publish", ["http://127.0.0.1:1"], 3, ["x.js"]],
    );
  });

  it("leave a flag of the same name to the tool", async () => {
    assert.deepEqual((await take("--workers 4", {}, ["workers"])).rest, ["--workers", "4"]);
  });

  it("can write a baseline, under another name if the tool has a --json of its own", async () => {
    assert.equal((await take("x.js --json a.json")).destination.values.json, "a.json");
    const { destination, rest } = await takeSwarmFlags(["--json", "--summary-json=b"], new Set(), { env: {} }, [
      SUMMARY_JSON,
    ]);
    assert.deepEqual([destination.values.json, rest], ["b", ["--json"]]);
  });

  it("are refused where they have no effect", async () => {
    await assert.rejects(take("--min-agents 2"), /--min-agents needs --to/);
    await assert.rejects(take("--to 127.0.0.1:1 --agents 2"), /--agents cannot be used with --to/);
    await assert.rejects(take("--to"), /--to needs a value/);
  });
});
