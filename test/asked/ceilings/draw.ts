// Draws a test that meets the ceilings of its swarm in one way, and writes it for its tool.
//
// Each iteration begins with a request for /first. The target answers /held late, so that it sees how many VUs are busy.

import { element, group, http, jmx, timer } from "../../support/jmx.ts";
import { Random } from "../../support/random.ts";

export const LIMITS = { rate: 20, vus: 10, seconds: 3 };
/** A VU that outlasts its test makes this pause after each of `LOOPS` requests. */
export const PAUSE_MS = 200;
const LOOPS = 45;
/** A setup sends more requests than the rate allows in a second. */
export const SETUP_REQUESTS = 25;

/** JMeter and Locust are drawn seldom, because their processes are slow to start. */
const KINDS = Object.entries({ plan: 8, k6: 5, artillery: 4, locust: 2, jmeter: 1 }).flatMap(([kind, times]) =>
  new Array(times).fill(kind),
);

/**
 * - "fast": VUs without pauses, for a time or for a number of iterations. "scaled" doubles those VUs during the run.
 * - "outlasting": iterations that go on long after the test's planned end.
 * - "crowded": more busy VUs than the file shows.
 * - "modest": a test within all ceilings, whose iterations have more requests than the rate allows.
 */
export function draw(seed) {
  const random = new Random(seed);
  const pick = (...all) => random.pick(all);
  const kind = pick(...KINDS);
  const ofVus = { plan: ["fast", "fast", "scaled"], k6: ["fast", "fast", "scaled"], artillery: [] }[kind] ?? ["fast"];
  const shape = pick(...ofVus, "outlasting", "crowded", "modest");
  const isCounted = shape === "modest" || (shape === "fast" && kind !== "locust" && pick(true, false));
  const vus = pick(1, 2, 3);
  return {
    seed,
    kind,
    shape,
    agents: pick(1, 2),
    vus,
    seconds: shape === "scaled" ? 5 : pick(1, 2),
    loops: isCounted ? (shape === "modest" ? 2 : 48 / vus) : null,
    more: shape === "modest" ? 12 : pick(0, 1, 2),
    isBatch: pick(true, false),
    hasSetup: shape === "modest" && (kind === "plan" || kind === "k6"),
    // An arrival rate beside the VUs leaves them less of the ceiling.
    besideRate: shape === "fast" && !isCounted && (kind === "plan" || kind === "k6") ? pick(0, 10) : 0,
  };
}

export const described = ({ seed, kind, shape, agents }) => `seed ${seed}: ${shape} ${kind} on ${agents} agents`;

const times = (count, item) => new Array(count).fill(item);

/** Returns the scenarios in the form that plans and k6 share. */
function scenariosOf({ shape, vus, seconds, loops, besideRate }, ofArrivals) {
  const arrivals = (rate) => ({ executor: "constant-arrival-rate", rate, duration: `${seconds}s`, ...ofArrivals });
  if (shape === "crowded") return { one: arrivals(15) };
  if (loops !== null) return { one: { executor: "per-vu-iterations", vus, iterations: loops } };
  const one = { executor: "constant-vus", vus, duration: `${seconds}s`, gracefulStop: "1h" };
  return { one, ...(besideRate > 0 && { beside: arrivals(besideRate) }) };
}

