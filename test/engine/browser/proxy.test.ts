import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { it } from "node:test";
import { VisitProxy } from "../../../node/engine/browser/host/proxy.ts";
import { TargetGuard } from "../../../node/net/guard.ts";
import { until } from "../../support/until.ts";

it("a visit's proxy holds bytes back without a permit, says so, and ends its connections when it closes", async () => {
  const seen = { text: "", isClosed: false, isHeld: false };
  await using target = createServer((socket) => {
    socket.on("data", (bytes) => (seen.text += bytes)).on("close", () => (seen.isClosed = true));
  }).listen(0, "127.0.0.1");
  await once(target, "listening");
  const proxy = new VisitProxy(new TargetGuard({ loopbackOnly: true }), undefined, () => (seen.isHeld = true));
  proxy.permit(Infinity);
  const client = connect(await proxy.port, "127.0.0.1").on("error", () => {});
  const { port } = target.address();
  for (const bytes of [
    [5, 1, 0],
    [5, 1, 0, 3, 9, ...Buffer.from("127.0.0.1"), port >> 8, port & 255],
  ]) {
    client.write(Buffer.from(bytes));
    await once(client, "data");
  }
  proxy.permit(-Infinity);
  client.write("late");
  await until("the wait is reported", () => seen.isHeld);
  const textWhileHeld = seen.text;
  proxy.permit(Infinity);
  await until("the bytes arrive", () => seen.text === "late");
  proxy.close();
  await until("the connection ends", () => seen.isClosed);
  assert.equal(textWhileHeld, "");
});
