// Tests an agent with --operators in a swarm with one that has none. The former never runs an unsigned plan, however it
// arrives, and a signed plan runs once on both.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { publishAtStart } from "../../node/agent/publish-at-start.ts";
import { type ServedAgent, startAgent } from "../../node/api/start.ts";
import { cli } from "../../node/cli/cli.ts";
import { SWARM_METERS } from "../../node/metrics/catalogue/meters.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { configOf } from "../agent/support.ts";
import { FakeIo } from "../cli/fake-io.ts";
import { until } from "../support/until.ts";

/** Returns a plan that waits for agents that never join, so it generates no load. */
function planOf(name: string, minAgents = 9): string {
  const hits = { executor: "constant-arrival-rate", rate: 1, duration: "10s", flow: [{ get: "/" }] };
  return JSON.stringify({ name, target: "http://127.0.0.1:9", start: { minAgents }, scenarios: { hits } });
}

function parsed(text: string) {
  const plan = parsePlan(text);
  assert.ok(plan.ok);
  return plan;
}

const folder = mkdtempSync(join(tmpdir(), "loadswarm-operators-"));
const keyFile = join(folder, "operator.key");
const atStart = parsed(planOf("at-start", 2));
let strict: ServedAgent;
let trusting: ServedAgent;

async function run(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const io = new FakeIo();
  const code = await cli(args, io);
  return { code, out: io.stdout.text.trim(), err: io.stderr.text };
}

async function publish(agent: ServedAgent, name: string, ...more: string[]) {
  const file = join(folder, "plan.json");
  writeFileSync(file, planOf(name));
  return run("publish", file, "--detach", "--to", agent.apiUrl!, ...more);
}

const runsOf = ({ agent }: ServedAgent): string[] => agent.results.runs().map((each) => each.run);

const refusedBy = ({ agent }: ServedAgent) =>
  Number(agent.readings().find(({ meter }) => meter === SWARM_METERS.runsRefused)!.value);

const untilKnown = (agent: ServedAgent, id: string) => until(`${id} arrives`, () => runsOf(agent).includes(id));

before(async () => {
  const made = await run("keygen", "--operator", "--out", keyFile);
  const [operator] = /ed25519:[\w-]{43}/.exec(made.out)!;
  assert.ok(readFileSync(keyFile, "utf8").includes(operator));
  strict = await startAgent(
    configOf({ name: "asking", listen: "127.0.0.1:0", operators: [operator], planAtStart: atStart.document }),
  );
  const [, , host, , port] = strict.agent.addresses[0]!.split("/");
  trusting = await startAgent(configOf({ name: "trusting", listen: "127.0.0.1:0", join: [`${host}:${port}`] }));
  await until("the agents find each other", () => [strict, trusting].every(({ agent }) => agent.members().length >= 2));
});

after(async () => {
  await trusting.leave();
  await strict.leave();
  rmSync(folder, { recursive: true });
});

describe("an agent with operators", () => {
  it("rejects an unsigned plan and says how to sign it", async () => {
    const { code, err } = await publish(strict, "unsigned");
    assert.equal(code, 104);
    assert.match(err, /no operator has signed it/);
    assert.match(err, /--operator-key/);
    assert.equal(
      (await fetch(`${strict.apiUrl}/api/v1/runs`, { method: "POST", body: planOf("unsigned") })).status,
      403,
    );
  });

  it("refuses an unsigned run that another agent accepted, and still receives later signed runs", async () => {
    const unsigned = await publish(trusting, "rogue");
    assert.equal(unsigned.code, 0);
    const signed = await publish(trusting, "signed", "--operator-key", keyFile);
    assert.equal(signed.code, 0);
    await untilKnown(strict, signed.out);
    await until("the strict agent refuses", () => refusedBy(strict) > 0);
    assert.ok(runsOf(trusting).includes(unsigned.out));
    assert.match(strict.agent.results.recordOf(unsigned.out).spec.refusal, /no operator has signed it/);
  });

  it("accepts a signed plan, and returns the same run for it while that run is active", async () => {
    const first = await publish(strict, "twice", "--operator-key", keyFile);
    const second = await publish(strict, "twice", "--operator-key", keyFile);
    assert.deepEqual([first.code, second.out], [0, first.out]);
    await untilKnown(trusting, first.out);
  });

  it("accepts a signed plan with an idempotency key, and rejects another plan with that key", async () => {
    const first = await publish(strict, "keyed", "--operator-key", keyFile, "--key", "k");
    assert.equal(first.code, 0);
    const other = await publish(strict, "other", "--operator-key", keyFile, "--key", "k");
    assert.match(other.err, /key was used for another plan/);
  });

  it("rejects a rate above the signed one, whether requested directly or through another agent", async () => {
    const signed = (await publish(strict, "scaled", "--operator-key", keyFile)).out;
    await untilKnown(trusting, signed);
    const scale = (agent: ServedAgent, factor: string) =>
      run("scale", signed, "--factor", factor, "--to", agent.apiUrl!);
    const raised = await scale(strict, "2");
    assert.equal(raised.code, 104);
    assert.match(raised.err, /higher than what was signed\n {2}publish a plan with the highest rate/);
    assert.equal((await scale(strict, "0.5")).code, 0);
    const before = refusedBy(strict);
    assert.equal((await scale(trusting, "2")).code, 0);
    await until("the strict agent refuses", () => refusedBy(strict) !== before);
    assert.ok(refusedBy(strict) > before);
  });

  it("rejects a plan signed by an unknown operator, and an invalid key file", async () => {
    const unknownKey = join(folder, "stranger.key");
    await run("keygen", "--operator", "--out", unknownKey);
    assert.match(
      (await publish(strict, "strange", "--operator-key", unknownKey)).err,
      /not one of the configured operators/,
    );
    assert.match(
      (await publish(strict, "none", "--operator-key", join(folder, "plan.json"))).err,
      /not an operator key/,
    );
    assert.match((await publish(strict, "none", "--operator-key", join(folder, "absent"))).err, /cannot be read/);
  });

  it("stops a run without requiring a key", async () => {
    const { out } = await publish(strict, "to-stop", "--operator-key", keyFile);
    assert.equal((await run("stop", out, "--to", strict.apiUrl!)).code, 0);
  });

  it("publishes the plan from its own configuration without a signature", async () => {
    const { signal } = new AbortController();
    const published = await publishAtStart(
      { ...view(strict), results: strict.agent.results, commands: strict.agent.commands },
      atStart,
      signal,
    );
    assert.ok(runsOf(strict).includes(published!));
  });
});

/** Returns a view of the agent in which it is always the first member. */
function view({ agent }: ServedAgent) {
  const { member, log } = agent;
  return {
    member,
    log,
    members: () => agent.members().sort((a, b) => Number(b.id === member) - Number(a.id === member)),
  };
}
