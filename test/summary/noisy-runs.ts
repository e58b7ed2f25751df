// Makes the summaries of a test with five steps, whose times differ from run to run by seeded noise.

import { readFileSync } from "node:fs";

const RELEASED = JSON.parse(readFileSync(new URL("fixtures/released.json", import.meta.url), "utf8"));
const STEPS = ["home", "search", "item", "cart", "pay"];
const COUNT = 2000;

/** `noise` is the standard deviation of each time, as a fraction. `slower` and `failed` apply to the step `search`, and `level` to all times. */
export function runMaker(noise: number, seed = 1) {
  let state = seed;
  let number = 0;
  const uniform = () => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
  const factor = () => Math.exp(noise * Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform()));
  const trend = (count, ms) => {
    const [med, p95, p99] = [1, 1.5, 2].map((ratio) => ratio * ms * factor());
    const tail = { "p(90)": 0.9 * p95, "p(95)": p95, "p(99)": p99, "p(99.9)": 1.1 * p99, max: 2 * p99 };
    return { count, avg: med, min: med / 2, med, ...tail };
  };
  return ({ slower = 1, level = 1, failed = 0, rate = 100 } = {}) => {
    const steps = STEPS.map((name) => {
      const duration = trend(COUNT, level * (name === "search" ? 100 * slower : 100));
      return [
        name,
        { requests: COUNT, failed: name === "search" ? failed : 0, duration, latency: duration, waiting: duration },
      ];
    });
    const [scenario] = Object.values(RELEASED.scenarios);
    return {
      ...RELEASED,
      run: `r${++number}`,
      startedAt: new Date(Date.UTC(2026, 0, number, 3)).toISOString(),
      generator: { verdict: "ok" },
      requests: { ...RELEASED.requests, total: 5 * COUNT, failed, rate },
      scenarios: { main: { ...scenario, load: `${rate}/s for 100s`, loadId: `${rate}` } },
      metrics: { http_req_duration: trend(5 * COUNT, 100 * level) },
      steps: Object.fromEntries(steps),
    };
  };
}
