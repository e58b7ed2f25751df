// Tests which run an agent takes for that of the script of its `--publish`.

import assert from "node:assert/strict";
import { it } from "node:test";
import { OwnScript } from "../../node/agent/own-script.ts";
import { idAtStart } from "../../node/agent/stop-at-start.ts";
import { Runs } from "../../node/core/runs/runs.ts";
import { NOW, plan, runOf } from "../core/support.ts";

/** A document without `sourcesHash` is one of release 0.7. */
function documentOf(code, sourcesHash, more = {}) {
  const script = { bundle: "code", options: { vus: 1, sourcesHash } };
  return JSON.stringify({ name: "s", script, files: { code: { sha256: code }, data: { sha256: "d" } }, ...more });
}

function publish(runs, document, publishedAtMs = NOW) {
  const { spec, control } = runOf(plan(1, 60, { name: "s" }), NOW);
  const id = idAtStart({ plan: spec.plan, document });
  assert.ok(runs.merge({ spec: { ...spec, id, document, publishedAtMs }, control }, NOW));
  return id;
}

const agentWith = (sources) => OwnScript.of(documentOf("own", sources), { warn() {} });
const runOfAgent = (agent, runs) => agent.runIn(runs, NOW)?.spec.id;

it("the same sources have one run, whatever they were compiled to, and the agent executes its own code", () => {
  const runs = new Runs();
  const id = publish(runs, documentOf("other", "v1"));
  assert.deepEqual(agentWith("v1").codeFor(id, runs, NOW), { sha256: "own" });
  assert.deepEqual([runOfAgent(agentWith("v2"), runs), agentWith("v2").codeFor(id, runs, NOW)], [undefined, null]);
});

it("the latest run of release 0.7 with the same plan is adopted, and no further one", () => {
  const [runs, agent] = [new Runs(), agentWith("v1")];
  publish(runs, documentOf("old", undefined, { thresholds: {} }), NOW + 5);
  publish(runs, documentOf("old", undefined, { files: { code: {}, data: { sha256: "e" } } }), NOW + 5);
  assert.equal(runOfAgent(agent, runs), undefined);
  const [id, earlier] = [publish(runs, documentOf("old"), NOW + 1), publish(runs, documentOf("older"))];
  assert.deepEqual(agent.codeFor(id, runs, NOW), { sha256: "own" });
  const later = publish(runs, documentOf("newer"), NOW + 2);
  for (const each of [agent, agentWith("v1")])
    assert.deepEqual(
      [earlier, later].map((run) => each.codeFor(run, runs, NOW)),
      [null, null],
    );
  assert.deepEqual(agent.duplicatesIn(runs, NOW), [later]);
});

it("agents that have adopted different runs stop all but one, because each run would get the whole load", () => {
  for (const offsetMs of [-1, 0, 1]) {
    const sent = [
      [documentOf("a"), NOW],
      [documentOf("b"), NOW + offsetMs],
    ];
    const stopped = [sent, sent.toReversed()].flatMap(([first, second]) => {
      const [runs, agent] = [new Runs(), agentWith("v1")];
      const id = publish(runs, ...first);
      assert.equal(runOfAgent(agent, runs), id);
      publish(runs, ...second);
      return agent.duplicatesIn(runs, NOW);
    });
    assert.equal(stopped.length, 1);
  }
});

it("an adopted run that has ended stops no other, which may be that of an edited script", () => {
  const [runs, agent] = [new Runs(), agentWith("v1")];
  const id = publish(runs, documentOf("old"));
  assert.equal(runOfAgent(agent, runs), id);
  const { spec, control } = runs.get(id);
  runs.merge({ spec, control: { ...control, sequence: control.sequence + 1, stopAtMs: NOW } }, NOW);
  publish(runs, documentOf("edited"), NOW + 1);
  assert.deepEqual(agent.duplicatesIn(runs, NOW + 1), []);
});

it("a script that is edited after the upgrade does not adopt the run, because newcomers learn of the binding", () => {
  const [runs, ofNewcomer] = [new Runs(), new Runs()];
  const [id] = [runs, ofNewcomer].map((each) => publish(each, documentOf("old")));
  assert.equal(runOfAgent(agentWith("v1"), runs), id);
  ofNewcomer.takeForgotten(runs.forgotten(), NOW);
  assert.deepEqual(
    ["v2", "v1"].map((sources) => runOfAgent(agentWith(sources), ofNewcomer)),
    [undefined, id],
  );
  publish(ofNewcomer, documentOf("own", "v2"), NOW + 1);
  assert.deepEqual(agentWith("v2").duplicatesIn(ofNewcomer, NOW), []);
});

it("a run of release 0.7 is a duplicate beside that of the sources, whichever the agent has met first", () => {
  for (const isAdopted of [false, true]) {
    const [runs, agent] = [new Runs(), agentWith("v1")];
    const old = publish(runs, documentOf("old"), isAdopted ? NOW - 1 : NOW + 1);
    if (isAdopted) assert.equal(runOfAgent(agent, runs), old);
    const id = publish(runs, documentOf("own", "v1"));
    assert.deepEqual([runOfAgent(agent, runs), agent.duplicatesIn(runs, NOW)], [id, [old]]);
  }
});
