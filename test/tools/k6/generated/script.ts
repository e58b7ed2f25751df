// Generates a k6 script from a seed. Each request tells the target what its VU saw, so that properties.ts can judge it.

import { Random } from "../../../support/random.ts";

/** The scenarios of a wave start together. Each runs this long at most, and its graceful stop ends with the wave. */
const DURATION_MS = 900;
const WAVE_MS = 1200;

const FIRST_ITERATION_TESTS = [
  "__ITER === 0",
  "__ITER == 0",
  "!__ITER",
  "__ITER < 1",
  "exec.vu.iterationInInstance === 0",
  "login === null",
];

function stagesOf(random: Random, max: number) {
  const target = () => random.integer(1, max);
  const step = (to: number) => [
    { target: to, duration: "0s" },
    { target: to, duration: `${DURATION_MS / 3}ms` },
  ];
  const ramp = (to: number) => [{ target: to, duration: `${DURATION_MS / 3}ms` }];
  return [target(), random.pick([0, 0, 1]), target()].flatMap((to) => random.pick([step, step, ramp])(to));
}

function executorOf(random: Random, maxDuration: string) {
  const vus = random.integer(1, 5);
  const duration = `${DURATION_MS}ms`;
  const preAllocatedVUs = random.integer(8, 10);
  const pool = { preAllocatedVUs, maxVUs: preAllocatedVUs + random.pick([0, 0, 5]) };
  const ramping = {
    executor: "ramping-vus",
    startVUs: random.integer(0, 3),
    stages: stagesOf(random, 5),
    gracefulRampDown: random.pick(["0s", "200ms"]),
  };
  // k6 allows a duration below one second only as the sum of stages.
  return random.pick([
    { executor: "constant-vus", vus, duration: "1s" },
    ramping,
    ramping,
    { executor: "per-vu-iterations", vus, iterations: random.integer(1, 4), maxDuration },
    { executor: "shared-iterations", vus, iterations: vus + random.integer(0, 8), maxDuration },
    { executor: "constant-arrival-rate", rate: random.integer(5, 20), timeUnit: duration, duration: "1s", ...pool },
    { executor: "ramping-arrival-rate", startRate: random.integer(5, 20), stages: stagesOf(random, 20), ...pool },
  ]);
}

/** A scenario that is `isPatient` has time for all of its iterations, however busy the machine is. */
function scenariosOf(random: Random) {
  const waves = random.integer(1, 3);
  const scenarios = [];
  for (let wave = 0; wave < waves; wave++) {
    for (let count = random.pick([1, 1, 2]); count > 0; count--) {
      const isPatient = wave === waves - 1 || random.next() < 0.15;
      const name = `s${scenarios.length}`;
      const options = {
        ...executorOf(random, isPatient ? "1m" : "1s"),
        startTime: `${wave * WAVE_MS}ms`,
        gracefulStop: isPatient ? "30s" : `${WAVE_MS - 1000}ms`,
        ...(random.next() < 0.5 && { exec: "other" }),
        ...(random.next() < 0.5 && { env: { [random.pick(["A", "B"])]: name } }),
        ...(random.next() < 0.5 && { tags: { [random.pick(["a", "b"])]: name } }),
      };
      // The order in which a script lists its scenarios need not be the one in which they start.
      scenarios.splice(random.integer(0, scenarios.length), 0, { name, wave, isPatient, options });
    }
  }
  return scenarios;
}

export function generate(seed: number) {
  const random = new Random(seed);
  const scenarios = scenariosOf(random);
  const options = {
    scenarios: Object.fromEntries(scenarios.map(({ name, options }) => [name, options])),
    noCookiesReset: random.next() < 0.5,
    ...(random.next() < 0.3 && { tags: { a: "all" } }),
  };
  const isAsync = random.next() < 0.3;
  const pause = random.pick([0.08, 0.15, 0.4]);
  const source = `import { sleep } from "k6";
import { SharedArray } from "k6/data";
import exec from "k6/execution";
import http from "k6/http";

export const options = ${JSON.stringify(options, null, 2)};

const unique = () => Math.random().toString(36).slice(2);
const rows = new SharedArray("rows", () => Array.from({ length: ${random.integer(1, 7)} }, unique));
const instance = unique();
const vuAtInit = __VU;
const part = [0, 1].map((n) => open("./part-" + n))[Math.min(__VU, 1)];
const runsIn = {};
let runs = 0;
let login = null;

const report = (kind, values) => ["POST", __ENV.TARGET + "/" + kind, JSON.stringify(values)];

export function setup() {
  const data = { token: unique(), uses: 0 };
  http.request(...report("setup", { vu: __VU, data, rows: rows.map((row) => row), vus: exec.instance.vusInitialized }));
  return data;
}

${isAsync ? "async " : ""}function iterate(entry, data) {
  const { name, executor, iterationInTest, progress } = exec.scenario;
  const isLogin = ${random.pick(FIRST_ITERATION_TESTS)};
  if (isLogin) {
    login = instance;
    http.cookieJar().set(__ENV.TARGET, "session", instance);
  }
  const { markedIn, scenario, a, b } = exec.vu.tags;
  exec.vu.tags.markedIn = name;
  runsIn[name] = runsIn[name] || 0;
  const request = report("iteration", {
    name, instance, login, isLogin, markedIn, progress, iterationInTest,
    vu: __VU, ids: [vuAtInit, exec.vu.idInTest, exec.vu.idInInstance], vus: exec.instance.vusInitialized,
    iter: __ITER, iterationInInstance: exec.vu.iterationInInstance, iterationInScenario: exec.vu.iterationInScenario,
    runs: runs++, runsInScenario: runsIn[name]++,
    token: data.token, uses: data.uses++, row: rows[iterationInTest % rows.length],
    constants: { entry, executor, part, env: [__ENV.A, __ENV.B, __ENV[["la", "te"].join("").toUpperCase()]], tags: [scenario, a, b] },
  });
  ${isAsync ? "await http.asyncRequest" : "http.request"}(...request);
  sleep(${pause});
  ${random.next() < 0.2 ? 'if (runs % 3 === 0) throw new Error("every third iteration throws");' : ""}
}

export default (data) => iterate("default", data);
export const other = (data) => iterate("other", data);

export function teardown(data) {
  http.request(...report("teardown", { vu: __VU, data, rows: rows.map((row) => row) }));
}
`;
  return { scenarios, options, source };
}
