// Checks what happens to messages while the adapter in a real Python does not read them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { MessageProcess } from "../../../../node/engine/child/process.ts";
import { LOCUST_2 } from "../../../support/python.ts";

const ECHO = `
import locust
from loadswarm_locust import pipe
pipe.cooperate()
while (message := pipe.receive()) != "end":
    pipe.send(message[0])`;
const MIB = "x".repeat(2 ** 20);

function start(onMessage) {
  const env = { PYTHONPATH: join(import.meta.dirname, "../../../../node/tools/locust/runtime/python") };
  return new MessageProcess(
    { program: LOCUST_2.python, args: ["-B", "-c", ECHO], cwd: ".", env },
    undefined,
    onMessage,
  );
}

it("keeps only the latest message of a topic while the pipe is full, and all others in order", LOCUST_2, async () => {
  const received = [];
  const python = start((message) => received.push(message));
  for (let i = 0; i < 200; i++) python.send([i, MIB], "statistics");
  for (const message of [["a"], ["b"], "end"]) python.send(message);
  assert.match(await python.ended, /^it ended with exit code 0/);
  assert.deepEqual(received, [0, 199, "a", "b"]);
});

it("ends a process that has too much to read", LOCUST_2, async () => {
  const python = start(() => {});
  for (let i = 0; i < 130; i++) python.send([i, MIB]);
  assert.equal(await python.ended, "it did not read its messages");
});
