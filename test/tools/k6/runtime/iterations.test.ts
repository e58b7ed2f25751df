// Tests how the iterations of a script end, and what a VU keeps between them. The oracle's scripts cover the rest.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { runScriptPhase } from "../../../../node/tools/k6/runtime/phase.ts";
import { gateOf, startTarget } from "../../../engine/support.ts";
import { load } from "./support.ts";

async function until(condition) {
  while (!condition()) await delay(2);
}

test("an interruption cannot be caught, ends timers and requests, and leaves the VU usable", async () => {
  await using target = await startTarget((request, response) => request.url.startsWith("/hang") || response.end());
  using script = await load(`
    let runs = 0;
    export default function () {
      if (runs++ > 0) return http.get("${target.url}/next?runs=" + runs + "&group=" + exec.vu.tags.group);
      setTimeout(() => http.get("${target.url}/timer"), 1);
      http.asyncRequest("GET", "${target.url}/hang-async").finally(() => http.get("${target.url}/async"));
      try {
        group("slow", () => http.get("${target.url}/hang"));
      } catch {
        http.get("${target.url}/catch");
      } finally {
        http.get("${target.url}/finally");
      }
    }`);
  const { iteration, ended } = script.start();
  await until(() => target.seen.length === 2);
  await delay(5);
  iteration.interrupt();
  await ended;
  await script.iterate();
  assert.deepEqual(target.seen.toSorted(), ["/hang", "/hang-async", "/next?runs=2&group="]);
  assert.deepEqual(script.ledger(), { started: 2, completed: 1, interrupted: 1, dropped: 0 });
  assert.equal(script.rows("http_reqs").filter(({ unanswered }) => unanswered === 1).length, 2);
  assert.deepEqual([script.context.protocols.counts.requests, script.logs], [0, []]);
});

test("an interruption between a response and the next request keeps that request from being sent", async () => {
  await using target = await startTarget();
  using script = await load(`export default function () {
    http.get("${target.url}/first");
    console.log("between");
    http.get("${target.url}/second" + __ITER);
  }`);
  // The next request waits for its stage only while another one is in flight.
  script.context.protocols.counts.send();
  const { iteration, ended } = script.start();
  script.resources.log = () => queueMicrotask(() => iteration.interrupt());
  await ended;
  await script.iterate();
  assert.deepEqual(target.seen, ["/first", "/first", "/second1"]);
});

test("an exception ends only its iteration, and is logged and counted with its file and line", async () => {
  await using target = await startTarget();
  using script = await load(`export default async function () {
      setTimeout(() => http.get("${target.url}/timer" + __ITER), 20);
      if (__ITER === 0) null.field;
      if (__ITER === 1) await Promise.reject(new RangeError("rejected"));
      if (__ITER === 2) setTimeout(() => { throw new Error("in a timer"); }, 0);
    }`);
  for (let i = 0; i < 4; i++) await script.iterate();
  assert.deepEqual(target.seen, ["/timer3"]);
  assert.deepEqual(script.ledger(), { started: 4, completed: 4, interrupted: 0, dropped: 0 });
  const failures = script.rows("failures").map(({ kind, name, count, reason }) => `${kind} ${name} ${count} ${reason}`);
  assert.equal(failures.length, 3);
  for (const pattern of [/TypeError.*main\.js:3:/s, /RangeError: rejected.*main\.js:4:/s, /in a timer.*main\.js:5:/s]) {
    assert.match(failures.find((text) => pattern.test(text)) ?? "", /^exception default 1 /, String(pattern));
    assert.ok(script.logs.some((text) => pattern.test(text)));
  }
});

test("an iteration does not wait for a promise that nothing can settle", async () => {
  using script = await load(`export default async function () { await new Promise(() => {}); }`);
  await script.iterate();
  assert.equal(script.ledger().completed, 1);
});

test("an iteration that ends at once asks for the turn in which its VU starts the next", async () => {
  let wakes = 0;
  using script = await load(`export default () => {};`, { gate: { wake: () => wakes++ } });
  script.start();
  assert.deepEqual([script.ledger().completed, wakes], [1, 1]);
});

