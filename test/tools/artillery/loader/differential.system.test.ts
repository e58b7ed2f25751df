// Tests that the plan of a random Artillery file sends what the same file sends as a script, which is the reference.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { loadSource } from "../../../../node/cli/source/load-source.ts";
import { allocateArena } from "../../../../node/engine/recording/arena.ts";
import { shapeOf } from "../../../../node/engine/recording/shape.ts";
import { standaloneContext } from "../../../../node/engine/threads/standalone-context.ts";
import { runtimeOf } from "../../../../node/engine/threads/tools.ts";
import { filesOf } from "../../../../node/loader/files/plan-files.ts";
import { TargetGuard } from "../../../../node/net/guard.ts";
import { monotonicMs } from "../../../../node/timing/clock.ts";
import { FakeIo } from "../../../cli/fake-io.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { startTarget } from "./golden/target.ts";

const SCENARIOS = 60;
let state;
const below = (n) => Math.floor(((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32) * n);
const pick = (list) => list[below(list.length)];

const OF_ITEM = ["id", "name", "ok", "tags", "owner", "next"];
const OF_ODD = ["zero", "no", "word", "list", "box"];
const PLAIN = [...OF_ITEM, ...OF_ODD, "count", "text", "cell", "amount"];
const PRESENT = [...PLAIN, "owner.mail", "tags[1]", "tags.length", "owner['user-id']", "box.none", "$env.COLOUR"];
const ABSENT = ["owner.typo", "tags[5]", "box.none.deeper", "soft", "nobody"];

const variable = (names) => `{{ ${pick(names)} }}`;
const mixed = () => `a ${variable([...PRESENT, ...ABSENT])}/${variable(PRESENT)}`;
/** The manual lists how a plan differs for a header or a JSON member that is only a variable without a value. */
const value = () => pick([mixed, mixed, () => variable(PRESENT), () => pick([7, true, "x&y=z"])])();
const field = () => pick([value, () => variable(ABSENT)])();
/** It also lists that a plan sends a map in `qs` or `form` as JSON, where Artillery loses the map's content. */
function parameter() {
  const drawn = field();
  return drawn === "{{ owner }}" || drawn === "{{ box }}" ? `a ${drawn}` : drawn;
}

const operand = () => pick([...PLAIN, "soft"]);
const comparison = () =>
  pick([
    operand,
    () => `not ${operand()}`,
    () => `${pick(["id", "zero", "count", "amount", "soft"])} ${pick(["==", "!=", "<", ">="])} ${pick([0, 3, 7])}`,
    () => `${pick(["text", "cell", "word", "soft"])} ${pick(["==", "!="])} "${pick(["ada", "false", "two words"])}"`,
    () => `${pick(["ok", "no"])} == ${pick([0, 1])}`,
    () => `id % 2 + count in (4, 5)`,
  ])();
const condition = () => pick([comparison, () => `${comparison()} ${pick(["and", "or"])} ${comparison()}`])();

const STEPS = [
  () => ({ get: { url: `/p/${mixed()}?q=${mixed()}` } }),
  () => ({ get: { url: "/qs", qs: { a: parameter(), b: [1, mixed()] } } }),
  () => ({ get: { url: "/header", headers: { "X-A": mixed(), "x-b": variable(["id", "name", "text"]) } } }),
  () => ({ post: { url: "/json", json: { a: value(), b: [field(), { c: value() }] } } }),
  () => ({ put: { url: "/form", form: { a: parameter(), b: mixed() } } }),
  () => ({ post: { url: "/body", body: mixed(), headers: { "content-type": pick(["application/json", "a/b"]) } } }),
  () => ({ get: { url: "/auth", auth: { user: mixed(), pass: "{{ text }}" } } }),
  () => ({ get: { url: "/if", ifTrue: condition() } }),
  () => ({ get: { url: "/if", ifTrue: condition() } }),
  () => ({ get: { url: pick(["/login", "/moved", "{{ next }}"]), followRedirect: pick([true, false]) } }),
  () => ({ get: { url: "/odd", capture: { json: pick(["$.empty", "$.zero", "$.gone"]), as: "soft" } } }),
  () => ({ get: { url: "/item", match: { json: "$.id", value: pick([7, "7", "{{ id }}"]) } } }),
  () => ({ loop: [{ get: { url: "/round/{{ $loopCount }}" } }], count: pick([2, "1-3", "{{ count }}"]) }),
  () => ({ loop: [{ get: { url: "/each/{{ $loopElement }}" } }], over: pick(["tags", "list", [1, "b"]]) }),
];

function flowOf(index) {
  const captures = (names) => names.map((as) => ({ json: `$.${as}`, as }));
  return [
    { get: { url: `/${index}/item`, capture: captures(OF_ITEM) } },
    { get: { url: "/odd", capture: [...captures(OF_ODD), { json: "$.gone", as: "soft", strict: false }] } },
    ...Array.from({ length: 3 }, () => pick(STEPS)()),
    { get: { url: "/end" } },
  ];
}

/** Returns the requests of each scenario. The users run in this thread, where a busy machine cannot drop any. */
async function requestsOf(folder, name, more, flows) {
  const target = await startTarget();
  using _server = { [Symbol.dispose]: target.close };
  const config = {
    target: `http://${target.host}`,
    timeout: 60,
    variables: { count: 3, text: "two words" },
    payload: { path: "rows.csv", fields: ["cell", "amount"] },
    defaults: { headers: { "x-early": "of {{ id }}" } },
    ...more,
  };
  writeFileSync(join(folder, name), JSON.stringify({ config, scenarios: flows.map((flow) => ({ flow })) }));
  const loaded = await loadSource(join(folder, name), {}, new FakeIo({ COLOUR: "dark red" }));
  const { plan } = loaded;
  assert.equal(plan.script !== undefined, "processor" in more);
  const resources = { files: filesOf(loaded), secrets: {}, setupData: null, log() {}, abort() {} };
  const [guard, memory] = [new TargetGuard({ loopbackOnly: true }), allocateArena(shapeOf(plan))];
  const context = standaloneContext(plan, { run: "run", guard, memory, resources });
  using _client = { [Symbol.dispose]: () => context.protocols.close() };
  const runner = runtimeOf(plan).runnersOf(plan, true)(context);
  for (let k = 0; k < SCENARIOS; k++)
    await new Promise((end) => runner.iterationOf(k, 0, 0, end).begin(null, monotonicMs()));
  const users = new Map(target.connections().map((lines) => [Number(/\d+/.exec(lines[0])), lines]));
  assert.equal(users.size, SCENARIOS);
  return users;
}

for (const seed of seedsOf("1", "1-5"))
  it(`the file of seed ${seed} sends the same requests with and without a processor`, async () => {
    state = seed;
    using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-differential-"));
    writeFileSync(join(folder.path, "rows.csv"), "ada,007\n");
    writeFileSync(join(folder.path, "empty.cjs"), "");
    const flows = Array.from({ length: SCENARIOS }, (_, i) => flowOf(i));
    const [plan, script] = await Promise.all([
      requestsOf(folder.path, "plan.json", {}, flows),
      requestsOf(folder.path, "script.json", { processor: "empty.cjs" }, flows),
    ]);
    const differences = flows.flatMap((flow, i) => {
      const [own, wanted] = [plan.get(i), script.get(i)];
      const at = [...own, ...wanted].findIndex((_, n) => own[n] !== wanted[n]);
      return at < 0 ? [] : `${JSON.stringify(flow.slice(2, -1))}\n  plan:   ${own[at]}\n  script: ${wanted[at]}`;
    });
    assert.ok(differences.length === 0, differences.join("\n"));
  });
