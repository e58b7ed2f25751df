// Tests scripts in the load engine: what reaches the target, and what a runaway or killed script costs.

import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { SHEDDING_TEXTS } from "../../../node/budget/budget.ts";
import { MAX_LOG_BURST_LINES } from "../../../node/budget/limits.ts";
import { startTarget, swarmNow } from "../support.ts";
import { planOfScript, prepared, until } from "./support.ts";

const IMPORTS = `import http from "k6/http"; import exec from "k6/execution"; import { sleep } from "k6";`;
const MEMORY = { scriptMemoryBytes: 300 * 2 ** 20 };

/** Returns a script of four iterations, of which the second runs `bad` instead of sending its request. */
const withBadIteration = (url, bad) =>
  planOfScript(`${IMPORTS} export const options = { iterations: 4 }; const kept = [];
    export default function () { if (exec.scenario.iterationInTest === 1) { ${bad} } http.get("${url}/"); }`);

const endless = (url, more = "") =>
  planOfScript(`${IMPORTS} export const options = { vus: 2, duration: "10m" };
    export default function () { http.get("${url}/"); ${more}; sleep(0.05); }`);

const countOf = (series, metric) =>
  series.filter((one) => one.metric === metric).reduce((sum, { value }) => sum + value.count, 0);

describe("a script in the engine", { concurrency: 4 }, () => {
  for (const [what, bad, why] of [
    ["an endless loop", "for (;;);", /endless loop/],
    // Both stop at about 1 GB, so that a broken limit cannot exhaust the machine. They sleep, because a busy
    // machine takes so long to fill the memory that the loop would count as endless.
    [
      "a growing heap",
      "while (kept.length < 1000) { kept.push(new Array(1e5).fill(0.5)); sleep(0.001); } sleep(60);",
      /300 MiB/,
    ],
    [
      "filling ArrayBuffers",
      "while (kept.length < 100) { kept.push(new Uint8Array(1e7).fill(1)); sleep(0.001); } sleep(60);",
      /300 MiB/,
    ],
  ]) {
    it(`loses one iteration to ${what}, which is counted and explained`, async () => {
      await using target = await startTarget();
      await using run = await prepared(await withBadIteration(target.url, bad), MEMORY);
      run.start();
      const { totals } = await run.done;
      const { started, completed, interrupted } = totals.scenarios[0];
      assert.deepEqual([target.seen.length, started, completed, interrupted], [3, 4, 3, 1], run.lines.join("\n"));
      assert.equal(countOf(totals.series, "failures"), 2, "the iteration and the crash are a failure each");
      // The budget may shed load before the memory is exhausted.
      const line = run.lines.find((each) => each !== SHEDDING_TEXTS.memory);
      assert.match(line, /interrupted 1 iteration/);
      assert.match(line, why);
    });
  }

  for (const [options, threads] of [
    ["{ vus: 1, iterations: 2 }", 1],
    ["{ vus: 2, iterations: 2 }", 2],
    ["{ vus: 5, iterations: 5 }", 3],
    ['{ vus: 1, duration: "1s" }', 3],
  ])
    it(`uses ${threads} of 3 load threads for ${options}`, { skip: process.platform !== "linux" }, async () => {
      const source = `${IMPORTS} export const options = ${options}; export default () => sleep(0.2);`;
      await using run = await prepared(await planOfScript(source), { workers: 3 });
      const names = globSync(`/proc/${run.child.pid}/task/*/comm`).map((file) => readFileSync(file, "utf8"));
      assert.equal(names.filter((name) => name === "load\n").length, threads);
    });

  it("does not take many VUs that each compute for a while for an endless loop", async () => {
    await using target = await startTarget();
    await using run = await prepared(
      await planOfScript(`${IMPORTS} export const options = { vus: 16, iterations: 16 };
        export default function () { for (const end = Date.now() + 500; Date.now() < end; ); http.get("${target.url}/"); }`),
    );
    run.start();
    const { completed, interrupted } = (await run.done).totals.scenarios[0];
    assert.deepEqual([target.seen.length, completed, interrupted], [16, 16, 0], run.lines.join("\n"));
  });

  it("continues after its process is killed, keeps its counts, and repeats no fixed iteration", async () => {
    await using target = await startTarget();
    await using run = await prepared(
      await planOfScript(`${IMPORTS} export const options = { scenarios: {
          loop: { executor: "constant-vus", duration: "10m" }, once: { executor: "per-vu-iterations", exec: "once" } } };
        export function once() { http.get("${target.url}/once"); sleep(600); }
        export default function () { http.get("${target.url}/"); sleep(0.05); }`),
    );
    const assignment = run.start();
    await until(() => target.seen.includes("/once") && run.engine.openCounts().made >= 2, "both VUs have connected");
    await until(() => run.snapshots.at(-1)?.totals.scenarios[0].completed > 0, "there is a report");
    const before = countOf(run.engine.measure()[0].series, "http_reqs");
    assert.ok(run.engine.sandboxUsage().residentBytes > 0);
    const { cpuSeconds } = run.engine.sandboxUsage();
    run.child.kill("SIGKILL");
    await until(() => run.lines.length > 0, "the death is logged");
    assert.match(run.lines[0], /process of the script has ended, which interrupted [12] iterations?.*killed/);
    assert.ok(cpuSeconds > 0 && run.engine.sandboxUsage().cpuSeconds >= cpuSeconds);
    const seen = target.seen.length;
    await until(() => target.seen.length >= seen + 5, "the load continues");
    run.engine.assign({ ...assignment, endAtMs: swarmNow() });
    const { totals } = await run.done;
    const reported = countOf(totals.series, "http_reqs");
    assert.ok(reported >= before + target.seen.length - seen - 1 && reported <= target.seen.length);
    assert.equal(target.seen.filter((url) => url === "/once").length, 1);
    for (const one of totals.scenarios) assert.equal(one.started, one.completed + one.interrupted);
    assert.ok(run.snapshots.every(({ sequence }, i) => sequence === i + 1));
    assert.equal(run.snapshots.filter(({ hasDied }) => hasDied).length, 1);
  });

  it("sends nothing while the lease has lapsed", async () => {
    await using target = await startTarget();
    await using run = await prepared(await endless(target.url));
    run.engine.setLease(0);
    run.start();
    await until(() => run.snapshots.length > 0, "there is a report");
    assert.equal(target.seen.length, 0);
    run.engine.setLease(Number.POSITIVE_INFINITY);
    await until(() => target.seen.length > 0, "the load begins");
    run.engine.setLease(swarmNow());
    const reports = run.snapshots.length;
    await until(() => run.snapshots.length > reports + 1, "the requests in flight have arrived");
    const seen = target.seen.length;
    await sleep(500);
    assert.equal(target.seen.length, seen);
  });

  for (const [kind, leaseMs] of [
    ["an endless lease", Number.POSITIVE_INFINITY],
    ["a long lease", 60_000],
  ]) {
    it(`keeps a smaller share from its peers while its stalled sandbox has ${kind}`, async () => {
      await using target = await startTarget();
      const holds = [];
      const onReleasing = (released) => holds.push(released);
      await using run = await prepared(await endless(target.url), { onReleasing });
      const assignment = run.start();
      const losesAllIn = (ms) => [...assignment.segments, { fromMs: swarmNow() + ms, stripe: { low: 0, width: 0 } }];
      // A first loss makes sure that the sandbox knows of the end of the harness's endless lease.
      run.engine.setLease(swarmNow() + leaseMs);
      run.engine.assign({ ...assignment, segments: losesAllIn(600_000) });
      await holds.pop();
      await until(() => target.seen.length > 0, "the load begins");
      run.child.kill("SIGSTOP");
      run.engine.setLease(swarmNow() + 1000);
      run.engine.assign({ ...assignment, segments: losesAllIn(2000) });
      const early = await Promise.race([Promise.all(holds), sleep(1500, "held")]);
      run.child.kill("SIGCONT");
      assert.equal(early, "held");
      await holds.pop();
      // The sandbox now has the short lease, so a loss after its end holds nothing back.
      run.engine.assign({ ...assignment, segments: losesAllIn(600_000) });
      run.engine.assign({ ...assignment, segments: losesAllIn(300_000) });
      assert.equal(holds.length, 0);
    });
  }

  it("keeps a smaller share from its peers while its stalled sandbox ignores the lease", async () => {
    await using target = await startTarget();
    const holds = [];
    await using run = await prepared(await endless(target.url), { onReleasing: (released) => holds.push(released) });
    const assignment = run.start({ ignoresLease: true });
    const losesAllIn = (ms) => [...assignment.segments, { fromMs: swarmNow() + ms, stripe: { low: 0, width: 0 } }];
    run.engine.setLease(swarmNow());
    run.engine.assign({ ...assignment, segments: losesAllIn(600_000) });
    await holds.pop();
    await until(() => target.seen.length > 0, "the load begins");
    run.child.kill("SIGSTOP");
    run.engine.assign({ ...assignment, segments: losesAllIn(2000) });
    const early = await Promise.race([Promise.all(holds), sleep(1500, "held")]);
    run.child.kill("SIGCONT");
    assert.equal(early, "held");
    await holds.pop();
  });

  it("stops at once when it aborts, and shows a limited and masked console", async () => {
    await using target = await startTarget();
    const abort = `for (let i = 0; i < 2000; i++) console.log(i, "hunter2"); exec.test.abort("no hunter2")`;
    await using run = await prepared(await endless(target.url, abort), {}, { password: "hunter2" });
    const assignment = run.start();
    await until(() => run.aborts.length > 0, "it aborts");
    run.engine.assign(assignment);
    await run.done;
    assert.ok(target.seen.length <= 2);
    assert.equal(run.aborts.length, 1);
    assert.ok(![...run.lines, ...run.aborts].some((text) => text.includes("hunter2")));
    const shown = run.lines.filter((line) => /^\d+ \S+$/.test(line)).length;
    const leftOut = run.lines.reduce((sum, line) => sum + Number(/^(\d+) log lines? w/.exec(line)?.[1] ?? 0), 0);
    assert.ok(shown >= MAX_LOG_BURST_LINES && shown < 2000, String(shown));
    assert.ok([2000, 4000].includes(shown + leftOut), `${shown} + ${leftOut}`);
  });

  it("reaches no server outside the allow-list, by address, redirect or hosts, in setup or an iteration", async (t) => {
    let connections = 0;
    const other = createServer((_, response) => response.end()).on("connection", () => connections++);
    await once(other.listen(0, "127.0.0.2"), "listening");
    t.after(() => other.close());
    const { port } = other.address();
    await using target = await startTarget((_, r) => r.writeHead(302, { location: `http://127.0.0.2:${port}/` }).end());
    await using run = await prepared(
      await planOfScript(`${IMPORTS} export const options = { hosts: { "shop.test": "127.0.0.2" }, vus: 3, iterations: 3 };
        const urls = ["http://127.0.0.2:${port}/", "${target.url}/", "http://shop.test:${port}/"];
        export function setup() { console.log(typeof process, typeof fetch); http.get(urls[0]); }
        export default function () { http.get(urls[__VU - 1]); }`),
      { guard: { allow: ["127.0.0.1"] } },
    );
    assert.match((await run.phase("setup")).error, /--allow-target 127\.0\.0\.2/);
    assert.equal(run.lines[0], "undefined undefined");
    run.start();
    const { totals } = await run.done;
    assert.deepEqual([target.seen.length, connections, totals.scenarios[0].scheduled], [1, 0, 3]);
  });

  it("returns a large result of setup, fails a phase that loops, and keeps the requests that it made", async () => {
    await using target = await startTarget();
    await using run = await prepared(
      await planOfScript(`${IMPORTS} export const options = { teardownTimeout: "3s" }; export default function () {}
        export function setup() { return Array.from({ length: 2 ** 17 }, Math.random); }
        export function teardown() { http.get("${target.url}/"); for (;;); }`),
    );
    const [setup, teardown] = await Promise.all([run.phase("setup"), run.phase("teardown")]);
    assert.deepEqual([JSON.parse(setup.data).length, teardown.outcome], [2 ** 17, "failed"]);
    assert.match(teardown.error, /timed out after 3 s/);
    assert.equal(countOf(teardown.series, "http_reqs"), target.seen.length);
    const cancel = new AbortController();
    const cancelled = run.phase("teardown", cancel.signal);
    cancel.abort();
    assert.match((await cancelled).error, /stopped/);
    run.engine.release("run-1");
    await once(run.child, "exit");
  });
});

// This kills every new process, so no other test may run beside it.
it("aborts a script whose process keeps ending", async () => {
  await using target = await startTarget();
  await using run = await prepared(await endless(target.url));
  run.start();
  const onSpawn = ({ process }) => setImmediate(() => process.kill("SIGKILL"));
  subscribe("child_process", onSpawn);
  run.child.kill("SIGKILL");
  await run.done.finally(() => unsubscribe("child_process", onSpawn));
  assert.equal(run.lines.filter((line) => /process of the script has ended/.test(line)).length, 5);
  assert.match(run.failures.join(), /^the script's process kept ending \(it was killed/);
});
