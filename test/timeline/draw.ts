// Draws a run from a seed: a load, a swarm, something unusual that is healthy, and up to two causes with their times.

import { Random } from "../../sim/base/random.ts";

export const SECONDS = 44;

const OF_TARGET = ["freezes", "dies", "502", "429", "slow"];
const OF_AGENT = ["killed", "cut off", "paused", "short of CPU"];
const HEALTHY = ["nothing", "tail", "transfer", "poll", "stream", "think"];

/** These causes take an agent out of the swarm, so the others must be a majority. */
const needsMajority = ({ what }) => OF_AGENT.includes(what) && what !== "short of CPU";

/** `kinds` limits the causes to those that the caller can plant. */
export function draw(seed, kinds = [...OF_TARGET, ...OF_AGENT, "lacks VUs"]) {
  const random = new Random(Math.imul(seed, 0x9e3779b1));
  const causes = random
    .shuffled(kinds)
    .slice(0, random.pick([0, 1, 1, 2, 2]))
    .map((what, i) => ({
      what,
      agent: i,
      atS: random.between(7, 11) + 19 * i,
      forS: what === "cut off" ? random.between(8, 11) : random.between(5, 8),
      // A limiter refuses only a part of the requests, and a slow endpoint may also be too slow to seem alive.
      size: { 429: random.between(0.3, 1), slow: random.pick([600, 1500, 4000]) }[what],
    }));
  const [first, second] = causes;
  const areOfTwoSides = second && OF_TARGET.includes(first.what) && ["killed", "cut off"].includes(second.what);
  if (areOfTwoSides && random.next() < 0.5) second.atS = first.atS + random.between(1, 4);
  const last = causes.at(-1);
  if (last && last.atS > 25 && OF_TARGET.includes(last.what) && random.next() < 0.3) last.forS = SECONDS;
  for (const cause of causes) if (cause.what === "slow") cause.forS += cause.size / 1000;
  const lacksVus = causes.some(({ what }) => what === "lacks VUs");
  const healthy = random.pick(lacksVus ? HEALTHY.filter((one) => one !== "tail") : HEALTHY);
  const leaving = causes.filter(needsMajority).length;
  return {
    seed,
    causes,
    healthy,
    agents: leaving > 0 ? 2 * leaving + 1 + random.below(2) : random.pick([1, 2, 3, 5]),
    isOpen: lacksVus || random.next() < 0.5,
    /** The iterations per second, or the number of VUs. */
    size: 20 + random.below(30),
    hasMaxVus: lacksVus || (healthy !== "tail" && random.next() < 0.3),
    /** The healthy oddity has a scenario with this many VUs, which may be the only one. */
    oddVus: random.pick([1, 2, 6]),
    isOddAlone: causes.length === 0 && random.next() < 0.5,
    /** A run of hours has wide intervals. It is stopped after `SECONDS`. */
    isLong: random.next() < 0.15,
    /** One request in 200 fails all the time. */
    isNoisy: random.next() < 0.2,
  };
}

const OF_TIMES = ["mostly slow", "pauses", "slowing"];
export const OF_NETWORK = ["loses packets", "loses some packets", "rejected", "never reaches"];
const HEALTHY_TIMES = ["ramp", "two speeds", "heavy later"];

/** Draws a run with one cause that only some of the requests or agents show, or with healthy times that look like one. */
export function drawSubtle(seed) {
  const random = new Random(Math.imul(seed, 0x85ebca6b));
  const run = { ...draw(seed, []), isOddAlone: false };
  const what = random.pick([...OF_TIMES, ...OF_NETWORK, ...HEALTHY_TIMES]);
  if (HEALTHY_TIMES.includes(what)) return { ...run, healthy: what, hasMaxVus: false };
  const atS = random.between(7, 11);
  const times = {
    pauses: { atS, forS: 26 },
    slowing: { atS: 0, forS: SECONDS },
    "never reaches": { atS: 0, forS: 2 * SECONDS },
  }[what] ?? { atS, forS: random.between(8, 12) };
  // An agent needs several requests in flight to show that it is not one of them that hangs.
  const swarm = OF_NETWORK.includes(what) && { agents: random.pick([2, 3, 5]), size: run.size + 40 };
  // A rise must last for several intervals of the time series, which are wide in a run of hours.
  const isLong = run.isLong && what !== "slowing";
  return { ...run, ...swarm, isLong, causes: [{ what, agent: random.below(5), ...times }] };
}

