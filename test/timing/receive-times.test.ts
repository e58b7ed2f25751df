// The far end is a socket of this thread. On loopback its bytes arrive during its write, so each arrival is known exactly.
// Process: its own, because it turns on the kernel's timestamps.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { monotonicMs } from "../../node/timing/clock.ts";
import { mayHaveTimestamps, openKernelTimestamps } from "../../node/timing/kernel-timestamps.ts";
import {
  currentRead,
  hasClosed,
  receivedMs,
  SocketReads,
  useKernelTimestamps,
} from "../../node/timing/receive-times.ts";
import { noteWork } from "../../node/timing/stalls.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { until } from "../support/until.ts";

const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

async function pair(t, { isTls = false, hasOwnBuffer = true, onRead = () => {} } = {}) {
  const server = isTls ? createTlsServer({ key: KEY, cert: CERTIFICATE }) : createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const reads = [];
  const take = (count) =>
    reads.push({ count, atMs: receivedMs(), isStamped: currentRead().isStamped, doubtMs: currentRead().doubtMs }) > 0 &&
    onRead() !== false;
  const timer = new SocketReads();
  const options = {
    host: "127.0.0.1",
    port: server.address().port,
    rejectUnauthorized: false,
    ...(hasOwnBuffer && { onread: timer.around({ buffer: Buffer.alloc(1024), callback: take }) }),
  };
  const client = timer.attach((isTls ? connectTls : connect)(options), hasOwnBuffer);
  if (!hasOwnBuffer) client.on("data", (bytes) => take(bytes.length));
  const [far] = await once(server, isTls ? "secureConnection" : "connection");
  t.after(() => [client.destroy(), far.destroy(), server.close()]);
  const send = (text = "x") => {
    const fromMs = monotonicMs();
    far.setNoDelay().write(text);
    return { fromMs, toMs: monotonicMs() };
  };
  // The kernel needs a moment to turn its timestamps on.
  await until("a timestamp", async () => {
    send();
    block(3);
    // A read that came after the last round would be taken for that of the test's first write.
    await until("the read", () => reads.length > 0);
    return reads.splice(0).at(-1)?.isStamped;
  });
  return { client, far, reads, send, timer };
}

/** Opens the timestamps again, with a kernel whose answer to TCP_INFO passes through `change`. */
function kernelWith(t, client, change) {
  const ffi = process.getBuiltinModule("node:ffi");
  let memory;
  const dlopen = (...args) => {
    const { functions } = ffi.dlopen(...args);
    const getsockopt = (...values) => {
      const result = functions.getsockopt(...values);
      return change(memory) ?? result;
    };
    return { functions: Object.create(functions, { getsockopt: { value: getsockopt } }) };
  };
  const getRawPointer = (array) => ffi.getRawPointer((memory = array));
  const { mock } = t.mock.method(process, "getBuiltinModule", () => ({ dlopen, getRawPointer }));
  const kernel = openKernelTimestamps(() => kernel.peekAll(() => {}, false));
  mock.restore();
  assert.ok(kernel.watch(client._handle.fd));
  const areUsed = [];
  const check = (each) => {
    kernel.check(each);
    areUsed.push(!Number.isNaN(each.arrivedMs));
  };
  const peek = () => kernel.peekAll(check, true);
  return { kernel, areUsed, peek };
}

function assertArrived({ atMs }, { fromMs, toMs }) {
  assert.ok(atMs >= fromMs - 0.1 && atMs <= toMs + 20, `${atMs - fromMs} ms after a write of ${toMs - fromMs} ms`);
}

