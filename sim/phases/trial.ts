// Draws a trial from a seed: a swarm, a plan with scenarios in sequence or with a login that expires, and what goes wrong
// meanwhile.

import { durationMs } from "../../node/plan/schedule/duration.ts";
import { inSequence, longestOf } from "../../node/plan/schedule/sequence.ts";
import type { Executor, Plan, Scenario } from "../../node/plan/types.ts";
import { Random } from "../base/random.ts";
import { constantRate } from "../world/plan.ts";
import type { LoginServer } from "./login-server.ts";

const FAULTS = ["crash", "unplug", "leave", "join", "partition", "pause", "scale", "stop"] as const;
/** In these, all agents lose their quorum. */
const QUORUM_FAULTS = ["pause-majority", "split-all"] as const;

export interface Fault {
  readonly kind: (typeof FAULTS | typeof QUORUM_FAULTS)[number];
  /**
   * A fault strikes this long after its trigger: the start of the run, or the moment at which an agent first proposes a start,
   * marks one as agreed or begins a renewal. The moments between those steps are too short to be hit by chance.
   */
  readonly afterMs: number;
  readonly trigger: "start" | "proposed" | "agreed" | "renewal";
  /** If true, it strikes the agent that triggered it. Otherwise `pick`, from 0 to 1, selects one. */
  readonly isAimed: boolean;
  readonly pick: number;
  readonly forMs: number;
}

export interface Trial {
  readonly seed: number;
  readonly agents: number;
  /** The part of a core that each agent has, if it is short of CPU. The others then need far longer to remove a lost one. */
  readonly coresEach?: number;
  readonly plan: Plan;
  /** The iterations of VU v last `iterationMs[v mod length]`. */
  readonly iterationMs: readonly number[];
  readonly login: LoginServer;
  readonly faults: readonly Fault[];
}

export function trialOf(seed: number): Trial {
  const random = new Random(seed ^ 0x5e9);
  const plan = planOf(random);
  const isCalm = random.next() < 0.25;
  const faults = Array.from({ length: isCalm ? 0 : 1 + random.below(3) }, () => faultOf(random, durationMs(plan)));
  return {
    seed,
    agents: isCalm ? 1 + random.below(7) : 3 + random.below(5),
    plan,
    iterationMs: [random.between(50, 300), random.between(50, 1500)],
    login: {
      takesMs: 300,
      tokenLifeMs: Number.POSITIVE_INFINITY,
      inTurn: isCalm ? ["passed"] : ["passed", random.pick(["passed", "failed", "hangs"] as const), "passed"],
      unreachable: [],
    },
    faults,
  };
}

/** Draws a short dependent with a rate, and one fault just when its start is proposed or agreed. */
export function aimedTrialOf(seed: number): Trial {
  const random = new Random(seed ^ 0xa13);
  const trial = trialOf(seed);
  const [first] = trial.plan.scenarios as [Scenario];
  const [second] = constantRate("second", 20, 8).scenarios as [Scenario];
  const scenarios = inSequence([first, { ...second, name: "second" }], (name) => (name === "second" ? ["first"] : []));
  const fault: Fault = {
    kind: random.pick(["crash", "unplug", "leave", "partition", "partition", "pause"] as const),
    trigger: random.pick(["proposed", "agreed"] as const),
    afterMs: random.pick([0, 0, 1, 20]),
    isAimed: random.next() < 0.8,
    pick: random.next(),
    forMs: random.between(500, 14_000),
  };
  const plan = { ...trial.plan, ...longestOf(scenarios), scenarios };
  const shortage = random.next() < 0.4 && { coresEach: 0.009 };
  return { ...trial, ...shortage, agents: 3 + random.below(5), plan, faults: [fault] };
}

/** Draws an agent that leaves just before a predecessor ends, and may still run its iterations after the others have none. */
export function leaverTrialOf(seed: number): Trial {
  const random = new Random(seed ^ 0x1ea);
  const { coresEach: _coresEach, ...trial } = aimedTrialOf(seed);
  const [first, second] = trial.plan.scenarios as [Scenario, Scenario];
  const executor = { kind: "per-vu-iterations", vus: 2, iterations: 1, maxDurationMs: 40_000 } as const;
  const { after: _after, ...dependent } = { ...second, startTimeMs: 0 };
  const written = [{ ...first, executor, startTimeMs: 0, gracefulStopMs: 30_000 }, dependent];
  const scenarios = inSequence(written, (name) => (name === "second" ? ["first"] : []));
  const leave: Fault = { kind: "leave", trigger: "start", afterMs: 500, isAimed: false, pick: random.next(), forMs: 0 };
  const plan = { ...trial.plan, ...longestOf(scenarios), scenarios };
  return { ...trial, agents: 3, plan, iterationMs: [random.between(4000, 5500), 100], faults: [leave] };
}

