import { join } from "node:path";
import { ChildEngine } from "../../../engine/child/child-engine.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { REQUESTS } from "../../../metrics/series/series.ts";

const TAGS = reservedTags({
  scenario: "ping",
  name: "ping",
  protocol: "http",
  status: "200",
  expected_response: "true",
});

function record(arena, { durationsMs }, interval) {
  const slot = arena.series.intern(seriesKey(REQUESTS, TAGS), "requests");
  for (const ms of durationsMs) {
    arena.started(0, interval, null);
    arena.series.request(slot, 0, 0);
    arena.series.timings(slot, ms, ms, -1);
    arena.requestEnded(interval, false);
    arena.completed(0, ms);
  }
}

export const createEngine = (options) =>
  new ChildEngine(options, (_run, { targets, scenarios: [scenario] }) => ({
    subject: "the ping file",
    processes: 1,
    command: { program: process.execPath, args: [join(import.meta.dirname, "child.ts")], cwd: ".", env: {} },
    metered: [scenario],
    setup: () => ({ kind: "setup", url: targets[0] }),
    usersAt: () => ({ users: scenario.executor.vus }),
    recorderOf: (arena) => ({ record: (batch, interval) => record(arena, batch, interval) }),
    onMessage() {},
    shown: (text) => text,
    remove() {},
  }));
