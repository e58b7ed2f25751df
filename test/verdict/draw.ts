// Draws a healthy test from a seed, and one harm or none.
//
// Every test makes visits: it gets /items, checks the content, and gets /orders/ID with the id that it has found there.

import { Random } from "../../sim/base/random.ts";

const KINDS = ["plan", "k6", "artillery", "locust", "jmeter"];

/**
 * `kinds` and `half` limit a harm to the tests that can suffer it. If it `costsLoad`, the target's log decides whether the run
 * was harmed, because a swarm may make up for it. Any other harm counts even if the target has served every visit.
 */
const HARMS = {
  "only 503": { where: "target", costsLoad: true },
  "some 503": { where: "target", costsLoad: true },
  refused: { where: "target", costsLoad: true },
  hanging: { where: "target", costsLoad: true },
  "wrong content": { where: "target", costsLoad: true },
  "renamed member": { where: "target", costsLoad: true },
  "slow against maxVUs": { where: "target", costsLoad: true, kinds: ["plan", "k6"], isOpen: true },
  "step that is never reached": { where: "files", kinds: ["plan", "k6"] },
  "code that throws": { where: "files", costsLoad: true, kinds: ["k6", "artillery", "locust"] },
  "shared package": { where: "files", costsLoad: true, kinds: ["k6"] },
  "file left behind": { where: "files", kinds: ["artillery", "locust"], isOnSwarm: true },
  "wrong key": { where: "variables", costsLoad: true },
  "variable left behind": { where: "variables", kinds: ["k6", "artillery", "locust"], isOnSwarm: true },
  "blind query": { where: "queries" },
  "infinite answer": { where: "queries" },
  "partial answer": { where: "queries", half: "real" },
  "peak at the end": { where: "queries" },
  killed: { where: "swarm", costsLoad: true, kinds: ["plan", "k6"], isOnSwarm: true, isOpen: true },
  paused: { where: "swarm", costsLoad: true, half: "simulated", isOpen: true },
  "cut off": { where: "swarm", costsLoad: true, half: "simulated", isOpen: true },
};

/** These are unusual but healthy. A run may have any number of them, also beside a harm. */
const ODDITIES = {
  "expected 404": {},
  "warm-up": {},
  "few failures": {},
  query: {},
  "faltering renewal": { kinds: ["plan", "k6"] },
  pause: { half: "simulated" },
};

/** A limit on the time alone says nothing about failures, and one on a step nothing about the others. */
const THRESHOLDS = [
  {},
  {},
  { http_req_duration: ["p(95)<600000"] },
  { http_req_failed: ["rate<0.02"] },
  { "http_req_failed{name:items}": ["rate<0.02"] },
];

/** The simulator runs no user's code, so its tests are all plans. The real half takes the kinds in turn. */
const kindOf = (seed, half) => (half === "real" ? KINDS[seed % KINDS.length] : "plan");
const isHarmed = (seed) => seed % 3 !== 0;

function possibleIn(table, seed, half) {
  const fits = ({ kinds = KINDS, half: only = half }) => kinds.includes(kindOf(seed, half)) && only === half;
  return Object.keys(table).filter((name) => fits(table[name]));
}

/** A seed gets the harm that the seeds before it have had least often, so that thirty seeds have them all. */
function harmOf(seed, half) {
  const counts = new Map();
  const rankOf = (name) => 10 * (counts.get(name) ?? 0) + (HARMS[name].kinds ?? KINDS).length;
  let name = null;
  for (let each = 1; each <= seed; each++) {
    name = isHarmed(each) ? possibleIn(HARMS, each, half).reduce((a, b) => (rankOf(b) < rankOf(a) ? b : a)) : null;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return name;
}

export function draw(seed, half) {
  const random = new Random(Math.imul(seed, 0x9e3779b1));
  const odd = possibleIn(ODDITIES, seed, half).filter(() => random.next() < (isHarmed(seed) ? 0.25 : 0.6));
  return runOf(random, { seed, kind: kindOf(seed, half), name: harmOf(seed, half), odd });
}

export function runOf(random, { seed, kind, name, odd }) {
  const harm = name === null ? null : { name, ...HARMS[name] };
  const hasQuery = odd.includes("query") || harm?.where === "queries";
  return {
    seed,
    kind,
    harm,
    // The log cannot tell exactly how much load a pause has left out, so it could not judge a small loss beside one.
    odd: odd.filter((one) => one !== "pause" || harm?.where !== "swarm"),
    hasQuery,
    thresholds: {
      ...random.pick(THRESHOLDS),
      ...(name === "step that is never reached" && { "http_req_duration{name:checkout}": ["p(95)<600000"] }),
    },
    // Only a rate can be paused, and only a run of a known length has its peak at a known time.
    isOpen: random.next() < 0.5 || harm?.isOpen === true || odd.includes("pause") || hasQuery,
    isOnSwarm: random.next() < 0.3 || harm?.isOnSwarm === true,
    /** With false, the test runs under the command that imitates its tool. */
    isOwnCommand: random.next() < 0.5 || kind === "plan",
    /** A harm that spares some requests hits one in this many. */
    oneIn: 2 + random.below(7),
    agents: random.pick(harm?.where === "swarm" ? [2, 3, 3, 4] : [1, 1, 1, 2]),
  };
}

export function described({ seed, kind, harm, odd, thresholds, isOwnCommand }) {
  const parts = [harm?.name ?? "unharmed", ...odd, ...Object.keys(thresholds)];
  return `seed ${seed}: ${kind}${isOwnCommand ? "" : " under its own name"}, ${parts.join(", ")}`;
}
