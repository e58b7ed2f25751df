// Tests that watching survives the loss of agents, and that Ctrl-C stops a published run but not a watched one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { follower } from "../../../node/cli/follow/follow.ts";
import { FailoverClient, reachableOrigin } from "../../../node/client/failover.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { FakeAgent } from "../fake-agent.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const running = (): Summary => fullSummary({ state: "running" });
const finished = (): Summary => fullSummary({ thresholds: [], generator: { verdict: "ok" } });
const POLL_MS = 5;

test("watch fails over to another agent when its agent dies, and reports the failover", async (t) => {
  const a = await new FakeAgent().start(t);
  const b = await new FakeAgent().start(t);
  a.peers = b.peers = [a, b];
  a.summaryOf = (asked) => {
    if (asked === 1) setImmediate(() => a.die());
    return running();
  };
  b.summaryOf = finished;
  const { code, out, err } = await runCli(["watch", "--to", a.url]);
  assert.equal(code, 0);
  assert.ok(err.includes(`agent at ${a.url} is gone`));
  assert.ok(err.includes(`continuing with ${b.url}`));
  assert.match(out, /\nPASSED: .*\n$/);
});

for (const more of [{}, { isGathered: true }] as const) {
  test(`a hung agent causes a failover ${more.isGathered ? "during a summary request" : "during an ordinary request"}`, async (t) => {
    const a = await new FakeAgent().start(t);
    const b = await new FakeAgent().start(t);
    a.peers = b.peers = [a, b];
    const client = new FailoverClient([a.url]);
    await client.call({ method: "GET", path: "/api/v1/runs/r1", ...more });
    a.silent = true;
    await client.call({ method: "GET", path: "/api/v1/runs/r1", ...more });
    assert.equal(client.current, b.url);
  });
}

test("the client waits for a slow summary as long as the agent is alive", async (t) => {
  const a = await new FakeAgent().start(t);
  a.gatherMs = 4000;
  a.summaryOf = finished;
  const { code, out } = await runCli(["watch", "r1", "--to", a.url]);
  assert.equal(code, 0);
  assert.match(out, /\nPASSED: .*\n$/);
});

test("after a failover, a 404 from one agent makes the client try the next", async (t) => {
  const a = await new FakeAgent().start(t);
  const b = await new FakeAgent().start(t);
  const c = await new FakeAgent().start(t);
  a.peers = b.peers = c.peers = [a, b, c];
  const client = new FailoverClient([a.url]);
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  a.die();
  b.override = { status: 404, body: { error: "there is no run" } };
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  assert.equal(client.current, c.url);
});

test("the client reconnects to a new agent behind the same forwarded port", async (t) => {
  const a = await new FakeAgent().start(t);
  const client = new FailoverClient([a.url]);
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  a.die();
  const result = client.call({ method: "GET", path: "/api/v1/runs/r1" });
  await assert.rejects(fetch(a.url));
  const b = await new FakeAgent().start(t, Number(new URL(a.url).port));
  await result;
  assert.equal(b.received[0]!.path, "/api/v1/runs/r1");
});

test("a new agent at the only address is retried until it knows the run", async (t) => {
  const a = await new FakeAgent().start(t);
  const client = new FailoverClient([a.url]);
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  let refusals = 1;
  Object.defineProperty(a, "override", {
    get: () => (refusals-- > 0 ? { status: 404, body: { error: "there is no run" } } : null),
  });
  assert.equal((await client.call({ method: "GET", path: "/api/v1/runs/r1" }))["run"], fullSummary().run);
});

test("an unknown run is reported after the retry period, or immediately if no agent has responded before", async (t) => {
  const a = await new FakeAgent().start(t);
  const unknown = { exitCode: 104, message: "there is no run" };
  const client = new FailoverClient([a.url], { giveUpMs: 50 });
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  a.override = { status: 404, body: { error: "there is no run" } };
  await assert.rejects(client.call({ method: "GET", path: "/api/v1/runs/r1" }), unknown);
  const before = a.received.length;
  await assert.rejects(new FailoverClient([a.url]).call({ method: "GET", path: "/api/v1/runs/r1" }), unknown);
  assert.equal(a.received.length, before + 1);
});

test("the client gives up with exit code 112 when no agent responds any more", async (t) => {
  const a = await new FakeAgent().start(t);
  const b = await new FakeAgent().start(t);
  a.peers = b.peers = [a, b];
  const client = new FailoverClient([a.url], { giveUpMs: 50 });
  await client.call({ method: "GET", path: "/api/v1/runs/r1" });
  a.die();
  b.die();
  await assert.rejects(client.call({ method: "GET", path: "/api/v1/runs/r1" }), (error: any) => {
    assert.equal(error.exitCode, 112);
    assert.match(error.message, /none of 2 known agents has responded/);
    return true;
  });
});

