// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { it } from "node:test";
import { ConnectTimings } from "../../../node/protocols/contract/connect-timings.ts";
import { Channel } from "../../../node/protocols/socket/channel.ts";
import { notedNowMs } from "../../../node/timing/stalls.ts";

it("a stall while the socket is made counts as added to connecting", () => {
  const socket = new EventEmitter();
  const call = { startMs: notedNowMs(), mayBegin: () => false };
  const open = (events) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
    const timings = new ConnectTimings(socket, false, () => {
      events.onConnected(timings);
      events.onOpen();
    });
    return {};
  };
  new Channel({}, open, () => {}).send(call);
  notedNowMs();
  socket.emit("connect");
  const { connectingMs, addedMs } = call.setup;
  assert.ok(addedMs >= 29 && addedMs <= connectingMs, `${addedMs} of ${connectingMs} ms`);
});
