// Tests from the target's side that every HTTP client closes its idle connections and no others.

import assert from "node:assert/strict";
import { createServer as createServer1, type RequestListener } from "node:http";
import { createSecureServer, createServer as createServer2, type ServerHttp2Session } from "node:http2";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Server, Socket } from "node:net";
import { after, before, describe, it, mock } from "node:test";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { OpenCount } from "../../../node/budget/open-count.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import type { Exchange, HttpOptions } from "../../../node/protocols/contract/driver.ts";
import { HttpDriver } from "../../../node/protocols/http/driver.ts";
import { type ReapableConnection, IdleReaper } from "../../../node/protocols/http/idle-reaper.ts";
import { MAX_CLOSES_PER_TICK, CLOSING_TICK_MS, IDLE_SCAN_MS } from "../../../node/protocols/http/limits.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { requestTo } from "./h1/servers.ts";

const MANY = 3 * MAX_CLOSES_PER_TICK;
const credentials = { key: KEY, cert: CERTIFICATE };
const CLIENTS: readonly (readonly [string, string, HttpOptions, (listener: RequestListener) => Server])[] = [
  ["HTTP/1.1", "http", {}, (listener) => createServer1({ keepAliveTimeout: 0 }, listener)],
  ["HTTP/1.1, pipelining", "http", { pipelining: 2 }, (listener) => createServer1({ keepAliveTimeout: 0 }, listener)],
  ["HTTP/1.1 on TLS", "https", {}, (listener) => createTlsServer({ ...credentials, keepAliveTimeout: 0 }, listener)],
  ["HTTP/2", "http", { version: 2 }, (listener) => createServer2(listener as never)],
  [
    "HTTP/2 on TLS, streams",
    "https",
    { version: 2, streams: 2 },
    (listener) => createSecureServer(credentials, listener as never),
  ],
  ["undici", "http", { client: "undici" }, (listener) => createServer1({ keepAliveTimeout: 0 }, listener)],
];