test("a loop that never waits for the target can still be interrupted", async () => {
  for (const body of [
    "sleep(0)",
    'http.get("no-scheme")',
    'http.get("http://127.0.0.1:1", { headers: { "a b": 1 } })',
  ]) {
    using script = await load(`export default function () { for (;;) ${body}; }`);
    const { iteration } = script.start();
    await delay(5);
    iteration.interrupt();
    assert.equal(script.ledger().interrupted, 1);
  }
});

test("test.abort() cannot be caught, and a blocking call that cannot be awaited stops the run", async () => {
  await using target = await startTarget();
  using aborting = await load(`export default function () {
    try { exec.test.abort("enough"); } catch { http.get("${target.url}/caught"); }
  }`);
  await aborting.iterate();
  assert.deepEqual([aborting.aborts, target.seen, aborting.logs], [["test aborted: enough"], [], []]);
  assert.deepEqual(aborting.ledger(), { started: 1, completed: 1, interrupted: 0, dropped: 0 });
  using missed = await load(`const page = { toString() { return String(http.get("${target.url}").status); } };
    export default function () {
      check(\`\${page}\`, { "is 200": (text) => text === "200" });
    }`);
  await missed.iterate();
  assert.match(missed.aborts[0], /cannot wait.*main\.js:\d/s);
  assert.deepEqual(missed.rows("checks"), []);
});

test("an exception in the init code of one VU stops the run", async () => {
  using script = await load(`const name = ["nobody", "ada"][__VU].toUpperCase(); export default () => {};`);
  for (const vu of [0, 1]) await script.iterate(vu);
  assert.match(script.aborts.join(), /^the init code of VU 2 threw TypeError.*main\.js:1/s);
  assert.deepEqual(script.ledger(), { started: 2, completed: 1, interrupted: 1, dropped: 0 });
});

test("no request leaves while the lease has lapsed, not even that of a redirect", async () => {
  let isOpen = true;
  await using target = await startTarget((request, response) => {
    isOpen = request.url !== "/old";
    response.writeHead(isOpen ? 200 : 302, { location: "/new" }).end();
  });
  const gate = gateOf(() => isOpen);
  using script = await load(`export default () => void http.get("${target.url}/old");`, { gate });
  const ended = script.iterate();
  await until(() => gate.waiting === 1);
  assert.deepEqual(target.seen, ["/old"]);
  isOpen = true;
  gate.release(1);
  await ended;
  assert.deepEqual(target.seen, ["/old", "/new"]);
});

test("a host that is not allowed drops the iteration, fails setup, and is named with the flag", async () => {
  await using target = await startTarget();
  const source = `export default function () { try { http.get("${target.url}"); } finally { console.log("went on"); } }
    export function setup() { http.asyncRequest("GET", "${target.url}"); }`;
  using script = await load(source, { policy: { allow: ["127.0.0.2"] } });
  for (let i = 0; i < 2; i++) assert.equal((await script.iterate()).isRefused, true);
  assert.deepEqual(script.ledger(), { started: 0, completed: 0, interrupted: 0, dropped: 2 });
  assert.equal(script.logs.length, 1);
  assert.match(script.logs[0], /--allow-target 127\.0\.0\.1$/);
  const [{ host, sum }] = script.rows("loadswarm.refused_hosts");
  assert.deepEqual([host, sum], ["127.0.0.1", 2]);
  const { outcome, error } = await runScriptPhase("setup", script.plan, script.context);
  assert.deepEqual([outcome, error, target.seen], ["failed", script.logs[0], []]);
});

