import assert from "node:assert/strict";
import { it } from "node:test";
import { zoneWarnings } from "../../node/agent/zone-checks.ts";
import { parseZones } from "../../node/loader/options/zones.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { CIRCLE, ownedBelow } from "../../node/plan/schedule/stripe.ts";
import { stripesOfZones } from "../../node/plan/schedule/zone-stripes.ts";
import { zonesNeededBy } from "../../node/plan/zones.ts";
import "../../node/tools/table.ts";
import { Random } from "../../sim/base/random.ts";

const executorOf = (load) => (load.startsWith("rate") ? "constant-arrival-rate" : "constant-vus");
const parse = (more, load = "rate: 10", step = "{ get: / }") =>
  parsePlan(
    `name: a\ntarget: http://127.0.0.1:1\nscenarios: { s: { executor: ${executorOf(load)}, ${load}, duration: 1s, flow: [${step}] } }\n${more}`,
  );
const WEIGHTS = "zones: { eu: 70, us: 20, asia: 10 }";

it("refuses a weight that is not a positive number, by the zone's name", () => {
  for (const weight of ["0", "-1", "many", "true", "null", "[1]", "1e9"]) {
    const [fault] = parse(`zones: { eu: 1, us: ${weight} }`).faults;
    assert.equal(fault.path, "zones.us", weight);
    assert.throws(() => parseZones(`eu=1,us=${weight}`), /the weight of us must be a number/);
  }
  for (const zones of ["[1, 2]", "[]", "{}", "eu", "{ constructor: x }", "{ __proto__: x }"])
    assert.equal(parse(`zones: ${zones}`).ok, false, zones);
  for (const text of ["", "eu", "=1", "eu=1,", "eu=1,eu=2"]) assert.throws(() => parseZones(text), { code: "USAGE" });
});

it("reads back any list of zones, and refuses other text with a usage error", () => {
  const random = new Random(1);
  const text = (letters) => Array.from({ length: 1 + random.below(8) }, () => random.pick([...letters])).join("");
  for (let i = 0; i < 500; i++) {
    const entries = Array.from({ length: 1 + random.below(4) }, () => [text("ab:-<ü="), (1 + random.below(999)) / 10]);
    const zones = Object.fromEntries(entries);
    const items = Object.entries(zones).map(([zone, weight]) => `${zone}=${weight}${random.pick(["", "%", " "])}`);
    assert.deepEqual(parseZones(items.join(random.pick([",", ", "]))), zones);
    try {
      assert.ok(Object.values(parseZones(text("a=,01.-"))).every((weight) => weight > 0));
    } catch (error) {
      assert.equal(error.code, "USAGE");
    }
  }
});

it("divides VUs exactly where the weights allow it, and always covers the circle", () => {
  for (let vus = 1; vus <= 200; vus++) {
    const stripes = [...stripesOfZones(parse(WEIGHTS, `vus: ${vus}`).plan).values()];
    assert.equal(
      stripes.reduce((end, { low, width }) => (low === end && width > 0 ? low + width : NaN), 0),
      CIRCLE,
    );
    if (vus % 10 === 0)
      assert.deepEqual(
        stripes.map((one) => ownedBelow(one, vus)),
        [1, 7, 2].map((n) => (n * vus) / 10),
      );
  }
});

it("warns of a zone that gets no VU", () => {
  const members = ["eu", "us", "asia"].map((zone) => ({ name: zone, zone, protocolLevel: 3 }));
  assert.match(zoneWarnings(parse(WEIGHTS, "vus: 2").plan, members)[0].message, /zone us gets none of the 2 VUs/);
  assert.deepEqual(zoneWarnings(parse(WEIGHTS, "vus: 10").plan, members), []);
});

it("selects the agents' zone in a threshold, unless the plan has a tag of that name", () => {
  const threshold = (zone) => `thresholds: { "http_reqs{zone:${zone}}": ["count>0"] }`;
  const { plan } = parse(threshold("us"));
  assert.deepEqual(zonesNeededBy(plan), ["us"]);
  const tagged = parse(threshold("us"), "rate: 1", "{ get: /, tags: { zone: us } }").plan;
  assert.deepEqual(zonesNeededBy(tagged), []);
  assert.match(parse(`${WEIGHTS}\n${threshold("aisa")}`).faults[0].message, /no weight.*did you mean asia/);
});
