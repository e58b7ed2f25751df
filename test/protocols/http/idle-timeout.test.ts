// Tests that every HTTP client avoids connections that the target is about to close for being idle, and that only a
// request lost to such a close is excused.

import assert from "node:assert/strict";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { safeParse } from "valibot";
import { HTTP } from "../../../node/plan/schema/http.ts";
import { httpOptionsOf } from "../../../node/protocols/http-options.ts";
import { IdleTimeout, IdleTracker } from "../../../node/protocols/http/idle-timeout.ts";
import { delivered, holdClock } from "../../support/held-clock.ts";
import { CLIENTS } from "./clients.ts";
import { clientOf, listen, requestTo } from "./h1/servers.ts";

/** Starts a target behind a relay, whose sockets a test can close without a word, as a load balancer does. */
async function setUp({ http, plain }, respond = (_request, response, _socket) => response.end("ok")) {
  const seen: string[] = [];
  const sockets = [];
  const inner = await listen(
    plain((request, response) => {
      seen.push(request.url);
      respond(request, response, sockets.at(-1));
    }),
  );
  const relay = await listen(
    createServer({ noDelay: true }, (socket) => {
      const upstream = connect({ port: inner.port, host: "127.0.0.1", noDelay: true }).on("error", () => {});
      socket.on("close", () => upstream.destroy());
      socket.pipe(upstream).pipe(socket);
      sockets.push(socket);
    }),
  );
  const client = clientOf();
  const clock = holdClock();
  return {
    /** Lets this much time pass on the client's clock, after the client has read what was sent to it. */
    pass: (ms) => delivered().then(() => clock.advance(ms)),
    seen,
    sockets,
    get: async (path, options = http) => (await client.settle(requestTo(relay.origin, { path, http: options }))).error,
    async [Symbol.asyncDispose]() {
      clock[Symbol.dispose]();
      client.close();
      await relay[Symbol.asyncDispose]();
      await inner[Symbol.asyncDispose]();
    },
  };
}

for (const each of CLIENTS) {
  describe(`with ${each.name}, an idle connection`, () => {
    it(`that closes as a request is written gives idle_close, without a second attempt`, async () => {
      await using target = await setUp(each);
      await target.get("/first");
      await target.pass(300);
      target.sockets[0].unpipe();
      target.sockets[0].once("data", () => target.sockets[0].destroy()).resume();
      assert.deepEqual([await target.get("/lost"), await target.get("/next")], ["idle_close", null]);
      assert.deepEqual(target.seen, ["/first", "/next"]);
    });

    it(`is not used near the idle time at which the target closed another`, async () => {
      await using target = await setUp(each);
      await target.get("/");
      await target.pass(1000);
      target.sockets[0].destroy();
      await target.pass(20);
      await target.get("/");
      await target.get("/");
      assert.equal(target.sockets.length, 2);
      await target.pass(950);
      assert.deepEqual([await target.get("/"), target.sockets.length, target.seen.length], [null, 3, 4]);
    });

    it(`is used again once a close has turned out not to be a timeout`, async () => {
      await using target = await setUp(each);
      await target.get("/");
      await target.pass(200);
      target.sockets[0].destroy();
      for (let i = 0; i < 7; i++) assert.equal(await target.pass(250).then(() => target.get("/")), null);
      const connections = target.sockets.length;
      await target.pass(250);
      assert.deepEqual([await target.get("/"), target.sockets.length], [null, connections]);
    });

    it(`is not used after the plan's idleTimeout`, async () => {
      await using target = await setUp(each);
      const http = httpOptionsOf({ ...each.http, idleTimeout: "400ms" }, new Set());
      await target.get("/", http);
      await target.get("/", http);
      assert.equal(target.sockets.length, 1);
      await target.pass(450);
      assert.deepEqual([await target.get("/", http), target.sockets.length], [null, 2]);
    });

    for (const [what, pauseMs, fail] of [
      ["resets a busy connection", 0, (socket) => socket.resetAndDestroy()],
      ["closes while it works on the request", 200, (socket, pass) => pass(500).then(() => socket.destroy())],
    ] as const) {
      it(`does not excuse a target that ${what}`, async () => {
        await using target = await setUp(each, ({ url }, response, socket) =>
          url === "/fail" ? fail(socket, target.pass) : response.end(),
        );
        await target.get("/");
        if (pauseMs > 0) await target.pass(pauseMs);
        assert.deepEqual([await target.get("/fail"), target.seen], ["reset", ["/", "/fail"]]);
      });
    }

    if (each.http.version === 2) return;
    it(`is used early in the announced keep-alive timeout, and not near its end`, async () => {
      await using target = await setUp(each, (_, response) => response.setHeader("keep-alive", "timeout=1").end());
      await target.get("/");
      await target.get("/");
      assert.equal(target.sockets.length, 1);
      await target.pass(800);
      assert.deepEqual([await target.get("/"), target.sockets.length], [null, 2]);
    });
  });
}

describe("a close that crosses a request", () => {
  /** Takes a new connection through one pause and one request, which is answered unless `lostAfterMs` is given. */
  function pause(timeout, idleMs, lostAfterMs?, kind = "reset") {
    const idle = new IdleTracker(timeout);
    idle.onConnected(40);
    idle.onIdle(1000);
    idle.onWritten(1000 + idleMs);
    return lostAfterMs === undefined ? idle.onResponse(60) : idle.onLost(kind, 1000 + idleMs + lostAfterMs);
  }

  it("is excused only within a round trip, after a real pause, and if it is a close", () => {
    assert.equal(pause(new IdleTimeout(), 5000, 50), "idle_close");
    assert.equal(pause(new IdleTimeout(), 5000, 80), "reset");
    assert.equal(pause(new IdleTimeout(), 100, 1), "reset");
    assert.equal(pause(new IdleTimeout(), 5000, 1, "protocol"), "protocol");
  });

  it("is not excused if another connection survived a longer pause, or the target also resets busy ones", () => {
    const patient = new IdleTimeout();
    pause(patient, 5000);
    assert.equal(pause(patient, 1000, 1), "reset");
    const failing = new IdleTimeout();
    pause(failing, 0, 1);
    assert.equal(pause(failing, 1000, 1), "reset");
  });
});

it("idleTimeout must be a positive duration with a unit", () => {
  const errorOf = (idleTimeout) => safeParse(HTTP, { idleTimeout }).issues?.[0].message;
  assert.equal(errorOf("4s"), undefined);
  assert.match(errorOf(4), /must have a unit/);
  assert.match(errorOf("4"), /must be a duration/);
  assert.match(errorOf("0s"), /longer than 0/);
});