test("a rejected request is not retried on another agent", async (t) => {
  const a = await new FakeAgent().start(t);
  const b = await new FakeAgent().start(t);
  a.override = { status: 422, body: { error: "no" } };
  await assert.rejects(new FailoverClient([a.url, b.url]).call({ method: "POST", path: "/api/v1/runs" }), {
    message: "no",
  });
  assert.equal(b.received.length, 0);
});

const ORIGINS: [api: unknown, from: string, origin: string | null][] = [
  ["http://10.0.0.2:7480", "http://10.0.0.1:7480", "http://10.0.0.2:7480"],
  ["10.0.0.2:7480", "http://10.0.0.1:7480", "http://10.0.0.2:7480"],
  ["http://127.0.0.1:7481", "http://127.0.0.1:7480", "http://127.0.0.1:7481"],
  ["http://127.0.0.1:7481", "http://10.0.0.1:7480", null],
  ["http://[::1]:7481", "http://10.0.0.1:7480", null],
  ["file:///etc/passwd", "http://10.0.0.1:7480", null],
  ["", "http://10.0.0.1:7480", null],
  [null, "http://10.0.0.1:7480", null],
];

test("a member's API address is used only if the client could reach it", () => {
  for (const [api, from, origin] of ORIGINS) assert.equal(reachableOrigin(api, from), origin);
});

test("Ctrl-C in publish stops the run, prints the summary and exits 105", async (t) => {
  const agent = await new FakeAgent().start(t);
  const io = new FakeIo();
  agent.summaryOf = () => {
    setImmediate(() => io.interrupt());
    return agent.stopped ? fullSummary({ state: "stopped" }) : running();
  };
  const { finish } = await follower({ json: null, junit: null, html: null, onInterrupt: "stop", pollMs: POLL_MS }, io);
  const { swarmSource } = await import("../../../node/cli/follow/swarm-source.ts");
  assert.equal(await finish(swarmSource(new FailoverClient([agent.url]), "r1")), 105);
  assert.equal(agent.stopped, true);
  assert.match(io.stdout.text, /stopped after/);
});

test("a second Ctrl-C exits immediately with 130 and prints no summary", async () => {
  const io = new FakeIo();
  let stops = 0;
  const { finish } = await follower({ json: null, junit: null, html: null, onInterrupt: "stop", pollMs: POLL_MS }, io);
  const source = {
    run: "r1",
    summary: async () => {
      setImmediate(() => io.interrupt());
      return running();
    },
    stop: async () => void stops++,
  };
  assert.equal(await finish(source), 130);
  assert.equal(stops, 1);
  assert.doesNotMatch(io.stdout.text, /http_reqs/);
});

test("Ctrl-C in watch leaves the run running and exits 130", async (t) => {
  const agent = await new FakeAgent().start(t);
  const io = new FakeIo();
  agent.summaryOf = () => {
    setImmediate(() => io.interrupt());
    return running();
  };
  const { code, err } = await runCli(["watch", "r1", "--to", agent.url], io);
  assert.equal(code, 130);
  assert.match(err, /detached; run .* continues/);
  assert.equal(agent.stopped, false);
});

test("without a terminal, progress prints one line per change of state", async (t) => {
  const agent = await new FakeAgent().start(t);
  agent.summaryOf = (asked) => (asked < 2 ? running() : finished());
  const io = new FakeIo();
  const { finish } = await follower({ json: "-", junit: null, html: null, onInterrupt: "detach", pollMs: POLL_MS }, io);
  const { swarmSource } = await import("../../../node/cli/follow/swarm-source.ts");
  await finish(swarmSource(new FailoverClient([agent.url]), "r1"));
  assert.equal(JSON.parse(io.stdout.text).run, fullSummary().run);
  const lines = io.stderr.text.split("\n").filter((line) => /^(running|finished) /.test(line));
  assert.deepEqual(
    lines.map((line) => line.split(" ")[0]),
    ["running", "finished"],
  );
});

test("the end of a local run is noticed without waiting for the next poll", async () => {
  const io = new FakeIo();
  const { promise, resolve } = Promise.withResolvers<void>();
  let asked = 0;
  const { finish } = await follower(
    { json: null, junit: null, html: null, onInterrupt: "stop", pollMs: 3_600_000 },
    io,
  );
  const source = {
    run: "r1",
    summary: async () => {
      if (asked++ === 0) setImmediate(resolve);
      return asked === 1 ? running() : finished();
    },
    stop: async () => {},
    ending: promise,
  };
  await finish(source);
  assert.equal(asked, 2);
});
