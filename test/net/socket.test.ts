// Tests that a destroyed socket gives back its descriptor and the kernel's memory.
// Process: its own, because it sets the thread's budget and turns on the kernel's timestamps.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, Socket } from "node:net";
import { test } from "node:test";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { Budget } from "../../node/budget/budget.ts";
import { MIB } from "../../node/budget/sizes.ts";
import { threadBudget, useBudget } from "../../node/budget/thread-budget.ts";
import { budgeted } from "../../node/net/socket.ts";
import { mayHaveTimestamps } from "../../node/timing/kernel-timestamps.ts";
import { useKernelTimestamps } from "../../node/timing/receive-times.ts";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { started } from "../protocols/support.ts";

test("a destroyed socket can be replaced at once", () => {
  useBudget(Budget.allocate(1, 0, 1), 0);
  const socket = budgeted(new Socket());
  assert.equal(threadBudget.refusalOfConnection()?.errorCode, "EMFILE");
  socket.destroy();
  assert.equal(threadBudget.refusalOfConnection(), null);
});

const skip = !mayHaveTimestamps() && "this system has no kernel timestamps";

for (const [what, isTls, freeMiB, isKept] of [
  ["discards unsent bytes while memory is short", false, 2, false],
  ["discards unsent bytes of TLS while memory is short", true, 2, false],
  ["keeps unsent bytes while memory suffices", false, 100, true],
])
  test(`after a close, the kernel ${what}`, { skip }, async (t) => {
    useKernelTimestamps();
    const budget = Budget.allocate(1, MIB);
    budget.setFree(freeMiB * MIB);
    useBudget(budget, 0);
    const { port } = await started(t, isTls ? createTlsServer({ key: KEY, cert: CERTIFICATE }) : createServer());
    const socket = budgeted((isTls ? connectTls : connect)({ host: "127.0.0.1", port, rejectUnauthorized: false }));
    await once(socket, isTls ? "secureConnect" : "connect");
    const ends = [socket.localPort, port].map((each) => `0100007F:${each.toString(16).toUpperCase().padStart(4, "0")}`);
    socket.write(Buffer.alloc(MIB));
    await once(socket.destroy(), "close");
    assert.equal(readFileSync("/proc/net/tcp", "utf8").includes(ends.join(" ")), isKept);
  });
