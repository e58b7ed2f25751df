// Tests what code in a sandbox can reach. The probe has all of Node, as a script would if it broke out of its scope.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { getCompileCacheDir } from "node:module";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { Job } from "../../../node/engine/sandbox/job.ts";
import { startTarget } from "../support.ts";
import { scriptFile } from "./support.ts";

const PROBE = `
  import { execFileSync } from "node:child_process";
  import { readFileSync, writeFileSync } from "node:fs";
  import { get } from "node:http";
  import { Worker } from "node:worker_threads";
  export async function job({ file, url, cache }) {
    const attempts = {
      read: () => readFileSync(file),
      write: () => writeFileSync(file + ".new", ""),
      writeCache: () => writeFileSync(cache + "/probe", ""),
      spawn: () => execFileSync(process.execPath, ["--version"]),
      thread: () => new Worker("", { eval: true, execArgv: [] }),
      signal: () => process.kill(process.pid, 0),
      connect: () => new Promise((resolve, reject) => get(url, resolve).on("error", reject)),
    };
    const allowed = [];
    for (const [name, attempt] of Object.entries(attempts)) await Promise.try(attempt).then(() => allowed.push(name), () => {});
    return { allowed, variables: Object.keys(process.env) };
  }`;

const jobOf = (code, options) => new Job(new URL(`data:text/javascript,${encodeURIComponent(code)}`), options);
const QUIET = { timeoutMs: 60_000, onEvent() {} };

describe("a sandbox", { concurrency: true }, () => {
  const file = scriptFile("private");
  // Node would let a thread read the working directory that the sandbox inherited.
  process.chdir(dirname(file));
  process.env["PRIVATE_TOKEN"] = "private";

  for (const hasNetwork of [false, true]) {
    it(`${hasNetwork ? "with" : "without"} network reaches no files, processes, threads or variables`, async () => {
      await using target = await startTarget();
      const cache = join(dirname(getCompileCacheDir() ?? file), "sandbox");
      const rights = hasNetwork ? { guard: { loopbackOnly: true } } : {};
      const { allowed, variables } = await jobOf(PROBE, rights).run({ file, url: target.url, cache }, QUIET);
      assert.deepEqual(allowed, hasNetwork ? ["connect"] : []);
      assert.equal(target.seen.length, hasNetwork ? 1 : 0);
      assert.ok(!existsSync(`${file}.new`));
      assert.ok(!variables.includes("PRIVATE_TOKEN") && !variables.includes("PATH"), variables.join());
    });
  }

  it("ends a job that fills ArrayBuffers beyond its limit", async () => {
    const code =
      "export function job() { for (const kept = []; kept.length < 100; ) kept.push(new Uint8Array(1e7).fill(1)); for (;;); }";
    await assert.rejects(jobOf(code, { memoryBytes: 200 * 2 ** 20 }).run(null, QUIET), /more than the 200 MiB/);
  });

  it("ends a job that waits for nothing", async () => {
    await assert.rejects(jobOf("export const job = () => new Promise(() => {});").run(null, QUIET), /never settle/);
  });
});