/** Creates a target that responds only when the test calls `respond`, together with a client for it. */
async function pair(scheme: string, http: HttpOptions, serverOf: (listener: RequestListener) => Server) {
  let held: (() => void)[] = [];
  const sockets = new Set<Socket>();
  let connections = 0;
  const sessions = new Set<ServerHttp2Session>();
  const server = serverOf((_, response) => void held.push(() => response.end("ok")));
  server.on("connection", (socket: Socket) => {
    connections++;
    sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  server.on("session", (session: ServerHttp2Session) => void sessions.add(session));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const count = new OpenCount();
  const driver = new HttpDriver(new TargetGuard({ loopbackOnly: true }), count);
  const request = requestTo(`${scheme}://localhost:${(server.address() as AddressInfo).port}`, {
    http,
    timeoutMs: 100 * IDLE_SCAN_MS,
  });
  const until = async (isSo: () => boolean): Promise<void> => {
    while (!isSo()) await new Promise(setImmediate);
  };
  const send = (): Promise<Exchange> =>
    new Promise((onSettled) =>
      driver.send(request, { onSettled, mayBegin: () => true, onDeferred: () => assert.fail("held") }),
    );
  const respond = (): void => {
    for (const each of held.splice(0)) each();
  };
  return {
    sockets,
    connections: () => connections,
    count,
    until,
    send,
    respond,
    /** Sends this many requests concurrently, responds once all have arrived, and returns their errors. */
    async together(requests: number): Promise<(string | null)[]> {
      const sent = Array.from({ length: requests }, send);
      await until(() => held.length === requests);
      respond();
      return (await Promise.all(sent)).map(({ error }) => error);
    },
    arrived: (requests: number) => until(() => held.length === requests),
    end() {
      for (const socket of sockets) socket.end();
    },
    reset() {
      for (const socket of sockets) socket.resetAndDestroy();
    },
    /** Sends GOAWAY on HTTP/2 connections, and simply closes HTTP/1.1 connections. */
    goaway() {
      for (const session of sessions) session.goaway();
      if (sessions.size === 0) this.end();
    },
    async [Symbol.asyncDispose]() {
      driver.close();
      held = [];
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Advances the mock timers through one idle scan and the ticks that close the connections it finds. */
function scan(closes = MANY): void {
  mock.timers.tick(IDLE_SCAN_MS);
  for (let i = 0; i < closes / MAX_CLOSES_PER_TICK; i++) mock.timers.tick(CLOSING_TICK_MS);
}

for (const [what, scheme, http, serverOf] of CLIENTS) {
  describe(`with ${what}, a connection`, { timeout: 300_000 }, () => {
    const trusted = getCACertificates("default");
    before(() => {
      setDefaultCACertificates([...trusted, CERTIFICATE]);
      mock.timers.enable({ apis: ["setTimeout"] });
    });
    after(() => {
      setDefaultCACertificates(trusted);
      mock.timers.reset();
    });

    it("is closed if unused between two scans, while the most recently used one stays open and the count is correct", async () => {
      await using all = await pair(scheme, http, serverOf);
      await all.together(MANY);
      const max = all.sockets.size;
      scan();
      assert.equal(all.sockets.size, max);
      await all.together(1);
      scan();
      await all.until(() => all.sockets.size <= 1);
      if (http.client !== "undici") assert.deepEqual([all.count.made, all.count.open], [max, 1]);
      assert.deepEqual(await all.together(1), [null]);
      assert.deepEqual([all.connections(), all.sockets.size], [max, 1]);
      scan();
      scan();
      await all.until(() => all.sockets.size === 0);
      assert.equal(all.count.open, 0);
      assert.deepEqual(await all.together(2), [null, null]);
    });

    it("stays open while a request is in flight, however long that takes", async () => {
      await using all = await pair(scheme, http, serverOf);
      const sent = all.send();
      await all.arrived(1);
      for (let i = 0; i < 4; i++) scan();
      all.respond();
      assert.equal((await sent).error, null);
      scan();
      assert.deepEqual(await all.together(1), [null]);
      assert.equal(all.connections(), 1);
    });

    for (const how of ["end", "reset", "goaway"] as const) {
      it(`that the target closes by ${how} while the reaper is closing others is counted as closed only once`, async () => {
        await using all = await pair(scheme, http, serverOf);
        await all.together(MANY);
        scan();
        const max = all.sockets.size;
        // The reaper closes the first batch, and the target closes the remaining connections.
        mock.timers.tick(IDLE_SCAN_MS);
        all[how]();
        // Node's server drops the sockets of sessions only some time after GOAWAY, so the test watches the client's
        // count.
        await all.until(() => (http.client === "undici" ? all.sockets.size : all.count.open) === 0);
        scan();
        if (http.client !== "undici") assert.equal(all.count.made, max);
        assert.deepEqual(await all.together(2), [null, null]);
      });
    }
  });
}

describe("with very many idle connections, the reaper", () => {
  function fakes(count: number) {
    const open = new Set<ReapableConnection>();
    let pruned = 0;
    for (let i = 0; i < count; i++) {
      const connection: ReapableConnection = {
        load: 0,
        wasIdle: false,
        idle: { isWanted: () => false },
        bagIndex: -1,
        close: () => void open.delete(connection),
      };
      open.add(connection);
    }
    const pool = { connections: () => [...open], prune: () => void pruned++ };
    return { open, reaper: new IdleReaper(() => [pool]), pruned: () => pruned };
  }

  it("closes a few per tick, skips those that are reused meanwhile, and stops scanning when none are left", (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const { open, reaper, pruned } = fakes(10_000);
    reaper.watch();
    reaper.watch();
    for (let i = 0; i < 2; i++) t.mock.timers.tick(IDLE_SCAN_MS);
    assert.equal(open.size, 10_000 - MAX_CLOSES_PER_TICK);
    const used = [...open][0]!;
    used.wasIdle = false;
    let turns = 1;
    for (let before = 0; before !== open.size; turns++) {
      before = open.size;
      t.mock.timers.tick(CLOSING_TICK_MS);
      assert.ok(before - open.size <= MAX_CLOSES_PER_TICK);
    }
    assert.deepEqual([[...open], turns], [[used], Math.ceil(10_000 / MAX_CLOSES_PER_TICK) + 1]);
    for (let i = 0; i < 2; i++) t.mock.timers.tick(IDLE_SCAN_MS);
    assert.equal(open.size, 0);
    const scans = pruned();
    assert.ok(scans > 0);
    for (let i = 0; i < 9; i++) t.mock.timers.tick(IDLE_SCAN_MS);
    assert.equal(pruned(), scans);
  });

  it("stops when its client is closed", (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const { open, reaper } = fakes(2 * MAX_CLOSES_PER_TICK);
    reaper.watch();
    for (let i = 0; i < 2; i++) t.mock.timers.tick(IDLE_SCAN_MS);
    reaper.stop();
    for (let i = 0; i < 9; i++) t.mock.timers.tick(IDLE_SCAN_MS);
    assert.equal(open.size, MAX_CLOSES_PER_TICK);
  });
});