test("each VU has its own variables, modules and seed, and one that has moved loses them", async () => {
  using script = await load(`import { randomSeed } from "k6";
    let runs = 0;
    if (__VU === 1) http.patched = true;
    randomSeed(7);
    export default () => console.log(__VU, __ITER, ++runs, http.patched, Math.random());`);
  for (const vu of [0, 1, 0]) await script.iterate(vu);
  script.runner.release([0], true);
  await script.iterate(0);
  const lines = script.logs.map((line) => line.split(" "));
  const states = lines.map((words) => words.slice(0, 4).join(" "));
  assert.deepEqual(states, ["1 0 1 true", "2 0 1 undefined", "1 1 2 true", "1 2 1 true"]);
  assert.deepEqual(
    lines.map((words) => words[4] === lines[0][4]),
    [true, true, false, true],
  );
  assert.equal(script.rows("vus_moved")[0].sum, 1);
});

test("a script reaches k6's globals by computed names too", async () => {
  using script = await load(
    `export default () => globalThis["CONSOLE".toLowerCase()].log(typeof globalThis["OPEN".toLowerCase()]);`,
  );
  await script.iterate();
  assert.deepEqual(script.logs, ["function"]);
});

test("a sleep never ends early, and minIterationDuration holds the VU without counting as its duration", async () => {
  using script = await load(`export const options = { minIterationDuration: "150ms" };
    export default function () { if (__ITER === 0) sleep(0.0205); }`);
  for (let i = 0; i < 2; i++) {
    const startMs = performance.now();
    const { ended } = script.start();
    if (i === 1) assert.equal(script.ledger().completed, 2);
    await ended;
    assert.ok(performance.now() - startMs >= 150);
  }
  assert.ok(script.context.arena.totals().scenarios[0].iterationDuration.max >= 20.5);
});

test("a script declares a bounded number of metrics, and none of the built-in ones", async () => {
  await assert.rejects(
    load(`for (let i = 0; i <= 1000; i++) new Counter("m" + i);`),
    /at most 1000 metrics.*main\.js:1/s,
  );
  await assert.rejects(load(`new Trend("http_reqs");`), /already exists but with type counter/);
  await assert.rejects(load(`new Trend("two words");`), /Invalid metric name/);
});

test("a script has the encoders, the writer and the console of k6 2.4", async () => {
  using script = await load(`import { WritableStream, WritableStreamDefaultWriter } from "k6/experimental/streams";
    export default async () => {
      const writer = new WritableStream({ write: (bytes) => console.log(new TextDecoder().decode(bytes)) }).getWriter();
      await writer.write(new TextEncoder().encode("grüße"));
      const twice = { f() {} };
      const value = { a: [twice, twice], isWriter: writer instanceof WritableStreamDefaultWriter };
      console.log(Object.assign(value, { value }));
    };`);
  await script.iterate(0);
  const shown = "{ a: [ { f: [object Function] }, { f: [object Function] } ], isWriter: true, value: [Circular] }";
  assert.deepEqual(script.logs, ["grüße", shown]);
});

test("the log shows the bytes of buffers, and warns once of arguments that a GET ignores", async () => {
  await using target = await startTarget((_, response) => response.end());
  using script = await load(`export default () => {
    console.log(new Uint8Array([171, 5]).buffer, new Int16Array([-1, 2]), { in: new Uint8Array(0) });
    http.get("${target.url}", {});
    for (const name of ["get", "get", "head"]) http[name]("${target.url}", null, {});
  };`);
  await script.iterate(0);
  assert.deepEqual(script.logs, [
    "ArrayBuffer { [Uint8Contents]: <ab 05>, byteLength: 2 } Int16Array(2) [ -1, 2 ] { in: Uint8Array(0) [] }",
    "http.get takes only a URL and params, and ignores the rest of its 3 arguments.",
    "http.head takes only a URL and params, and ignores the rest of its 3 arguments.",
  ]);
});

test("a Keep-Alive header reaches the target, as in k6", async () => {
  const received = [];
  await using target = await startTarget(
    (request, response) => received.push(request.headers["keep-alive"]) && response.end(),
  );
  using script = await load(
    `export default () => void http.get("${target.url}", { headers: { "Keep-Alive": "300" } });`,
  );
  await script.iterate();
  assert.deepEqual([received, script.logs], [["300"], []]);
});
