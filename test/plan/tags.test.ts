// Tests the tags of steps and scenarios, and which selectors of thresholds a plan accepts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TagValues } from "../../node/plan/normalise/tag-values.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { requestsOf, reservedValues, scenarioTags } from "../../node/plan/requests.ts";
import { readTagList, tagListText } from "../../node/plan/syntax/tag-list.ts";
import { readExpression, readSelector } from "../../node/plan/syntax/thresholds.ts";
import { descriptorIn } from "../support/protos.ts";
import { forSeeds } from "../support/random.ts";
import { HEAD, errorsOf, flow, meaningOf, plan } from "./plan-text.ts";

const RUN = { executor: "constant-vus", vus: 1, duration: "1s" };
const PROTO = `syntax = "proto3"; service S { rpc M (E) returns (E); } message E {}`;
const SHOP = {
  target: ["http://127.0.0.1:1", "tcp://127.0.0.1:2", "mqtt://127.0.0.1:3"],
  protos: descriptorIn({ "s.proto": PROTO }, "S/M"),
  data: { users: { fields: ["tier"], rows: [["gold"], ["free"]] } },
  scenarios: {
    web: {
      ...RUN,
      tags: { team: "shop", tier: "{{ tier }}", zone: "eu" },
      flow: [
        { get: "/", name: "home", expect: { status: 200 }, capture: { id: { json: "$.id" } } },
        { think: "1s" },
        { post: "/", name: "pay", tags: { group: "cart", zone: 1, item: "id-{{ id }}" }, expect: { status: 201 } },
        { get: "/a,status:200", expect: { status: 200, body: "a, b: c" } },
        { get: "/", name: '"quoted"', tags: { list: "a,b:c" } },
      ],
    },
    rest: {
      ...RUN,
      flow: [
        { grpc: "S/M", tags: { kind: "call" } },
        { send: "x", tags: { kind: "line" } },
        { publish: "t", tags: { kind: true } },
      ],
    },
  },
};
const shop = (selector: string) =>
  plan({}, { ...SHOP, thresholds: { [selector]: [/duration|blocked/.test(selector) ? "max<1" : "rate>0"] } });

function parsed(text: string, options = {}) {
  const result = parsePlan(text, options);
  assert.ok(result.ok, JSON.stringify(result));
  return result;
}

describe("tags", () => {
  it("reach the steps of every protocol, where a step's tag wins over its scenario's", () => {
    const { plan } = parsed(shop("http_reqs{item:id-7}"));
    const inherited = { team: "shop", tier: "{{ tier }}", zone: "eu" };
    assert.deepEqual(
      requestsOf(plan).map(({ index, path, step }) => [index, path.at(-1), step.tags]),
      [
        [0, 0, inherited],
        [1, 2, { ...inherited, group: "cart", zone: "1", item: "id-{{ id }}" }],
        [2, 3, inherited],
        [3, 4, { ...inherited, list: "a,b:c" }],
        [4, 0, { kind: "call" }],
        [5, 1, { kind: "line" }],
        [6, 2, { kind: "true" }],
      ],
    );
    assert.deepEqual(scenarioTags(plan.scenarios[0]), { scenario: "web", team: "shop", zone: "eu" });
    const reserved = reservedValues(plan);
    assert.deepEqual(
      ["item", "zone", "tier"].map((tag) => [...(reserved.get(tag) ?? [])]),
      [["id-7"], ["eu", "1"], []],
    );
  });

  it("keep the spelling of a number", () => {
    const scenario = "executor: constant-vus, vus: 1, duration: 1s, tags: { v: 1.10 }";
    const { plan } = parsed(`${HEAD}scenarios: { a: { ${scenario}, flow: [{ get: /, tags: { zip: 01234 } }] } }`);
    assert.deepEqual(plan.scenarios[0].flow[0].tags, { v: "1.10", zip: "01234" });
  });

  it("of a scenario may use a capture if the steps before it have their own value", () => {
    const first = { get: "/", capture: { id: { json: "$.id" } } };
    const planWith = (step: object) => plan({ tags: { user: "{{ id }}" }, flow: [step, { get: "/" }, { get: "/" }] });
    assert.deepEqual(errorsOf(planWith({ ...first, tags: { user: "none" } })), []);
    assert.match(errorsOf(planWith(first)).join("\n"), /^scenarios\.a\.tags\.user: uses \{\{ id \}\}[^\n]*$/);
  });

  it("get a warning if their value never repeats", () => {
    assert.match(parsed(flow({ get: "/", tags: { id: "{{ uuid }}" } })).warnings[0].message, /never repeats/);
  });

  const many = (count: number, stem: string) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [stem + i, "x"]));
  for (const [tags, reason] of [
    [{ name: "x" }, /built-in tag.*write name on the step/],
    [{ status: "x" }, /built-in tag/],
    [{ "user-tier": "x" }, /Prometheus label; write user_tier/],
    [{ __x: "x" }, /write x$/],
    [{ ["n".repeat(65)]: "x" }, /at most 64 characters/],
    [{ a: "x".repeat(201) }, /at most 200 characters/],
    [{ a: "" }, /must not be empty/],
    [{ a: "x\ny" }, /on one line/],
    [{ a: "__other__" }, /must not be __other__/],
    [{ a: ["x"] }, /but is a list/],
    [{ a: "{{ id" }, /without "}}"/],
    [{ a: "{{ id }}" }, /tags\.a: uses \{\{ id \}\}, which no earlier step captures/],
    [{}, /at least 1 entry/],
    [many(16, "t"), /at most 16 entries together with the scenario's tags, but has 17/],
  ]) {
    it(`are refused with ${reason}`, () => {
      const step = { get: "/", tags, capture: { id: { json: "$.id" } } };
      assert.match(errorsOf(plan({ tags: { team: "x" }, flow: [step] })).join("\n"), reason);
    });
  }
});

