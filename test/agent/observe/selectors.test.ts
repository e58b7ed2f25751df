// Tests that the selectors of a PromQL query are told from its functions, labels, keywords and texts.

import assert from "node:assert/strict";
import { it } from "node:test";
import { selectorsOf } from "../../../node/agent/observe/selectors.ts";
import { forSeeds } from "../../support/random.ts";

const SELECTORS = ["up", "job:rate5m", "order_total", "info", "by_zone", 'a {b="}",c=~`"`}', '{"my.name"}', "e5{}"];
const FORMS = [
  (a) => `sum by (pod, le) (${a})`,
  (a) => `max(${a}) WITHOUT(pod)`,
  (a) => `histogram_quantile(0.95, ${a})`,
  (a) => `max_over_time((${a})[10m:30s] offset 1h30m) > bool 1e3`,
  (a) => `label_replace(${a}, "to", 'x{y}', "from", "(.*)") # not_this\n`,
  (a, b) => `${a} / on (pod) group_left (node) ${b}`,
  (a, b) => `${a} * ignoring(code) group_right -${b}`,
  (a, b) => `(${a}) or (${b}) unless vector(-Inf) and time() * NaN`,
];

it("every selector of a query is found, and nothing else", () => {
  forSeeds(300, (random) => {
    const used = new Set();
    const draw = (depth) => {
      if (depth > 0) {
        const form = random.pick(FORMS);
        return form(...Array.from({ length: form.length }, () => draw(random.integer(0, depth - 1))));
      }
      const selector = random.pick(SELECTORS);
      used.add(selector);
      return random.pick([selector, `rate(${selector}[1m] @ end())`]);
    };
    const query = draw(3);
    assert.deepEqual(new Set(selectorsOf(query)), used, query);
  });
});