/** Returns the scenarios, in the form that plans and k6 share. The iterations of "main" take about half a second. */
export function scenariosOf({ causes, healthy, isOpen, size, hasMaxVus, oddVus, isOddAlone, isLong }) {
  const seconds = isLong ? 14_400 : SECONDS;
  const ms = (s) => `${Math.round(1000 * s)}ms`;
  const lack = causes.find(({ what }) => what === "lacks VUs");
  const stages = lack
    ? [
        [lack.atS, size],
        [0.05, 8 * size],
        [lack.forS, 8 * size],
        [0.05, size],
        [seconds - lack.atS - lack.forS - 0.1, size],
      ]
    : [[seconds, size]];
  const open = {
    executor: "ramping-arrival-rate",
    startRate: size,
    stages: stages.map(([s, target]) => ({ duration: ms(s), target })),
    ...(hasMaxVus && { maxVUs: 2 * size }),
  };
  const closed = (vus) => ({ executor: "constant-vus", vus, duration: ms(seconds) });
  if (healthy === "ramp") {
    const start = isOpen
      ? { executor: "ramping-arrival-rate", startRate: 5 }
      : { executor: "ramping-vus", startVUs: 3 };
    return {
      main: {
        ...start,
        stages: [{ duration: ms(seconds), target: Math.round((2 * size * seconds) / SECONDS) }],
        gracefulStop: "15s",
      },
    };
  }
  if (healthy === "heavy later")
    return { main: isOpen ? open : closed(size), odd: { ...closed(size), startTime: "20s", duration: "15s" } };
  const hasOdd = !["nothing", "tail", "two speeds"].includes(healthy);
  return {
    ...(!(hasOdd && isOddAlone) && { main: { ...(isOpen ? open : closed(size)), gracefulStop: "15s" } }),
    ...(hasOdd && { odd: { ...closed(oddVus), gracefulStop: "15s" } }),
  };
}

/** The paths of an iteration, and the range of the think time after them. */
export function flowOf({ healthy }, scenario) {
  if (scenario === "main") return { paths: ["/items", "/orders"], thinkMs: [200, 700] };
  if (healthy === "heavy later") return { paths: ["/items"], thinkMs: [100, 500] };
  return { paths: [`/${healthy}`], thinkMs: healthy === "think" ? [4000, 9000] : [100, 500] };
}

export const isActive = ({ atS, forS }, nowS) => nowS >= atS && nowS < atS + forS;

/**
 * Returns how the target answers a request at `nowS` if it is running: with the headers after `waitMs`, and the body's
 * end `bodyMs` later. The body moves all that time, unless it is a stream.
 */
export function answerOf({ causes, healthy, isNoisy }, path, nowS, random, scenario = "main") {
  const active = (what) => causes.find((one) => one.what === what && isActive(one, nowS));
  const usual = { status: 200, waitMs: random.between(10, 40), bodyMs: 0 };
  if (active("502")) return { ...usual, status: 502, waitMs: 1 };
  if (random.next() < (active("429")?.size ?? 0)) return { ...usual, status: 429, waitMs: 1 };
  if (isNoisy && random.next() < 0.005) return { ...usual, status: random.pick([500, 502]) };
  if (path === "/orders" && active("slow")) return { ...usual, waitMs: active("slow").size * random.between(0.9, 1.1) };
  if (path === "/orders" && active("mostly slow") && random.next() < 0.9) return { ...usual, waitMs: 2000 };
  if (path === "/orders" && active("slowing")) return { ...usual, waitMs: usual.waitMs + (850 * nowS) / SECONDS };
  const pausedS = active("pauses") ? 2 - ((nowS - active("pauses").atS) % 6) : 0;
  if (pausedS > 0 && ["/items", "/orders"].includes(path)) return { ...usual, waitMs: usual.waitMs + 1000 * pausedS };
  if (healthy === "ramp") return { ...usual, waitMs: usual.waitMs * (1 + (5 * nowS) / SECONDS) };
  if (healthy === "two speeds" && random.next() < 0.4) return { ...usual, waitMs: random.between(700, 1500) };
  if (healthy === "heavy later" && scenario === "odd") return { ...usual, waitMs: random.between(900, 1100) };
  if (path === "/items" && healthy === "tail" && random.next() < 0.02)
    return { ...usual, waitMs: random.between(1000, 14_000) };
  if (path === "/transfer") return { ...usual, bodyMs: random.pick([0, 0, 100, 500, 9000]) };
  if (path === "/poll") return { ...usual, waitMs: random.next() < 0.5 ? 8000 : random.between(10, 8000) };
  if (path === "/stream") return { ...usual, bodyMs: 8000, isStream: true };
  return usual;
}
