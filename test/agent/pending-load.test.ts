// Tests that a stop of all runs through one agent reaches the load that the others have not begun.

import assert from "node:assert/strict";
import { it } from "node:test";
import { PendingLoad } from "../../node/agent/pending-load.ts";
import { idAtStart } from "../../node/agent/stop-at-start.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";

const hits = { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ get: "/" }] };
const OWN = parsePlan(JSON.stringify({ name: "p", target: "http://127.0.0.1:9", scenarios: { hits } }));

/** Returns one member for each plan. They share no records, as if gossip were slow. */
function swarmOf(...plans) {
  const members = plans.map((planAtStart, id) => {
    const states = new Map([["first", "aborted"]]);
    const member = { id, name: `agent-${id}`, level: 7, states, slowdown: 10 };
    const agent = {
      slowdown: () => member.slowdown,
      runs: () => Array.from(states, ([run, state]) => ({ run, state })),
      storedStates: async () => [],
      publish: async () => ({ ok: true }),
      async stop(run) {
        states.set(run, "stopped");
        return { stopped: [run] };
      },
    };
    const network = { serve: (respond) => (member.respond = respond), call: (to, bytes) => to.respond(bytes) };
    const peers = () => members.filter((each) => each !== member);
    member.pending = new PendingLoad({ agent, name: member.name, planAtStart, network, peers });
    void member.pending.serve();
    return member;
  });
  return members;
}

it("a stop ends the next step on another agent, whichever comes first, but no later search", async () => {
  const [asked, { pending, states }] = swarmOf(null, null);
  const publish = (run, after) => states.set(run, "scheduled") && pending.follow(after, run);
  await publish("early", "first");
  assert.deepEqual(await asked.pending.stop({ isGraceful: true }), { stopped: ["early"], unreached: [] });
  await publish("late", "first");
  states.set("new", "finished");
  await publish("next", "new");
  assert.deepEqual(
    ["early", "late", "next"].map((run) => states.get(run)),
    ["stopped", "stopped", "scheduled"],
  );
});

it("a stop through an agent without --publish reaches all that have it, and one records it", async () => {
  const members = swarmOf(null, OWN.document, OWN.document);
  assert.deepEqual(await members[0].pending.stop({}), { stopped: [idAtStart(OWN)], unreached: [] });
  assert.ok(members.every(({ pending }) => pending.wasStopped));
});

it("a stop names a member that does not confirm it, unless that is too old to be asked", async () => {
  const [asked, ...others] = swarmOf(null, null, null);
  asked.slowdown = 0.001;
  others[0].level = 6;
  for (const other of others) other.respond = async () => Buffer.from("{}");
  assert.deepEqual((await asked.pending.stop({})).unreached, ["agent-2"]);
});
