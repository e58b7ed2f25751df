// Tests scripts that use a package with sockets of its own, by what its server receives.
// Process: its own, because packages patch the sockets of their thread.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createServer as createTlsServer } from "node:tls";
import { Budget } from "../../../../node/budget/budget.ts";
import { useBudget } from "../../../../node/budget/thread-budget.ts";
import { Gate } from "../../../../node/engine/session/gate.ts";
import { CERTIFICATE, KEY } from "../../../engine/certificate.ts";
import { lineServer, project } from "../../../support/line-client.ts";
import { until } from "../../../support/until.ts";
import { loadFile } from "./support.ts";

const HEAD = `import { Client, shared } from "line-client"; import { sleep } from "k6";
  import { blockOn, handler, measure } from "loadswarm/script";`;

/** Loads a script whose gate the test can close, as the loss of the lease or a stop does. */
async function load(port, source, files = {}) {
  let isOpen = true;
  const gate = new Gate(
    () => isOpen,
    () => {},
  );
  const file = project({ "main.js": `${HEAD} const PORT = ${port}, client = new Client(PORT); ${source}`, ...files });
  const run = await loadFile(file, { gate });
  return Object.assign(run, {
    pause: () => void (isOpen = false),
    resume() {
      isOpen = true;
      gate.release(1000);
    },
    [Symbol.dispose]: () => run.runner.close(),
  });
}

const callsOf = (run) =>
  run.rows("http_reqs").map((row) => [row.name, row.expected_response, row.count, row.unanswered]);

describe("an iteration", () => {
  it("waits for the promise that it returns, but not for an open socket", async () => {
    using server = await lineServer();
    using run = await load(server.port, `export default async () => console.log(await client.ask("slow" + __ITER));`);
    await run.iterate();
    await run.iterate();
    assert.deepEqual([run.logs, server.accepted], [["slow0", "slow1"], 1]);
  });

  it("does not go on in the next one after it was interrupted", async () => {
    using server = await lineServer();
    using run = await load(server.port, `export default async () => console.log(await client.ask("slow" + __ITER));`);
    run.start().iteration.interrupt();
    await run.iterate();
    assert.deepEqual(run.logs, ["slow1"]);
  });

  it("may block on an async function, and counts its measured calls as they end", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `export default () => {
        console.log(blockOn(measure("two", async () => (await client.ask("a")) + (await client.ask("b")))));
        console.log(blockOn(measure("blocking", () => blockOn(client.ask("c")))));
        try { blockOn(measure("bad", () => { throw new Error("no such table"); })); } catch ({ message }) { console.log(message); }
        measure("unawaited", () => client.ask("slow"));
        if (__ITER === 1) measure("silent", () => client.ask("silent"));
      };`,
    );
    await run.iterate();
    assert.deepEqual(run.logs, ["ab", "c", "no such table"]);
    const ended = [
      ["bad", "false", 1, 0],
      ["blocking", "true", 1, 0],
      ["two", "true", 1, 0],
      ["unawaited", "true", 1, 0],
    ];
    assert.deepEqual(callsOf(run).sort(), ended);
    assert.deepEqual(
      run.rows("failures").map(({ name, reason }) => [name, reason]),
      [["bad", "no such table"]],
    );
    const { iteration } = run.start();
    await until("the last call has arrived", () => server.count("silent") === 1);
    iteration.interrupt();
    assert.deepEqual(
      callsOf(run).find(([name]) => name === "silent"),
      ["silent", "true", 0, 1],
    );
  });

  it("gets the calls of a handler that came while its VU was idle", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `client.on("line", handler((line) => { sleep(0.001); console.log(line); }));
      export default async () => void (await client.ask("first" + __ITER));`,
    );
    await run.iterate();
    for (const socket of server.open) socket.write("pushed\n");
    await sleep(100);
    assert.deepEqual(run.logs, ["first0"]);
    await run.iterate();
    assert.deepEqual(run.logs, ["first0", "pushed", "first1"]);
  });
});

