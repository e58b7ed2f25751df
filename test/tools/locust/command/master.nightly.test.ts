// Runs files that were written for a distributed Locust, and compares with what a real master and its workers do.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOCUST_1, LOCUST_2 } from "../../../support/python.ts";
import { EXPECTED, locust, outcome } from "./distributed-files.ts";
import { ours, real } from "./support.ts";

describe("with --processes 2", { skip: LOCUST_2.skip }, () => {
  for (const [line, expected] of Object.entries(EXPECTED))
    it(`${line} does what it does under Locust`, async () => {
      const both = await Promise.all([real, ours].map((start) => outcome(start, locust(`${line} --processes 2`))));
      // The total that Locust's own master sees depends on when the workers last reported.
      const timeless = ({ code, received }) => [code, received.filter((one) => !one.includes("/total/"))];
      assert.deepEqual(timeless(both[0].result), timeless(expected), both[0].stderr);
      assert.deepEqual(both[1].result, expected, both[1].stderr);
    });

  it("moves the user of a worker that quits, and ends with the last worker", async () => {
    const { result, stderr } = await outcome(ours, locust("quits.py -u 1 --processes 2"));
    assert.deepEqual(result, { code: 0, received: ["GET /0", "GET /1"] }, stderr);
  });

  it("starts the run time only when the master's listeners of init have ended", async () => {
    const { result, stderr } = await outcome(ours, locust("prepares.py -u 2 -t 4 --processes 2"));
    assert.deepEqual(result, { code: 0, received: ["GET /prepared", "GET /prepared"] }, stderr);
  });

  it("reports to the master with Locust 1.1", LOCUST_1, async () => {
    const { result, stderr } = await outcome(ours, locust("reports.py -u 2 -t 4 --agents 2"), LOCUST_1.python);
    assert.deepEqual(result, EXPECTED["reports.py -u 2 -t 4"], stderr);
  });
});
