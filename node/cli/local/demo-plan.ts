// Defines the demo's plan, its timeline and its tolerances.

import type { Span } from "./demo-chart.ts";

export const RATE_PER_SECOND = 300;
export const DURATION_S = 20;
export const AGENTS = 3;
/** The agent that accepted the plan is killed this many seconds after the first whole second of the run. */
export const KILL_AT_S = 8;
/** A new agent is started at this second of the run. */
export const JOIN_AT_S = 12;
/** By this second, the other agents must have taken over the killed agent's load. The guarantee is 3 s after a crash. */
const TAKEN_OVER_AT_S = 12;
/** By this second, the new agent must be sending load. loadswarm guarantees that within 5 s of the join. */
const JOINED_AT_S = 17;
/**
 * The mean rate in each of `demoSpans` may be off by this fraction. loadswarm guarantees 1 %, and the rest allows for
 * imprecise timing at the target on a busy machine.
 */
export const TOLERANCE = 0.03;

/** The mean rate may be too low by this fraction, if the missing iterations were counted as dropped for being late. */
export const MAX_LATE = 0.1;

export const ANNOUNCEMENT = `At ${KILL_AT_S} s one of the ${AGENTS} agents is killed. Its share of the load is missing until the
others take over, which takes up to 3 s. The summary counts that loss, so expect
the verdict INCOMPLETE. The demo passes if the rate is back after the takeover.
`;

export function demoPlan(target: string): string {
  return JSON.stringify({
    name: "demo",
    target,
    scenarios: {
      hits: {
        executor: "constant-arrival-rate",
        rate: RATE_PER_SECOND,
        duration: `${DURATION_S}s`,
        gracefulStop: "3s",
        flow: [{ get: "/hit?k={{ iterationInTest }}", name: "hit", expect: { status: 200 } }],
      },
    },
    thresholds: { http_req_failed: ["rate<0.01"], http_req_duration: ["p(95)<500"] },
  });
}

/** Returns the spans in which the rate must hold. `seconds` is the number of whole seconds within the run. */
export function demoSpans(seconds: number): Span[] {
  return [
    { name: "three agents", from: 0, to: KILL_AT_S },
    { name: "one killed, share taken over", from: TAKEN_OVER_AT_S, to: JOINED_AT_S },
    { name: "with the new agent", from: JOINED_AT_S, to: seconds },
  ];
}
