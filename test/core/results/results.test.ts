// Tests what a gather concludes about members that do not respond, and about a run that changes meanwhile.

import assert from "node:assert/strict";
import { it } from "node:test";
import { closedAtMs } from "../../../node/core/runs/run-record.ts";
import { NOW, snapshot } from "../support.ts";
import { GatherNet, RUN } from "./query-network.ts";

for (const [paused, state] of [
  [1, "running"],
  [2, "finished"],
]) {
  it(`silent members are awaited only with a quorum: without ${paused} of 3 the run is ${state}`, () => {
    const net = new GatherNet(3, 1);
    net.nowMs = closedAtMs(RUN);
    const silent = net.ids.slice(-paused);
    for (const id of net.ids) net.report(snapshot(id, 1, { done: !silent.includes(id) }));
    net.pass(100);
    for (const id of silent) net.pause(id);
    const { results } = net.of(net.ids[0]);
    const gather = results.gather(RUN, true, net.nowMs);
    const { summary } = net.gather(net.ids[0]);
    assert.deepEqual([summary.state, summary.agents.reported], [state, 3]);
    assert.deepEqual(results.silentIn(gather), silent, "a copy of its report does not confirm a member's stop");
  });
}

for (const phase of ["setup", "teardown"]) {
  it(`a gather is repeated if the ${phase} has ended meanwhile, whose requests it may lack`, () => {
    const net = new GatherNet(1, 1);
    const { results } = net.of(net.ids[0]);
    results.gather(RUN, true, NOW);
    const ended = { ...RUN, control: { ...RUN.control, [phase]: { result: {} } } };
    assert.equal(results.summary(results.turn(NOW)[0], ended, NOW), null);
    assert.notEqual(results.summary(results.turn(NOW)[0], ended, NOW), null);
  });
}

it("a request shares a gather only if that is of the same run and has the time series", () => {
  const net = new GatherNet(2, 1);
  const { results } = net.of(net.ids[0]);
  const bare = results.gather(RUN, false, NOW);
  const whole = results.gather(RUN, true, NOW);
  assert.notEqual(whole, bare);
  assert.equal(results.gather(RUN, true, NOW), whole);
  assert.notEqual(results.gather({ ...RUN, spec: { ...RUN.spec, id: "other" } }, true, NOW), whole);
});

it("the members of a new swarm are not missed in a run of the former one", () => {
  const net = new GatherNet(3, 1);
  net.report(snapshot(net.ids[0], 1, { done: true }));
  const { summary } = net.gather(net.ids[1], { ...RUN, control: { ...RUN.control, lineage: "former" } });
  assert.deepEqual(summary.agents, { planned: 1, reported: 1, lost: 0, coverage: 1 });
});
