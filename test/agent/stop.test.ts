// Tests that a stop names every member that may still be sending load, and no other.

import assert from "node:assert/strict";
import { it } from "node:test";
import { stopRuns } from "../../node/agent/stop.ts";
import { member, membersOf, NOW, plan, runOf } from "../core/support.ts";

const STOP_MS = NOW + 5000;

/**
 * Stops a run at agent `a`, whose swarm has lost one member and seen another leave. `reply` is the core's response to
 * the stop, and `gathers` holds its responses to the queries that follow.
 */
async function stop({ which = "r", options = {}, reply, gathers = [], control, onMinority = "stop", ...swarm }) {
  const scenarios = [{ ...plan(1, 10).scenarios[0], gracefulStopMs: 2000 }];
  const run = runOf(plan(1, 10, { onMinority, scenarios }), NOW);
  let view = ["a", "b"].map((id) => member(id, { name: id.toUpperCase() }));
  const machine = {
    members: membersOf(
      ...view,
      member("lost", { state: "lost", untilMs: swarm.lostAtMs ?? NOW + 1000 }),
      ...(swarm.successors ?? []),
      member("left", { state: "left", untilMs: NOW + 1000 }),
      member("lost-before", { state: "lost", untilMs: NOW - 1000 }),
    ),
    memberShares: () => view.map((one) => ({ member: one, state: one.id === swarm.unheard ? "unreachable" : "alive" })),
    mayHaveLease: (id) => id === swarm.leaseholder,
    hasQuorum: () => !swarm.isMinority || view.length === 1,
    runs: { all: () => [{ ...run, control: { ...run.control, ...control } }] },
  };
  const stops = [];
  let asked = 0;
  const request = async (input) => {
    if (input.kind === "summarise")
      return { kind: "summary", summary: { state: "running" }, silent: [], askedAtMs: STOP_MS, ...gathers[asked++] };
    stops.push(input);
    // The stop lets a minority form a new swarm, which forgets the other members.
    if (swarm.isMinority) {
      view = view.slice(0, 1);
      machine.members = membersOf(...view);
    }
    return { kind: "stopped", runs: ["r"], ...reply };
  };
  return { result: await stopRuns({ machine, request }, which, options, swarm.nowMs ?? STOP_MS), stops };
}

const SILENT = { silent: ["b"] };
const OLDER = { askedAtMs: STOP_MS - 1 };
const REPEATED = { reply: { runs: [] }, control: { stopAtMs: STOP_MS - 1000, stopReason: "stopped" } };
const ENDED = { ...SILENT, summary: { state: "stopped" } };
const LONG_STOPPED = { ...REPEATED, which: "all", control: { stopAtMs: NOW + 500, stopReason: "stopped" } };
const HELD = { ...LONG_STOPPED, onMinority: "hold" };

for (const [name, swarm, unreached] of [
  ["nobody if all have responded", {}, []],
  ["a silent member", { gathers: [SILENT] }, ["B"]],
  ["a silent member when it is for all runs", { which: "all", gathers: [SILENT] }, ["B"]],
  [
    "a silent member although the run looks ended",
    { control: { stopAtMs: NOW, stopReason: "stopped" }, gathers: [ENDED] },
    ["B"],
  ],
  ["a member that has only responded to an older query", { gathers: [OLDER, SILENT] }, ["B"]],
  ["no member that has only missed an older query", { gathers: [{ ...OLDER, ...SILENT }] }, []],
  [
    "a member that was given up between two queries",
    { gathers: [{ ...OLDER, silent: ["lost", "forgotten"] }] },
    ["lost", "forgotten"],
  ],
  ["the members lost during a run that holds", { onMinority: "hold" }, ["lost"]],
  ["a lost member whose lease may last", { leaseholder: "lost" }, ["lost"]],
  ["a silent member again when it is repeated", { ...REPEATED, gathers: [SILENT] }, ["B"]],
  ["nobody when it is repeated after the end", { ...REPEATED, gathers: [ENDED] }, []],
  [
    "a silent member of a run that holds when it is repeated after the end",
    { ...REPEATED, onMinority: "hold", gathers: [ENDED] },
    ["B", "lost"],
  ],
  ["a lost member of a run that holds, long after the first stop", HELD, ["lost"]],
  ["a lease that may last, long after the first stop", { ...LONG_STOPPED, leaseholder: "lost" }, ["lost"]],
  ["no lost member whose lease has ended", LONG_STOPPED, []],
  ["no lost member after the planned end of a run that holds", { ...HELD, nowMs: NOW + 12_000 }, []],
  ["no member that was lost long after it got the stop", { ...HELD, lostAtMs: NOW + 100_000 }, []],
  [
    "no lost member that has been restarted",
    { ...HELD, successors: [member("next", { predecessors: [{ id: "lost", signature: "" }] })] },
    [],
  ],
  ["nobody for the sake of another run", { ...REPEATED, which: "other", gathers: [SILENT] }, []],
  ["the members beyond a partition, even if it stops nothing", { ...REPEATED, isMinority: true, unheard: "b" }, ["B"]],
  ["no suspected member that has responded", { unheard: "b" }, []],
]) {
  it(`a stop names ${name}`, async () => assert.deepEqual((await stop(swarm)).result.unreached, unreached));
}

for (const [summary, isStopped] of [
  [{ state: "running" }, true],
  [{ state: "stopped" }, true],
  [{ state: "finished" }, false],
  [{ state: "running", phase: "teardown" }, false],
]) {
  it(`a stop after the planned end ${isStopped ? "counts" : "does not count"} if it finds "${summary.phase ?? summary.state}"`, async () => {
    const late = { reply: { runs: [], draining: ["r"] }, control: { startAtMs: STOP_MS - 11_000 } };
    const { result, stops } = await stop({ ...late, options: { by: "ann" }, gathers: [{ summary }] });
    assert.deepEqual(result.stopped, isStopped ? ["r"] : []);
    assert.deepEqual(stops.slice(1), isStopped ? [{ kind: "stop", run: "r", by: "ann", hadIterations: true }] : []);
  });
}
