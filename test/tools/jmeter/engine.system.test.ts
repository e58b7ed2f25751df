// Runs a JMeter plan in one engine, whose lease the test holds. The tests share the run, because a JVM starts slowly.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import "../../../node/tools/table.ts";
import { LoadEngine } from "../../../node/engine/engine.ts";
import { DROP_REASONS } from "../../../node/metrics/results.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { monotonicMs } from "../../../node/timing/clock.ts";
import { startTarget } from "../../engine/support.ts";
import { JAVA_HOMES, JMETER } from "../../support/jmeter.ts";
import { element, group, http, jmx, script, timer } from "../../support/jmx.ts";
import { itNightly } from "../../support/nightly.ts";
import { until } from "../../support/until.ts";

const RATE = 40;

/** Notes what it is asked for, and responds itself. */
async function startProxy() {
  const seen = [];
  const server = createServer(({ url }, response) => {
    seen.push(url);
    if (url.endsWith("/redirect")) response.writeHead(302, { location: "http://127.0.0.2:81/" });
    response.end();
  });
  server.on("connect", ({ url }, socket) => {
    seen.push(url);
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, seen, [Symbol.dispose]: () => server.close() };
}

/** Returns samplers that reach `proxy` in each way that JMeter has, first for refused hosts and then for allowed ones. */
function proxiedSamplers(proxy: string): string[] {
  const through = { proxyHost: "127.0.0.1", proxyPort: new URL(proxy).port };
  const get = (path, domain, more = {}) => http("http://host:81", path, { domain, ...through, ...more });
  const clients = [{ implementation: "HttpClient4" }, { implementation: "Java" }];
  return clients.flatMap((client) => [
    ...["127.0.0.${__intSum(1,1)}", "unknown${__intSum(1,1)}.test"].flatMap((domain) => [
      get("/", domain, client),
      get("/", domain, { ...client, protocol: "https" }),
    ]),
    get("/redirect", "listed.test", { ...client, auto_redirects: true }),
    get("/redirect", "listed.test", { ...client, follow_redirects: true }),
    get("/last", "127.0.0.${__intSum(0,1)}", client),
  ]);
}

function planOf(target: string, proxy: string) {
  const pid = script('vars.put("pid", "" + ProcessHandle.current().pid());');
  const schedule = { "OpenModelThreadGroup.schedule": `rate(${RATE}/sec) even_arrivals(600 sec)` };
  const text = Buffer.from(
    jmx(
      group({ threads: 2, loops: 100_000 }, pid, http(target, "/${pid}/${__threadNum}-${__counter(TRUE)}"), timer(10)),
      element("OpenModelThreadGroup", "open", schedule, http(target, "/open/${__threadNum}/${__time()}")),
      group({ loops: 1 }, ...proxiedSamplers(proxy)),
    ),
  );
  const files = { "plan.jmx": { sha256: createHash("sha256").update(text).digest("hex"), sizeBytes: text.length } };
  const groups = [
    { name: "ThreadGroup", threads: 2, loops: 100_000, endsEarly: true, sequences: 1 },
    { name: "open", threads: RATE / 2, loops: 1200, arrivals: 600 * RATE, endMs: 600_000, endsEarly: false },
    { name: "ThreadGroup", threads: 1, loops: 1, endsEarly: true },
  ].map((each) => ({ curve: [[0, each.threads]], sequences: 0, ...each }));
  const layout = { serial: false, setup: false, teardown: false, groups };
  // With the default limit, a whole second of overdue arrivals may start at once.
  const jmeter = { file: "plan.jmx", layout, args: ["-Jloadswarm.lateLimitMs=50"] };
  const { plan } = parsePlan(JSON.stringify({ name: "plan", files, jmeter }));
  return { plan, inputs: { files: { "plan.jmx": text }, secrets: {}, setupData: null } };
}

// Java 24 has no security manager, so the allow-list works in another way from there on.
for (const home of JAVA_HOMES) describe(`a JVM from ${home || "the PATH"}`, { skip: JMETER.skip }, () => testJvm(home));

function testJvm(javaHome: string): void {
  const resources = new AsyncDisposableStack();
  const aborts = [];
  let target, proxy, engine, latest;
  const loops = () => target.seen.filter((path) => !path.startsWith("/open/"));
  const arrivals = () =>
    target.seen
      .filter((path) => path.startsWith("/open/"))
      .map((path) => ({ number: +path.split("/")[2], sentMs: +path.split("/")[3] }));
  const pid = () => Number(loops().at(-1).split("/")[1]);
  async function moreArrivals(count: number) {
    const wanted = arrivals().length + count;
    await until("more arrivals", () => arrivals().length >= wanted, 120_000);
  }

  before(async () => {
    target = resources.use(await startTarget());
    proxy = resources.use(await startProxy());
    // With a hosts file, Java asks no DNS server.
    const hosts = join(resources.use(mkdtempDisposableSync(join(tmpdir(), "loadswarm-test-"))).path, "hosts");
    writeFileSync(hosts, `127.0.0.1 localhost ${hostname()}\n`);
    process.env.JAVA_HOME = javaHome;
    process.env.JVM_ARGS = `-XX:TieredStopAtLevel=1 -Djdk.net.hosts.file=${hosts}`;
    const { plan, inputs } = planOf(target.url, proxy.url);
    engine = new LoadEngine({
      member: "agent",
      workers: 1,
      clockBaseMs: 0,
      guard: { allow: ["127.0.0.1", "listed.test"] },
      programs: { jmeter: { path: JMETER.home, isLocal: false } },
      onSnapshot: (snapshot) => (latest = snapshot),
      onError() {},
      onAbort: (_, reason) => aborts.push(reason),
    });
    resources.defer(() => engine.close());
    await engine.prepareRun("run", plan, inputs);
    engine.setLease(Number.POSITIVE_INFINITY);
    const segments = [{ fromMs: 0, stripe: { low: 0, width: 2 ** 32 } }];
    engine.assign({ run: "run", plan, startAtMs: monotonicMs() + 100, endAtMs: Number.POSITIVE_INFINITY, segments });
    await until("load", () => loops().length > 4);
  });
  after(() => resources.disposeAsync());

  it("sends nothing to a proxy for a computed host that is not allowed", async () => {
    await until("both clients", () => proxy.seen.filter((url) => url.endsWith("/last")).length === 2 || aborts.length);
    assert.deepEqual(new Set(proxy.seen), new Set(["http://listed.test:81/redirect", "http://127.0.0.1:81/last"]));
  });

  it("sends only under the lease", async () => {
    // The JVM must learn of the lease's end before it is due, even on a busy machine.
    engine.setLease(monotonicMs() + 2300);
    await sleep(2400);
    const count = loops().length;
    await sleep(1000);
    assert.ok(loops().length <= count + 2, "only a request that each thread had begun may follow");
    engine.setLease(Number.POSITIVE_INFINITY);
    await until("load under the new lease", () => loops().length > count + 10);
  });

  it("has its loops continued by the next one after a crash", async () => {
    await moreArrivals(RATE);
    const victim = pid();
    process.kill(victim, "SIGKILL");
    const isNew = (thread) => (path) => !path.startsWith(`/${victim}/`) && path.includes(`/${thread}-`);
    await until("both threads of a new JVM", () => [1, 2].every((thread) => loops().some(isNew(thread))), 120_000);
    for (const thread of [1, 2]) {
      const counts = loops()
        .filter((path) => path.includes(`/${thread}-`))
        .map((path) => +path.split("-")[1]);
      assert.equal(new Set(counts).size, counts.length, "no number is used twice");
      assert.ok(Math.max(...counts) <= counts.length + 25, "only one batch, which lasts 250 ms, is lost");
    }
  });

  itNightly(
    "sends no burst and no arrival twice after that lapse, that crash and a stall, and counts the rest",
    async (t) => {
      await moreArrivals(RATE);
      process.kill(pid(), "SIGSTOP");
      await sleep(700);
      process.kill(pid(), "SIGCONT");
      await moreArrivals(RATE * 1.5);
      await engine.close();

      const all = arrivals();
      const countFrom = ({ sentMs: fromMs }) => all.filter(({ sentMs }) => sentMs >= fromMs && sentMs < fromMs + 1000);
      const busiest = Math.max(...all.map((first) => countFrom(first).length));
      t.diagnostic(`the busiest second had ${busiest} arrivals at a rate of ${RATE}`);
      // A busy machine also holds up threads that have started on time, which the bound must allow for.
      assert.ok(busiest <= RATE * 1.25, `${busiest}`);
      assert.equal(new Set(all.map(({ number }) => number)).size, all.length);
      const skipped = Math.max(...all.map(({ number }) => number)) - all.length;
      const { dropped } = latest.totals.scenarios[1];
      const late = dropped[DROP_REASONS.indexOf("late")];
      assert.ok(
        late > 0 && Math.abs(skipped - late) <= RATE / 2,
        `${skipped} were skipped, and ${late} counted as late`,
      );
      assert.deepEqual(aborts, []);
    },
  );
}

it("an agent refuses a plan if it lacks a function, or a jar that another agent has", JMETER, async (t) => {
  const text = Buffer.from(jmx(group({ loops: 1 }, http("http://127.0.0.1:1", "/${__badge(1)}"))));
  const files = { "plan.jmx": { sha256: createHash("sha256").update(text).digest("hex"), sizeBytes: text.length } };
  const groups = [{ name: "ThreadGroup", threads: 1, loops: 1, endsEarly: true, sequences: 0, curve: [[0, 1]] }];
  const layout = { serial: false, setup: false, teardown: false, groups };
  const programs = { jmeter: { path: JMETER.home, isLocal: false } };
  const options = { member: "agent", workers: 1, clockBaseMs: 0, guard: { allow: [] }, programs };
  const engine = new LoadEngine({ ...options, onSnapshot() {}, onError() {} });
  t.after(() => engine.close());
  for (const [run, args, reason] of [
    ["function", [], /calls __badge/],
    ["jar", ["-Jloadswarm.neededJars=jsoup/signer"], /lacks signer,/],
  ]) {
    const { plan } = parsePlan(JSON.stringify({ name: "plan", files, jmeter: { file: "plan.jmx", args, layout } }));
    const inputs = { files: { "plan.jmx": text }, secrets: {}, setupData: null };
    await assert.rejects(async () => engine.prepareRun(run, plan, inputs), reason);
  }
});
