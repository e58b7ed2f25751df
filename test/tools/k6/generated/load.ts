// Generates a script whose VUs wait for a slow target, and judges from the target's side how the VUs were used.

import { once } from "node:events";
import { createServer } from "node:http";
import { Random } from "../../../support/random.ts";

/** With `isLong`, the load outlasts a join and a leave. Every third seed has too few VUs for its rate. */
export function generateLoad(seed: number, isLong: boolean) {
  const random = new Random(seed);
  const hasTooFewVus = seed % 3 === 0;
  const seconds = isLong ? 12 : hasTooFewVus ? 8 : 4;
  const vus = random.pick([2, 3, 4, 5, 8, 13, 20]);
  const holdMs = random.pick([600, 1000, 1500]);
  // The VUs are busy for this fraction of the time. Above 1, k6 drops arrivals.
  const busy = random.pick(hasTooFewVus ? [1.1, 1.4, 2.5] : [0.3, 0.5, 0.7, 0.7]);
  // An iteration ends halfway between two arrivals. If it ended with one, a millisecond would decide whether that is dropped.
  const dueMeanwhile = hasTooFewVus ? Math.floor(busy * vus) + 0.5 : busy * vus;
  const rate = Math.round((60_000 * dueMeanwhile) / holdMs);
  const maxVUs = vus * (hasTooFewVus ? 1 : random.pick([1, 1, 3]));
  const pool = { timeUnit: "1m", preAllocatedVUs: vus, maxVUs };
  const duration = `${seconds}s`;
  const rounds = Math.floor((1000 * seconds) / holdMs);
  const constant = { executor: "constant-arrival-rate", rate, duration, ...pool };
  const stages = [{ duration, target: rate }];
  const arrivals = [
    constant,
    constant,
    { executor: "ramping-arrival-rate", startRate: Math.ceil(rate / 2), stages, ...pool },
  ];
  const closed = random.pick([
    { executor: "constant-vus", vus, duration },
    { executor: "per-vu-iterations", vus, iterations: rounds },
    { executor: "shared-iterations", vus, iterations: vus * rounds },
  ]);
  const scenario = random.pick(hasTooFewVus ? arrivals : [...arrivals, closed]);
  // The load starts a little after the last command of the test is ready, because their start takes all cores.
  const source = `import http from "k6/http";
export const options = ${JSON.stringify({ scenarios: { s: { ...scenario, startTime: "2s" } } })};
export function setup() { http.get(__ENV.TARGET + "/ready"); }
export default function () { http.get(__ENV.TARGET + "/" + __VU + "/${holdMs}"); }`;
  return { scenario, holdMs, source, hasTooFewVus };
}

export async function startSlowTarget() {
  const runs = [];
  const ready = [];
  let awaited = 0;
  const server = createServer((request, response) => {
    if (request.url.endsWith("/ready")) {
      ready.push(response);
      if (--awaited <= 0) for (const one of ready.splice(0)) one.end();
      return;
    }
    const [run, vu, holdMs] = request.url.split("/").slice(1).map(Number);
    const seen = runs[run];
    seen.iterations++;
    seen.vus.add(vu);
    seen.sockets.add(request.socket);
    if (seen.open.includes(vu)) seen.twice++;
    seen.peak = Math.max(seen.peak, seen.open.push(vu));
    setTimeout(() => {
      seen.open.splice(seen.open.indexOf(vu), 1);
      response.end();
    }, holdMs);
  });
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    /** Holds the setups of the next runs until this many have begun. */
    startTogether(count: number) {
      awaited = count;
    },
    newRun() {
      const seen = { iterations: 0, vus: new Set(), sockets: new Set(), open: [], twice: 0, peak: 0 };
      return { flags: ["-e", `TARGET=http://127.0.0.1:${server.address().port}/${runs.push(seen) - 1}`], seen };
    },
    close: () => server.close().closeAllConnections(),
  };
}

export const figuresOf = ({ iterations, vus, sockets, peak, twice, ledger }) =>
  `${iterations} iterations, ${vus.size} VUs, ${sockets.size} connections, ${peak} at once, ${twice} twice` +
  (ledger ? `, made up ${ledger.madeUp ?? 0}, dropped ${JSON.stringify(ledger.dropped)}` : "");

/** Returns the properties that do not hold. `hasMoved` is true if agents joined and left during the run. */
export function loadViolationsOf({ scenario, hasTooFewVus }, seen, ofK6, hasMoved: boolean): string[] {
  const limit = scenario.maxVUs ?? scenario.vus;
  const missing = ofK6.iterations - seen.iterations;
  // The tools disagree on an arrival at the very end. With constant VUs, each may fit in one more iteration or not.
  const edge = scenario.executor === "constant-vus" ? limit : "timeUnit" in scenario ? 1 : 0;
  const allowed = hasTooFewVus ? Math.max(edge, 0.05 * ofK6.iterations) : edge;
  // Until every VU has had an arrival, the one at the very end adds a VU.
  const slack = ofK6.iterations <= ofK6.vus.size ? 1 : 0;
  // An arrival that starts late overlaps later ones. After a move, those of a thread wait while its VUs still run elsewhere.
  const late = hasMoved ? 2 : 1;
  const properties = {
    "no more iterations run at once than there are VUs": seen.peak <= limit && Math.max(...seen.vus) <= limit,
    "about as many iterations run at once as in k6": Math.abs(seen.peak - ofK6.peak) <= Math.max(late, ofK6.peak / 4),
    // While a VU is moving, an arrival may take one of those that k6 would not have needed.
    "k6's VUs are used": hasMoved
      ? seen.vus.size >= 0.8 * ofK6.vus.size - slack
      : Math.abs(seen.vus.size - ofK6.vus.size) <= slack &&
        (ofK6.vus.size < (scenario.preAllocatedVUs ?? limit) - slack ||
          seen.vus.symmetricDifference(ofK6.vus).size <= 2 * slack),
    "each VU has one connection wherever it runs": seen.sockets.size <= (hasMoved ? 4 : 1) * seen.vus.size,
    "as many iterations are dropped as in k6": Math.abs(missing) <= allowed,
  };
  return Object.keys(properties).filter((property) => !properties[property]);
}
