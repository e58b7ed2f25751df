// Custom metrics of all four types add up over VUs.
// requests: sorted

import { Counter, Gauge, Rate, Trend } from "k6/metrics";
import { attempt, report } from "../lib/report.js";

export const options = {
  scenarios: { main: { executor: "per-vu-iterations", vus: 2, iterations: 3 } },
  summaryTrendStats: ["avg", "min", "max", "count"],
};

const orders = new Counter("orders");
const level = new Gauge("level");
const happy = new Rate("happy");
const size = new Trend("size");
const wait = new Trend("wait", true);
new Trend("unused");

export default function () {
  orders.add(1.5, { kind: __ITER % 2 ? "odd" : "even" });
  orders.add(true);
  level.add(__ITER + 1);
  happy.add(__ITER > 0);
  happy.add(5);
  size.add(__ITER * 10 - 5);
  wait.add("12");
  if (__ITER === 0)
    report({
      name: orders.name,
      invalid: attempt(() => size.add("many")),
      missing: attempt(() => size.add()),
      late: attempt(() => new Counter("late").name),
    });
}