describe("the kernel's timestamps", { skip: !mayHaveTimestamps() && "they need Linux and node:ffi" }, () => {
  useKernelTimestamps();

  for (const isTls of [false, true])
    for (const hasOwnBuffer of [true, false])
      it(`give each socket its own arrival after a stall (TLS: ${isTls}, own buffer: ${hasOwnBuffer})`, async (t) => {
        const pairs = [await pair(t, { isTls, hasOwnBuffer }), await pair(t, { isTls, hasOwnBuffer })];
        const writes = pairs.map(({ send }) => [send(), block(60)][0]);
        await until("the read", () => pairs.every(({ reads }) => reads.length > 0));
        pairs.forEach(({ reads }, i) => assertArrived(reads[0], writes[i]));
      });

  it("never give later bytes the time of earlier ones", async (t) => {
    let second = null;
    let isArmed = false;
    const { reads, send } = await pair(t, { onRead: () => void (isArmed && (second ??= send("late"))) });
    isArmed = true;
    // This fills the buffer, so Node reads again at once.
    const first = send("x".repeat(1024));
    block(60);
    await until("the read", () => reads.length === 2);
    assertArrived(reads[0], first);
    assert.ok(reads[1].atMs >= second.fromMs - 0.1);
  });

  it("are not used for a read that ends with bytes which came after them", async (t) => {
    let second = null;
    let isArmed = false;
    const { reads, send } = await pair(t, { onRead: () => void (isArmed && (second ??= send("late"))) });
    isArmed = true;
    // After a slow first read the thread takes a new timestamp, and the case does not arise.
    await until("a read without a timestamp", async () => {
      second = null;
      reads.length = 0;
      // The second read gets the rest of these bytes together with the late ones.
      send("x".repeat(1030));
      block(20);
      await until("the reads", () => reads.length >= 2);
      assert.equal(reads[1].count, 10);
      assert.ok(reads[1].atMs >= second.fromMs - 0.1, `${second.fromMs - reads[1].atMs} ms before its last byte`);
      return !reads[1].isStamped;
    });
  });

  it("do not keep the thread awake for a socket that is paused", async (t) => {
    const { client, reads, send } = await pair(t);
    client.pause();
    const write = send();
    const before = performance.nodeTiming.idleTime;
    await until("the thread sleeps", () => performance.nodeTiming.idleTime - before > 50);
    client.resume();
    await until("the read", () => reads.length > 0);
    assertArrived(reads[0], write);
  });

  for (const stepMs of [-40, 40])
    it(`are not used across a step of ${stepMs} ms between the two clocks`, async (t) => {
      const { reads, send } = await pair(t);
      const { now } = performance;
      send();
      block(60);
      // A test cannot set the wall clock, and moving the other one looks the same.
      performance.now = () => now.call(performance) + stepMs;
      t.after(() => delete performance.now);
      await until("the read", () => reads.length > 0);
      assert.equal(reads[0].isStamped, false);
    });

  it("are not used for a packet that came out of order, however often it is peeked at", async (t) => {
    const { client, send } = await pair(t);
    // Loopback reorders nothing, so the count in the kernel's TCP_INFO is replaced.
    const RCV_OOOPACK = 96;
    const { areUsed, peek } = kernelWith(t, client, (memory) => void (memory[RCV_OOOPACK] = 1));
    send();
    block(20);
    peek();
    peek();
    send();
    block(20);
    peek();
    assert.deepEqual(areUsed, [false, false, true]);
  });

  const LENGTH = 36;
  for (const [what, change] of Object.entries({
    "refuses TCP_INFO": () => -1,
    "answers with an older, shorter TCP_INFO": (memory) => void (memory[LENGTH] = 224),
  }))
    it(`are not used, nor said to be kept, if the kernel ${what}`, async (t) => {
      const { client, send } = await pair(t);
      const { kernel, areUsed, peek } = kernelWith(t, client, change);
      send();
      block(20);
      peek();
      assert.deepEqual([areUsed, kernel.areKept, kernel.sentByMs(client._handle.fd)], [[false], false, Infinity]);
    });

  it("leave doubt about a first byte only if more than one packet has waited", async (t) => {
    const { reads, send } = await pair(t);
    send();
    block(30);
    await until("the read", () => reads.length > 0);
    assert.equal(reads.pop().doubtMs, 0);
    const first = send();
    block(30);
    send();
    block(30);
    await until("the read", () => reads.length > 0);
    const [{ atMs, doubtMs }] = reads;
    assert.ok(atMs - doubtMs <= first.toMs && atMs >= first.toMs + 29, `${doubtMs} ms before ${atMs - first.toMs} ms`);
  });

  it("are asked for after a stall that follows a poll of all sockets, but not for bytes that are read at once", async (t) => {
    const { client, reads, send } = await pair(t);
    const readAfter = async (stallMs) => {
      await sleep(5);
      hasClosed(client);
      const write = send();
      block(stallMs);
      await until("the read", () => reads.length > 0);
      assertArrived(reads[0], write);
      return reads.pop();
    };
    assert.equal((await readAfter(30)).isStamped, true);
    await until("a read without a peek", async () => !(await readAfter(0)).isStamped, 5000);
  });

  it("of a TLS handshake leave no doubt about the first response, if that is read at once", async (t) => {
    const server = createTlsServer({ key: KEY, cert: CERTIFICATE });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const options = { host: "127.0.0.1", port: server.address().port, rejectUnauthorized: false };
    t.after(() => server.close());
    // A slow write gives the response a timestamp of its own, and the case does not arise.
    await until("a read without a timestamp", async () => {
      const client = new SocketReads().attach(connectTls(options), false);
      const [far] = await once(server, "secureConnection");
      t.after(() => [client.destroy(), far.destroy()]);
      // The session tickets wait, and so get a timestamp.
      block(5);
      await sleep(20);
      const read = new Promise((resolve) => client.once("data", () => resolve({ ...currentRead() })));
      const idleMs = monotonicMs();
      await sleep(20);
      hasClosed(client);
      far.write("x");
      const { isStamped, receivedMs: latestMs, doubtMs } = await read;
      assert.ok(isStamped || latestMs - doubtMs > idleMs, `a doubt of ${doubtMs} ms`);
      return !isStamped;
    });
  });

  it("are not checked if they show no wait, so the bytes get the time of the peek", async (t) => {
    const { reads, send } = await pair(t);
    const isTimedByPeek = async () => {
      // All work since the last note counts as a possible wait, and that of `until` alone can be too long.
      noteWork(monotonicMs());
      await sleep(5);
      const { toMs } = send();
      await until("the read", () => reads.length > 0);
      const { isStamped, atMs } = reads.pop();
      // The kernel's own time lies within the write.
      return isStamped && atMs > toMs;
    };
    await until("a time after the write", isTimedByPeek, 5000);
  });

  it("leave a socket's reset for Node to find", async (t) => {
    const { client, far } = await pair(t);
    far.resetAndDestroy();
    block(20);
    const [error] = await Promise.race([once(client, "error"), once(client, "end")]);
    assert.equal(error?.code, "ECONNRESET");
  });

  it("of a closed socket do not pass to the next one if the kernel refuses to watch that", async (t) => {
    const { client, timer } = await pair(t);
    await once(client.destroy(), "close");
    timer.attach({ _handle: { fd: -1 }, once() {} }, true);
    const nowMs = monotonicMs();
    timer.around({ buffer: Buffer.alloc(1), callback: () => true }).callback(1, Buffer.alloc(1));
    assert.ok(timer.latest.receivedMs >= nowMs);
  });

  it("show a close that has come since all sockets were found open, and only for its socket", async (t) => {
    const [open, closed] = [await pair(t), await pair(t)];
    assert.equal(hasClosed(closed.client), false);
    closed.far.destroy();
    block(20);
    assert.deepEqual([hasClosed(open.client), hasClosed(closed.client)], [false, true]);
  });

  it("apply only during the read", async (t) => {
    const { reads, send } = await pair(t);
    send();
    block(20);
    await until("the read", () => reads.length > 0);
    const nowMs = monotonicMs();
    assert.ok(receivedMs() >= nowMs);
  });
});