/** Draws one long scenario whose tokens live for two intervals, which is the least that the manual advises. */
export function loginTrialOf(seed: number): Trial {
  const random = new Random(seed ^ 0x109);
  const renewEveryMs = 1000 * (16 + random.below(9));
  const lastsMs = 4 * renewEveryMs;
  const base = constantRate("login", 5, lastsMs / 1000, 5000);
  const [scenario] = base.scenarios as [Scenario];
  const executor = random.pick<Executor>([scenario.executor, { kind: "constant-vus", vus: 8, durationMs: lastsMs }]);
  const faults = Array.from({ length: random.below(3) }, (): Fault => ({
    kind: random.pick(["crash", "unplug", "leave", "join", "partition", "pause", ...QUORUM_FAULTS] as const),
    ...random.pick([
      { trigger: "start", afterMs: random.between(0, lastsMs / 2) },
      { trigger: "renewal", afterMs: random.pick([0, 20, 200]) },
    ] as const),
    isAimed: random.next() < 0.6,
    pick: random.next(),
    forMs: random.between(500, 2 * renewEveryMs),
  }));
  const phases = { setup: scenario.flow, teardown: scenario.flow, renewEveryMs };
  return {
    seed,
    agents: 3 + random.below(4),
    plan: { ...base, ...phases, scenarios: [{ ...scenario, executor }] },
    iterationMs: [random.between(100, 400), random.between(100, 900)],
    login: loginServerOf(random, renewEveryMs),
    faults,
  };
}

function loginServerOf(random: Random, everyMs: number): LoginServer {
  const healthy: LoginServer = {
    takesMs: random.between(100, 1500),
    tokenLifeMs: 2 * everyMs,
    inTurn: ["passed"],
    unreachable: [],
  };
  const answer = random.pick(["failed", "hangs"] as const);
  const fromMs = random.between(everyMs, 2 * everyMs);
  return random.pick<LoginServer>([
    healthy,
    healthy,
    { ...healthy, takesMs: random.between(0.3, 0.8) * everyMs },
    {
      ...healthy,
      inTurn: random.pick([
        [answer, "passed"],
        ["failed", answer, "passed"],
      ] as const),
    },
    { ...healthy, unreachable: random.pick([[answer], [answer, "failed"]] as const) },
    { ...healthy, outage: { fromMs, untilMs: fromMs + random.between(0, 2 * everyMs), answer } },
  ]);
}

/** The second scenario follows the first. A third follows either or both, or runs beside them. */
function planOf(random: Random): Plan {
  const base = constantRate("sequence", 1, 1);
  const [template] = base.scenarios as [Scenario];
  const names = ["first", "second", "third"].slice(0, 2 + random.below(2));
  const after = new Map([
    ["second", ["first"]],
    ["third", random.pick([[], ["first"], ["second"], ["first", "second"]])],
  ]);
  const written = names.map((name) => ({
    ...template,
    name,
    executor: executorOf(random),
    startTimeMs: random.next() < 0.2 ? random.below(3000) : 0,
    gracefulStopMs: random.pick([0, 1000, 30_000]),
  }));
  const scenarios = inSequence(written, (name) => after.get(name) ?? []);
  const phases = { setup: template.flow, teardown: template.flow, renewEveryMs: 1000 * (1 + random.below(5)) };
  return { ...base, ...phases, ...longestOf(scenarios), scenarios };
}

function executorOf(random: Random): Executor {
  const lastsMs = 1000 * (2 + random.below(7));
  const vus = 1 + random.below(12);
  const rate = 10 + random.below(40);
  const stages = [{ durationMs: lastsMs, targetPerSecond: rate }];
  const rounds = 1 + random.below(8);
  return random.pick<Executor>([
    { kind: "constant-arrival-rate", curve: { startPerSecond: rate, stages }, maxVUs: null },
    { kind: "ramping-arrival-rate", curve: { startPerSecond: 0, stages }, maxVUs: null },
    { kind: "constant-vus", vus, durationMs: lastsMs },
    { kind: "ramping-vus", startVUs: 1, stages: [{ durationMs: lastsMs, target: vus }], gracefulRampDownMs: 0 },
    { kind: "shared-iterations", vus, iterations: vus * rounds, maxDurationMs: 40_000 },
    { kind: "per-vu-iterations", vus, iterations: rounds, maxDurationMs: 40_000 },
  ]);
}

function faultOf(random: Random, lastsMs: number): Fault {
  const trigger = random.pick(["start", "start", "proposed", "agreed", "renewal"] as const);
  return {
    kind: random.pick(FAULTS),
    trigger,
    afterMs: trigger === "start" ? random.between(0, Math.min(lastsMs, 15_000)) : random.pick([0, 0, 1, 20, 300]),
    isAimed: random.next() < 0.6,
    pick: random.next(),
    forMs: random.between(500, 14_000),
  };
}
