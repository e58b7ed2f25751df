// Tests which signals stop a run, and which only end the command that follows it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Interrupts } from "../../../node/cli/follow/interrupts.ts";
import { FakeIo } from "../fake-io.ts";

for (const [name, signals, policy, stops, exits] of [
  ["SIGTERM stops the run", ["SIGTERM"], {}, true, false],
  ["SIGTERM only ends a watch", ["SIGTERM"], { onInterrupt: "detach" }, false, true],
  ["a closed terminal stops a local run", ["SIGHUP", "SIGHUP"], { isLocal: true }, true, false],
  ["a closed terminal leaves a swarm's run alone", ["SIGHUP"], {}, false, true],
  ["a closed terminal does not cut a stop short", ["SIGINT", "SIGHUP"], {}, true, false],
]) {
  it(name, () => {
    const io = new FakeIo();
    const interrupts = new Interrupts(io, { onInterrupt: "stop", isLocal: false, ...policy });
    for (const signal of signals) io.interrupt(signal);
    assert.deepEqual([interrupts.shouldStop, interrupts.shouldExit], [stops, exits]);
  });
}
