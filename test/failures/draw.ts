// Draws a run from a seed: its swarm, its load, its table, the target's instances, and at most one planted cause.

import { Random } from "../support/random.ts";

export const SECONDS = 12;
const CAUSES = ["row", "instance", "agent", "zone", "none"];

export function draw(seed) {
  const random = new Random(seed);
  const cause = CAUSES[seed % CAUSES.length];
  const isOpen = random.next() < 0.5;
  const agents = cause === "zone" ? 4 : random.integer(cause === "agent" ? 2 : 1, 4);
  const rows = random.pick([12, 30, 50]);
  const instances = random.integer(cause === "instance" ? 2 : 1, 4);
  const vus = 12;
  const order = random.pick(isOpen ? ["sequence", "random"] : ["sequence", "random", "per-vu"]);
  // An outage at the start of a ramp meets only the first VU and its row.
  const isRamp = cause === "none" && !isOpen && seed % 2 === 0;
  const ramp = {
    executor: "ramping-vus",
    startVUs: 1,
    stages: [
      { duration: "4s", target: 1 },
      { duration: `${SECONDS - 4}s`, target: vus },
    ],
  };
  const run = {
    seed,
    cause,
    agents,
    zones: cause === "zone" || (agents === 4 && random.next() < 0.5) ? ["east", "west"] : [""],
    load: isOpen
      ? { executor: "constant-arrival-rate", rate: 60, duration: `${SECONDS}s` }
      : { executor: "constant-vus", vus, duration: `${SECONDS}s` },
    rows,
    order,
    instances,
    /** The instance that a request reaches is drawn, or goes by its VU, as with a connection that is kept. */
    isSticky: !isOpen && random.next() < 0.3 && cause !== "row",
    /** The load balancer sends all requests for a cart to the first instance. */
    isRouted: cause === "none" && random.next() < 0.5,
    hasHeader: random.next() < 0.5,
    /** The planted failure is a wrong status, or a wrong body that fails a check. */
    breaksBody: random.next() < 0.4,
    /** The part of the planted cause's requests that fails. */
    strength: cause === "row" ? 1 : random.pick([1, 0.5, 0.25]),
    bad: random.integer(0, { row: order === "per-vu" ? vus : rows, instance: instances, zone: 2 }[cause] - 1 || 0),
    badAgent: random.integer(0, agents - 1),
    /** These parts of all requests fail with a status of their own. */
    noise: { 503: random.pick([0, 0.003, 0.02, 0.3]), 502: random.pick([0, 0.005]) },
    /** For a moment, every request fails. */
    outageAtS: random.next() < 0.3 ? random.integer(2, 9) : null,
    /** The last agent crashes, after it has had some failures. */
    crashes: agents >= 3 && cause === "none" && random.next() < 0.5,
    outageS: 0.4,
  };
  return isRamp ? { ...run, load: ramp, order: "per-vu", outageAtS: 0, outageS: 3, crashes: false } : run;
}