/** Each returns the file's ending, its text, and flags. `base` is the URL below which the run's requests lie. */
export const TOOLS = {
  plan(run, base) {
    const get = (path) => ({ get: `${new URL(base).pathname}/${path}` });
    const more = times(run.more, get("more"));
    const flow = {
      outlasting: times(LOOPS, [get("more"), { think: `${PAUSE_MS}ms` }]).flat(),
      crowded: [get("held")],
    }[run.shape] ?? [get("first"), ...(run.isBatch && more.length > 1 ? [{ parallel: more }] : more)];
    const scenarios = Object.entries(scenariosOf(run, {})).map(([name, one]) => [name, { ...one, flow }]);
    const setup = run.hasSetup ? times(SETUP_REQUESTS, get("setup")) : undefined;
    const plan = {
      name: `s${run.seed}`,
      target: new URL(base).origin,
      setup,
      scenarios: Object.fromEntries(scenarios),
    };
    return ["json", JSON.stringify(plan)];
  },

  k6(run, base) {
    const get = (path) => `http.get("${base}/${path}");`;
    const more = run.isBatch && run.more > 0 ? `http.batch(Array(${run.more}).fill("${base}/more"));` : null;
    const body = {
      outlasting: `for (let i = 0; i < ${LOOPS}; i++) { ${get("more")} sleep(${PAUSE_MS / 1000}); }`,
      crowded: get("held"),
    }[run.shape];
    const script = `import http from "k6/http";
      import { sleep } from "k6";
      export const options = ${JSON.stringify({ scenarios: scenariosOf(run, { preAllocatedVUs: 30 }) })};
      ${run.hasSetup ? `export function setup() { ${get("setup").repeat(SETUP_REQUESTS)} }` : ""}
      export default function () { ${body ?? get("first") + (more ?? get("more").repeat(run.more))} }`;
    return ["js", script];
  },

  artillery({ shape, vus, seconds, loops, more }, base) {
    const get = (path) => ({ get: { url: `/${path}` } });
    const flow = {
      outlasting: [{ loop: [get("more"), { think: PAUSE_MS / 1000 }], count: LOOPS }],
      crowded: [get("held")],
      modest: [{ loop: [get("first"), ...times(more, get("more"))], count: loops }],
    }[shape];
    const phase = { duration: seconds, ...(shape === "crowded" ? { arrivalRate: 15 } : { arrivalCount: vus }) };
    return ["yml", JSON.stringify({ config: { target: base, phases: [phase] }, scenarios: [{ flow }] })];
  },

  locust({ shape, vus, seconds, loops, more }, base) {
    const visit = `self.client.get("/first"); [self.client.get("/more") for _ in range(${more})]`;
    const body = {
      fast: visit,
      outlasting: `[(self.client.get("/more"), time.sleep(${PAUSE_MS / 1000})) for _ in range(${LOOPS})]`,
      crowded: 'self.client.get("/held")',
      // The users wait for the end of the test once they have made their visits.
      modest: `self.visits += 1\n        if self.visits > ${loops}: return time.sleep(60)\n        ${visit}`,
    }[shape];
    // This shape reads the statistics, so that it cannot be recorded before the run.
    const live = `class Shape(LoadTestShape):
    def tick(self):
        return (20 if self.runner.stats.total.num_requests >= 0 and self.get_run_time() > 0.5 else 2, 100) if self.get_run_time() < 4 else None
`;
    const text = `import time
from locust import HttpUser, LoadTestShape, task
class Visitor(HttpUser):
    host = "${base}"
    visits = 0
    @task
    def visit(self):
        ${body}
${shape === "crowded" ? live : ""}`;
    const load = ["-u", `${vus}`, "-r", "100", "-t", `${shape === "modest" ? 5 : seconds}s`];
    const stop = shape === "outlasting" ? ["--stop-timeout", "60"] : [];
    return ["py", text, ["--headless", ...(shape === "crowded" ? [] : load), ...stop]];
  },

  jmeter({ shape, vus, seconds, loops, more }, base) {
    const get = (path) => http(base, `${new URL(base).pathname}/${path}`);
    const inner = { "LoopController.continue_forever": true, "LoopController.loops": LOOPS };
    const open = { "OpenModelThreadGroup.schedule": `rate(15/sec) even_arrivals(${seconds} sec) pause(3 sec)` };
    const groups = {
      outlasting: [
        group({ threads: vus, loops: 1 }, element("LoopController", "l", inner, get("more") + timer(PAUSE_MS))),
      ],
      crowded: [element("OpenModelThreadGroup", "open", open, get("held"))],
    }[shape] ?? [
      group({ threads: vus, ...(loops ? { loops } : { seconds }) }, get("first"), ...times(more, get("more"))),
    ];
    return ["jmx", jmx(...groups)];
  },
};
