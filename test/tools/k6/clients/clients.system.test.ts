// Runs generated programs in plain Node, with one process for each user, and as a script with as many VUs on one thread.
// The server's logs and what the users saw must agree, and the summary must agree with the log.
//
// The variable LOADSWARM names another program to judge, such as an earlier release.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, describe, it } from "node:test";
import { promisify } from "node:util";
import { loadswarm, shell } from "../../../support/cli.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { programOf, USERS, writeBatch } from "./program.ts";
import { KINDS, startTarget } from "./target.ts";

const BATCH_SIZE = 20;
const OTHER = process.env["LOADSWARM"];

async function inNode(folder) {
  using target = await startTarget();
  const run = (user) =>
    promisify(execFile)(process.execPath, [join(folder, "node.js"), user, JSON.stringify(target.origins)]);
  const outputs = await Promise.all(Array.from({ length: USERS }, (_, i) => run(`user${i + 1}`)));
  return { log: target.log, text: outputs.map(({ stdout }) => stdout).join("") };
}

async function asScript(folder) {
  using target = await startTarget();
  const json = join(folder, "summary.json");
  const origins = `ORIGINS=${JSON.stringify(target.origins)}`;
  const words = ["run", join(folder, "script.js"), "--workers", "1", "--json", json, "-e", origins];
  const { stdout, stderr } = await (OTHER ? shell(`${OTHER} '${words.join("' '")}'`) : loadswarm(...words));
  return { log: target.log, text: stdout + stderr, summary: () => JSON.parse(readFileSync(json, "utf8")) };
}

function viewOf({ log, text }, seed) {
  const entries = log.filter(({ program }) => program === String(seed));
  return {
    entries,
    seen: (text.match(new RegExp(`seen ${seed} .* end`, "g")) ?? []).sort(),
    received: entries.map(({ user, step, kind, sent, logins }) => [user, step, kind, sent, ...logins].join()).sort(),
  };
}

const hasFailed = ({ kind, givesUp }) => kind in KINDS && (KINDS[kind].hasFailed === true || givesUp === "true");

for (const seeds of Map.groupBy(seedsOf("1-20", "21-300"), (_, i) => Math.floor(i / BATCH_SIZE)).values()) {
  describe(`programs ${seeds[0]} to ${seeds.at(-1)}`, () => {
    let ofNode, ofScript;
    before(async () => {
      const folder = writeBatch(seeds);
      [ofNode, ofScript] = await Promise.all([inNode(folder), asScript(folder)]);
    });

    for (const seed of seeds)
      it(`program ${seed} does what it does in Node, and is counted as the server saw it`, (t) => {
        const [expected, { entries, seen, received }] = [viewOf(ofNode, seed), viewOf(ofScript, seed)];
        assert.equal(expected.seen.length, USERS);
        assert.doesNotMatch(expected.seen.join(), /hangs|false end/);
        try {
          assert.equal(seen.length, USERS, ofScript.text.slice(-2000));
          const rows = Object.entries(ofScript.summary().steps).filter(([name]) => name.endsWith(`program ${seed}`));
          const sumOf = (field) => rows.reduce((sum, [, row]) => sum + row[field], 0);
          const overlapping = entries.filter(({ overlaps }) => overlaps).length;
          assert.deepEqual(
            { seen, received, requests: sumOf("requests"), failed: sumOf("failed"), overlapping },
            {
              seen: expected.seen,
              received: expected.received,
              requests: entries.length,
              failed: entries.filter(hasFailed).length,
              overlapping: 0,
            },
          );
        } catch (error) {
          t.diagnostic(programOf(seed));
          throw error;
        }
      });
  });
}
