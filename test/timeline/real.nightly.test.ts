// Kind: real-time, because a busy machine would be a cause that nobody has planted.
// Tests that the summary of real agents behind real nginx names each planted cause, and nothing else.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { JMETER } from "../support/jmeter.ts";
import { measure } from "../support/measure.ts";
import { netnsMissing } from "../support/netns.ts";
import { nftMissing } from "../support/nftables.ts";
import { nginxMissing } from "../support/nginx.ts";
import { seedsOf } from "../support/nightly.ts";
import { MAIN } from "../support/program.ts";
import { LOCUST_2 } from "../support/python.ts";
import { described, faultsOf } from "./judge.ts";
import { drawForTool } from "./tools.ts";

const missing = netnsMissing() ?? nftMissing() ?? nginxMissing;

describe("real runs with planted causes", { concurrency: 2, skip: !process.env["CI"] && missing }, () => {
  for (const seed of seedsOf("1-30")) {
    const { tool, causes } = drawForTool(seed).run;
    const planted = causes.map(({ what }) => what).join(" and ") || "healthy";
    it(`seed ${seed}: ${tool}, ${planted}`, { skip: { locust: LOCUST_2, jmeter: JMETER }[tool]?.skip }, async () => {
      const args = ["-n", process.execPath, join(import.meta.dirname, "real.ts"), MAIN, String(seed)];
      await measure(async (timed) => {
        const { stdout, stderr } = await promisify(execFile)("unshare", args, { timeout: 240_000, maxBuffer: 2 ** 26 });
        const { run, summary } = JSON.parse(stdout);
        timed(() => assert.deepEqual(faultsOf(run.causes, summary), [], `${described(run, summary)}\n${stderr}`));
      });
    });
  }
});
