// Tests that a stop of all runs through one agent reaches the load that the others have not begun.

import assert from "node:assert/strict";
import { it } from "node:test";
import { PendingLoad } from "../../node/agent/pending-load.ts";
import { idAtStart } from "../../node/agent/stop-at-start.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";
import { until } from "../support/until.ts";

const hits = { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ get: "/" }] };
const OWN = parsePlan(JSON.stringify({ name: "p", target: "http://127.0.0.1:9", scenarios: { hits } }));

/** Returns one member for each plan. They share no records, as if gossip were slow. */
function swarmOf(...plans) {
  const members = plans.map((planAtStart, id) => {
    const states = new Map([["first", "aborted"]]);
    const member = { id: String(id), name: `agent-${id}`, called: new Set(), states, slowdown: 10 };
    const agent = {
      member: member.id,
      slowdown: () => member.slowdown,
      runs() {
        member.wasAsked = true;
        return Array.from(states, ([run, state]) => ({ run, state }));
      },
      storedStates: async () => [],
      publish: async () => member.published ?? { ok: true },
      async stop(run) {
        states.set(run, "stopped");
        return { stopped: [run], unreached: member.unreached ?? [] };
      },
    };
    const network = {
      serve: (respond) => (member.respond = respond),
      call: (to, bytes) => member.called.add(to) && to.respond(bytes),
    };
    const peer = (wanted) => (members[wanted].isLost ? undefined : members[wanted]);
    const others = () => members.filter((each) => each !== member);
    member.pending = new PendingLoad({
      agent: { ...agent, commands: agent, results: agent },
      name: member.name,
      planAtStart,
      network,
      others,
      peer,
      hasLeft: () => false,
      nowMs: () => performance.now(),
      unstopped: () => [...states.keys()].filter((run) => states.get(run) === "running"),
    });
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

it("a member stops a run that the asked agent does not know, and passes on who has not confirmed that", async () => {
  const [asked, other] = swarmOf(null, null);
  other.states.set("unknown", "running");
  other.unreached = ["cut-off"];
  assert.deepEqual(await asked.pending.stop({}), { stopped: ["unknown"], unreached: ["cut-off"] });
  assert.equal(other.states.get("unknown"), "stopped");
});

it("a member stops a run itself if the record of the stop does not arrive", async () => {
  const [asked, other] = swarmOf(null, null);
  asked.states.set("known", "stopped");
  other.states.set("known", "running");
  await asked.pending.stop({});
  assert.equal(other.states.get("known"), "stopped");
});

it("a stop through an agent without --publish reaches all that have it, and one records it", async () => {
  const members = swarmOf(null, OWN.document, OWN.document);
  assert.deepEqual(await members[0].pending.stop({}), { stopped: [idAtStart(OWN)], unreached: [] });
  assert.ok(members.slice(1).every(({ pending }) => pending.stopOfOwnPlan));
});

it("a stop names the member that could not record it, because a later member would start the plan", async () => {
  const [asked, holder] = swarmOf(null, OWN.document);
  holder.published = { ok: false, needsZones: true };
  assert.deepEqual(await asked.pending.stop({}), { stopped: [], unreached: [holder.name] });
});

it("a stop names a member that does not confirm it", async () => {
  const [asked, ...others] = swarmOf(null, null, null);
  asked.slowdown = 0.001;
  for (const other of others) other.respond = async () => Buffer.from("{}");
  assert.deepEqual((await asked.pending.stop({})).unreached, ["agent-1", "agent-2"]);
});

it("a stop that reaches a member late ends no search that began after it", async () => {
  const [asked, late] = swarmOf(null, null);
  const { respond } = late;
  late.respond = async (bytes) => {
    late.states.set("new", "finished").set("next", "scheduled");
    await late.pending.follow("new", "next");
    return respond(bytes);
  };
  assert.deepEqual(await asked.pending.stop({}), { stopped: [], unreached: [] });
});

it("a stop reaches 600 members, and no agent connects to most of them", async () => {
  const members = swarmOf(...Array(600).fill(null));
  assert.deepEqual((await members[0].pending.stop({})).unreached, []);
  assert.ok(members.every(({ wasAsked, called }) => wasAsked && called.size < 300));
});

it("a stop gets past members that do not forward it, and names one that is lost without a response", async () => {
  const members = swarmOf(...Array(80).fill(null));
  const [asked, silent, failing] = members;
  const { respond } = failing;
  failing.respond = (bytes) => (failing.wasAsked ? Promise.reject(new Error("reset")) : respond(bytes));
  silent.respond = async () => {
    await until("all others", () => members.every((each) => each === silent || each.wasAsked));
    silent.isLost = true;
    throw new Error("reset");
  };
  assert.deepEqual((await asked.pending.stop({})).unreached, [silent.name]);
});