describe("a plain listener", () => {
  it("can record while its VU is idle, and its timer does not end the next iteration", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `import { Counter } from "k6/metrics"; import { check } from "k6"; const pushed = new Counter("pushed");
      client.on("line", (line) => {
        if (line !== "pushed") return;
        pushed.add(1);
        check(line, { any: Boolean });
        setTimeout(() => console.log("timer"), 200);
        console.log(line);
      });
      export default async () => { await client.ask("a"); while (__ITER > 0 && left-- > 0) await client.ask("slow"); console.log("end"); };
      let left = 8;`,
    );
    await run.iterate();
    for (const socket of server.open) socket.write("pushed\n");
    await until("the listener has run", () => run.logs.includes("pushed"));
    await run.iterate();
    assert.deepEqual(run.logs, ["end", "pushed", "timer", "end"]);
    assert.deepEqual([run.rows("pushed")[0].sum, run.rows("checks")[0].hits], [1, 1]);
  });
});

describe("a connection", () => {
  it("that the init code asks for is opened only by a VU that runs", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `const hello = client.ask("hello"); export default async () => console.log(await hello);`,
    );
    run.runner.measureVu();
    await sleep(50);
    assert.equal(server.accepted, 0);
    await run.iterate();
    assert.deepEqual([run.logs, server.accepted], [["hello"], 1]);
  });

  it("closes when its VU leaves, and the client's timers and reconnects end", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `export default async () => { if (__VU === 1) client.beat(5); await client.ask("a"); };`,
    );
    await Promise.all([run.iterate(0), run.iterate(1)]);
    await until("the timer sends", () => server.count("beat") > 0);
    run.runner.release([0], true);
    await until("one connection is left", () => server.open.size === 1);
    const beats = server.count("beat");
    await sleep(200);
    assert.deepEqual([server.accepted, server.count("beat")], [2, beats]);
    run.runner.close();
    await until("none is left", () => server.open.size === 0);
  });

  it("that VUs share stays open until the last of them has left", async () => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `export default async () => console.log(await shared(PORT).ask("vu" + __VU));`,
      { "package.json": { loadswarm: { shared: ["line-client"] } } },
    );
    await run.iterate(0);
    await run.iterate(1);
    run.runner.release([0], true);
    await run.iterate(1);
    assert.deepEqual([run.logs, server.accepted], [["vu1", "vu2", "vu2"], 1]);
    run.runner.release([1], true);
    await until("it is closed", () => server.open.size === 0);
  });

  it("is refused at the agent's limit, which is no failure of the target", async (t) => {
    using server = await lineServer();
    using run = await load(
      server.port,
      `export default () => measure("ask", () => client.ask("a")).catch(({ code }) => console.log(code));`,
    );
    const budget = Budget.allocate(1);
    Object.defineProperty(budget, "maxConnections", { value: 1 });
    useBudget(budget, 0);
    t.after(() => useBudget(Budget.allocate(1), 0));
    await run.iterate(0);
    await run.iterate(1);
    assert.deepEqual([run.logs, server.accepted, callsOf(run)], [["EMFILE"], 1, [["ask", "true", 1, 1]]]);
  });
});