describe("a selector", () => {
  for (const [selector, tags] of [
    ["http_reqs{ name : pay , status:201,method:POST }", { name: "pay", status: "201", method: "POST" }],
    [`http_reqs{"group":'cart', tier:"gold"}`, { group: "cart", tier: "gold" }],
    ['http_reqs{group:""}', { group: "" }],
    ["http_reqs{item:id-a:b}", { item: "id-a:b" }],
    ['http_reqs{item:"id-1,x:2",zone:1}', { item: "id-1,x:2", zone: "1" }],
    ["http_reqs{list:a,b:c}", { list: "a,b:c" }],
    ["http_reqs{name:GET /a,status:200}", { name: "GET /a,status:200" }],
    ["http_reqs{name:GET /a,status:200,status:503}", { name: "GET /a,status:200", status: "503" }],
    ['http_reqs{name:"quoted"}', { name: '"quoted"' }],
    ["http_req_duration{expected_response:true,status:302}", { expected_response: "true", status: "302" }],
    ["messages{protocol:mqtt,expected_response:false}", { protocol: "mqtt", expected_response: "false" }],
    ["checks{check:home: status is 200}", { check: "home: status is 200" }],
    ["checks{check:status is 201}", { check: "pay: status is 201" }],
    ["checks{check:status is 200,name:home}", { check: "home: status is 200", name: "home" }],
    ['checks{check:body contains "a, b: c"}', { check: 'GET /a,status:200: body contains "a, b: c"' }],
    ["iterations{zone:eu}", { zone: "eu" }],
    ["http_req_blocked{team:shop}", { team: "shop" }],
  ]) {
    it(`${selector} is accepted`, () => assert.deepEqual(parsed(shop(selector)).plan.thresholds[0].tags, tags));
  }

  for (const [selector, reason] of [
    ["http_reqs{tier:gold,stauts:200}", /tag stauts, which no step has \(did you mean status\?\)/],
    ["http_reqs{url:/}", /use name instead/],
    ["http_reqs{__proto__:x}", /which no step has/],
    ['http_reqs{toString:""}', /which no step has/],
    ["http_reqs{team:shpo}", /did you mean shop/],
    ["http_reqs{tier:glod}", /did you mean gold/],
    ["http_reqs{item:7}", /the values are id-\{\{ id \}\}/],
    ["http_reqs{item:id-1,2}", /comma in the value of item/],
    ['http_reqs{item:"id-1}', /with the quote that begins it/],
    ["http_reqs{group:::cart}", /did you mean cart/],
    ["http_reqs{name:home,group:cart}", /which the step home never has/],
    ["http_reqs{method:get}", /did you mean GET/],
    ["http_reqs{protocol:tcp}", /the values are http, grpc, socket, mqtt/],
    ["messages{kind:call}", /among its messages, never has/],
    ["http_reqs{status:2xx}", /one final code/],
    ["http_reqs{expected_response:yes}", /true and false/],
    ["http_reqs{name:pay,status:200,expected_response:true}", /never is for the step pay/],
    ["messages{status:200}", /have no status/],
    ["grpc_req_duration{status:5}", /NOT_FOUND counts as status:404/],
    ["checks{status:200}", /checks is not counted by status/],
    ["http_reqs{check:x}", /not counted by check/],
    ["checks{kind:call}", /has none; add expect/],
    ["checks{check:status is 200}", /names 2 checks.*\{check:home: status is 200\}/],
    ["checks{check:status is 202,name:pay}", /did you mean status is 201/],
    ["http_req_blocked{name:home}", /counted by scenario, not by step/],
    ["iterations{status:200}", /counted by scenario/],
    ["iterations{tier:gold}", /no scenario has these tags with constant values/],
    ["iterations{group:cart}", /no scenario has these tags/],
    ["http_req_blocked{zone:eu}", /the step pay differs from its scenario/],
  ]) {
    it(`${selector} is refused`, () => assert.match(errorsOf(shop(selector)).join("\n"), reason));
  }

  it("gets a warning for k6's spelling of a successful gRPC call", () => {
    assert.match(parsed(shop("grpc_req_duration{status:0}")).warnings[0].message, /OK counts as status:200/);
  });

  it("follows its step and its check to another target", () => {
    const step = { get: "http://127.0.0.1:8080/a,b:c", tags: { t: "{{ vu }}" }, expect: { status: 200 } };
    const tagsOn = (origin: string) => ({
      t: "1,2",
      name: `GET ${origin}/a,b:c`,
      check: `GET ${origin}/a,b:c: status is 200`,
    });
    const selector = `checks{${tagListText(Object.entries(tagsOn("http://127.0.0.1:8080")))}}`;
    const moved = parsed(plan({ flow: [step] }, { thresholds: { [selector]: ["rate>0"] } }), {
      target: "http://127.0.0.1:2",
    });
    assert.deepEqual(moved.plan.thresholds[0].tags, tagsOn("http://127.0.0.1:2"));
    assert.deepEqual(meaningOf(parsePlan(moved.document)), meaningOf(moved));
  });

  it("may name a declared metric, and a gauge is compared by its value", () => {
    const declared = new Map([["queue", "gauge"]]);
    assert.deepEqual(readSelector("queue{a:b}", { declared }).value, { metric: "queue", tags: { a: "b" } });
    assert.match(readSelector("qeuue", { declared }).message, /did you mean queue/);
    assert.equal(readExpression("value>-1", "queue", declared).value.aggregator, "value");
    assert.match(readExpression("count>1", "queue", declared).message, /is a gauge, which supports value/);
  });

  it("is read back as it was written, whatever its values", () => {
    forSeeds(2000, (random) => {
      const alphabet = ["a", " ", ",", ":", "{", "}", ",name:", ",b:", random.pick(['"', "'"])];
      const text = () => Array.from({ length: random.integer(0, 5) }, () => random.pick(alphabet)).join("");
      const tags = { a: text(), b: text(), group: text() };
      const written = tagListText(Object.entries(tags));
      assert.deepEqual(readTagList(written).value?.tags, tags, written);
    });
  });

  it("is compared with a template exactly as with the pattern of its literal text", () => {
    forSeeds(2000, (random) => {
      const text = (parts: string[]) => Array.from({ length: random.integer(0, 5) }, () => random.pick(parts)).join("");
      const [template, value] = [text(["a", "b", "{{ x }}"]), text(["a", "b"])];
      const expected = new RegExp(`^${template.replaceAll("{{ x }}", ".*")}$`).test(value);
      assert.equal(new TagValues({}).canGive(template, value), expected, `${template} and ${value}`);
    });
  });
});