describe("while the run may not send", () => {
  /** Pauses a run that sends all the time. Returns what arrived in the pause, and at once after it. */
  async function pausing(run, received) {
    run.start();
    await until("it sends", () => received() > 2);
    run.pause();
    await sleep(200);
    const before = received();
    await sleep(400);
    const during = received() - before;
    // Only what was held can pass, because the gate closes again before any timer can fire twice.
    run.resume();
    await new Promise(setImmediate);
    run.pause();
    await sleep(100);
    const burst = received() - before;
    run.resume();
    await until("it sends again", () => received() > before + burst + 2);
    assert.equal(during, 0);
    assert.ok(burst <= 3, `${burst} arrived at once`);
  }

  for (const [name, body] of Object.entries({
    "a client's timer": "client.beat(5); return new Promise(() => {});",
    "a loop with sleep": 'for (;;) { client.ask("a"); sleep(0.005); }',
    "a timer of the script": 'setInterval(() => client.ask("a"), 5);',
  })) {
    it(`${name} sends nothing, and no burst afterwards`, async () => {
      using server = await lineServer();
      using run = await load(server.port, `export default () => { ${body} };`);
      await pausing(run, () => server.lines.length);
      assert.equal(server.accepted, 1);
    });
  }

  it("the replies to a server's messages are held, and their connection is closed if they pile up", async (t) => {
    using server = await lineServer();
    const replying = 'client.on("line", (line) => line === "ping" && client.ask("silent").catch(() => {}));';
    using run = await load(server.port, `${replying} export default () => client.ask("a");`);
    const timer = setInterval(() => server.open.forEach((socket) => socket.write("ping\n")), 5);
    t.after(() => clearInterval(timer));
    await pausing(run, () => server.lines.length);
    assert.ok(server.accepted > 1);
  });

  it("a connection that has started TLS later is held too", async (t) => {
    let bytes = 0;
    const server = createTlsServer({ cert: CERTIFICATE, key: KEY }, (socket) =>
      socket.on("error", () => {}).on("data", (data) => socket.write(data, () => (bytes += data.length))),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    using run = await load(
      server.address().port,
      `import net from "node:net"; import tls from "node:tls"; import { once } from "node:events";
      export default async () => {
        const socket = net.connect(PORT, "127.0.0.1");
        await once(socket, "connect");
        const secure = tls.connect({ socket, rejectUnauthorized: false });
        for (;;) await once(secure.write("x") && secure, "data");
      };`,
    );
    await pausing(run, () => bytes);
  });

  it("a request of HTTP/2 waits, and a datagram is dropped", async (t) => {
    let received = 0;
    const http2 = createHttp2Server((_, response) => response.end(String(received++)));
    await once(http2.listen(0, "127.0.0.1"), "listening");
    const udp = createSocket("udp4", () => received++).bind(0, "127.0.0.1");
    await once(udp, "listening");
    t.after(() => [http2, udp].forEach((each) => each.close()));
    using run = await load(
      http2.address().port,
      `import { connect } from "node:http2"; import { createSocket } from "node:dgram"; import { once } from "node:events";
      const [session, udp] = [connect("http://127.0.0.1:" + PORT).on("error", () => {}), createSocket("udp4")];
      export default async () => {
        udp.send("x", ${udp.address().port}, "127.0.0.1");
        await once(session.request({ ":path": "/" }).resume(), "end");
      };`,
    );
    await run.iterate();
    await until("both have arrived", () => received === 2);
    run.pause();
    const held = run.iterate();
    await sleep(100);
    assert.equal(received, 2);
    run.resume();
    await held;
    assert.equal(received, 3);
  });
});

it("hosts and blacklistIPs apply to datagrams, however their address is written", async (t) => {
  const received = [];
  const udp = createSocket("udp4", (message) => received.push(String(message))).bind(0, "127.0.0.1");
  await once(udp, "listening");
  t.after(() => udp.close());
  const { port } = udp.address();
  const sending = (
    options,
    host,
    to,
  ) => `import { createSocket } from "node:dgram"; import { promisify } from "node:util";
    export const options = ${JSON.stringify(options)};
    export default async () => {
      const [socket, other] = [createSocket("udp4"), createSocket("udp4").on("error", () => {})];
      const send = (from, ...args) => promisify(from.send).call(from, ...args).catch(() => {});
      await send(socket, "number", ${to}, "${host}");
      await send(socket, "text", "${to}", "${host}");
      await send(socket, "a slice", 2, 5, ${to}, "${host}");
      await promisify(other.connect).call(other, "${to}", "${host}").then(() => send(other, "connected"), () => {});
    };`;
  const iterate = async (source, planned) => {
    const run = await loadFile(project({ "main.js": source }), { planned });
    await run.iterate();
    run.runner.close();
  };
  for (const host of ["127.0.0.1", "localhost"]) await iterate(sending({ blacklistIPs: ["127.0.0.0/8"] }, host, port));
  await iterate(sending({}, "stats.test", 1), { hosts: { "stats.test:1": `127.0.0.1:${port}` } });
  await until("the datagrams have arrived", () => received.includes("connected"));
  assert.deepEqual(received, ["number", "text", "slice", "connected"]);
});
