// Defines the types of a simulator scenario, which is plain data: a timeline of faults and the guarantees that must
// hold.
//
// Scenarios whose name starts with rest- begin with an idle swarm, and the mixtures draw overlapping faults from the
// seed. Only those that end in -publish wait for a quorum before they publish, as a real agent does.

import type { Zone } from "../../node/plan/types.ts";
import type { Threading } from "../agent/threads.ts";
import type { Conditions } from "../base/latency.ts";
import type { PartitionStyle } from "../network/partitions.ts";

/** A fixed number, or a range from which a number is drawn with the seed. */
export type Drawn = number | readonly [number, number];

/** A number of agents, either absolute or relative to the swarm size with which the scenario is run. */
export type HowMany =
  | { readonly count: number }
  /** This fraction of the agents, but at least one agent. */
  | { readonly part: number }
  /** The largest number of agents whose loss still leaves a majority. */
  | "minority"
  | "all";

/** A fault to inject. The affected agents are chosen at random among those that are running. */
export type Fault =
  | {
      readonly kind: "crash" | "unplug" | "leave";
      readonly who: HowMany;
      readonly oldestFirst?: boolean;
      readonly zone?: string;
    }
  | { readonly kind: "join"; readonly who: HowMany; readonly overS?: number }
  /**
   * Kills agents with SIGKILL and starts a replacement for each after `afterS` seconds. With `keepsState` it has the state
   * directory of the killed agent, and is killed and started `again.times` more times, each after `again.livesS` seconds.
   */
  | {
      readonly kind: "restart";
      readonly who: HowMany;
      readonly afterS: Drawn;
      readonly keepsState?: true;
      readonly again?: { readonly times: number; readonly livesS: Drawn };
      /** The agent that started first is not chosen, so that one agent is sure to know the run. */
      readonly sparesOldest?: true;
    }
  /**
   * Pauses processes. With `clockToo` their clocks pause as well, as in a virtual machine that is migrated or
   * snapshotted. With `leavesAfterS` they get SIGTERM that long after the end of the pause, or before it if negative.
   */
  | {
      readonly kind: "pause";
      readonly who: HowMany;
      readonly forS: Drawn;
      readonly clockToo?: true;
      readonly leavesAfterS?: Drawn;
    }
  /** Delays every turn of the main thread's event loop by a time in the range `byMs`. */
  | { readonly kind: "slow"; readonly who: HowMany; readonly byMs: readonly [number, number]; readonly forS: Drawn }
  /** Puts agents on one host that has this fraction of a core for each of their main threads. */
  | { readonly kind: "starve"; readonly who: HowMany; readonly coresEach: number; readonly forS: number }
  | {
      readonly kind: "partition";
      readonly parts: readonly number[];
      readonly style: PartitionStyle;
      readonly oneWay?: boolean;
      /** An asymmetric partition blocks the other direction too after this many seconds. */
      readonly bothWaysAfterS?: Drawn;
      readonly forS: Drawn;
      /**
       * If set, the partition alternately applies and heals, and each phase lasts a number of seconds in this range.
       */
      readonly flappingS?: readonly [number, number];
    }
  /**
   * Breaks the paths from one agent to `peers` of its neighbours in turn, each for `eachS` seconds with an equal gap
   * between.
   */
  | { readonly kind: "sever"; readonly style: PartitionStyle; readonly peers: number; readonly eachS: number }
  | { readonly kind: "network"; readonly change: Partial<Conditions>; readonly forS: number }
  /** Limits agents to sending the fraction `to` of their share. */
  | { readonly kind: "saturate"; readonly who: HowMany; readonly to: number; readonly forS: number }
  /** Stops the run as a user would, or with `byScript` as `test.abort()` does. */
  | { readonly kind: "stop"; readonly byScript?: true }
  /** Sets the run's rate to `to` times the planned rate. With `onMinority`, an agent that is cut off is asked. */
  | { readonly kind: "scale"; readonly to: number; readonly onMinority?: true }
  /** Publishes the same plan again, to a random agent. */
  | { readonly kind: "republish" }
  /** Lets separate swarms discover each other. */
  | { readonly kind: "merge" };

export interface Planned {
  /** The time of the fault, in seconds since the load began. */
  readonly atS: Drawn;
  readonly fault: Fault;
  /** Delays the fault until this long after the next new agent is admitted, when only some agents know the new view. */
  readonly afterAdmissionMs?: Drawn;
}

/** A guarantee that the simulator checks, with its bound. */
export type Guarantee =
  /** No second has more than `atMost` times the rate. This is always checked, and a scenario may set another bound. */
  | { readonly name: "never more"; readonly atMost: number }
  /** No iteration reaches the target twice. This is always checked, except where two swarms have started the same run. */
  | { readonly name: "never twice"; readonly isExcepted?: true }
  /** Within `withinMs` of the event `after`, two swarms that started the same run offer its rate only once. */
  | { readonly name: "once again"; readonly after: MarkKind; readonly withinMs: number }
  /**
   * Within `withinMs` of each event in `after`, the swarm offers 99 % of the rate and keeps it up until the next event.
   */
  | { readonly name: "takes over"; readonly after: readonly MarkKind[]; readonly withinMs: number }
  /** Within `withinMs` of the last event of any kind, the swarm offers 99 % of the rate for good. */
  | { readonly name: "recovers"; readonly withinMs: number }
  /** In every second of the run from `fromS` on, the offered rate deviates from the plan by at most the fraction `within`. */
  | { readonly name: "seamless"; readonly within: number; readonly fromS?: number }
  /** An agent that starts during the load carries a share within `withinMs`. */
  | { readonly name: "newcomers"; readonly withinMs: number }
  /** Reachable agents stop offering load within `withinMs` of a stop, and isolated agents within `isolatedMs`. */
  | { readonly name: "stops"; readonly withinMs: number; readonly isolatedMs: number }
  /** Each arrival is sent by exactly one agent, and the summary matches the target's count. */
  | { readonly name: "conserves" }
  /**
   * The lost VU time in every summary is what the target missed, plus what crashed agents sent and did not report. It may
   * be off by the fraction `within` of the planned time, but must be 0 if nothing is missing.
   */
  | { readonly name: "vu time"; readonly within: number }
  /** Each publish request is answered within `withinMs`, and the target receives all of the run that is accepted. */
  | { readonly name: "runs or refuses"; readonly withinMs: number }
  /** Every agent returns the same summary, and its series add up to what the agents recorded. */
  | { readonly name: "same summary" }
  /**
   * Every agent returns a summary within `withinMs` that covers all agents that have not crashed. On a lossy network it
   * may lack `without` agents or the fraction `withoutPart`, whichever is more. This is always checked.
   */
  | { readonly name: "answers"; readonly withinMs: number; readonly without?: number; readonly withoutPart?: number }
  /**
   * All agents agree on the members within `withinMs` of the last event. This is always checked, and a scenario may set
   * another bound.
   */
  | { readonly name: "one view"; readonly withinMs: number }
  /** No two views with the same lineage and number have different members. This is always checked. */
  | { readonly name: "no forks" }
  /** No running agent loses its lease. */
  | { readonly name: "no false stops" }
  /** No running agent is reported as lost, or at most `except` of them. */
  | { readonly name: "no false losses"; readonly except?: number }
  /**
   * No zone offers more than 1.05 times its share in any second or sends another zone's work, and every summary adds up by
   * zone and names exactly the zones in `lost` as having lost all their agents.
   */
  | { readonly name: "zone shares"; readonly lost: readonly string[] }
  | { readonly name: "one run" }
  /** The target gets at least the fraction `atLeast` of the planned arrivals. */
  | { readonly name: "sends"; readonly atLeast: number }
  /** No VU runs in two places at once, and none is idle for longer than `idleMs`. */
  | { readonly name: "one at a time"; readonly idleMs: number }
  /**
   * No fixed iteration is sent twice, at most the fraction `missing` is never sent, and every summary says that the run
   * has finished and counts those as lost.
   */
  // With `onlyOfKilled`, no more may be missing than the killed agents still had to do.
  | { readonly name: "each once"; readonly missing: number; readonly onlyOfKilled?: true }
  /** A script's iteration numbers are unique, and stay below twice the iterations started plus a block for each agent. */
  | { readonly name: "small numbers" }
  /**
   * Setup and teardown begin this many times. Only ready agents get load, all with the result of one setup that has
   * passed, and the teardown follows all of it. Every summary has this state, counts the series of the phases and names
   * the agents that were not ready, and every agent has the console lines of the phases.
   */
  | {
      readonly name: "phases";
      readonly setups: number;
      readonly teardowns: number;
      readonly ends: "finished" | "stopped" | "aborted";
    };

export type GuaranteeName = Guarantee["name"];

/** The kinds of events from which recovery is measured and after which views may change. */
export type MarkKind =
  | "crash"
  | "unplug"
  | "leave"
  | "join"
  | "pause"
  | "resume"
  | "partition"
  | "heal"
  | "network"
  | "saturate"
  | "starve"
  | "stop"
  | "merge";

export interface Mark {
  /** The time of the event, in milliseconds since the simulation began. */
  readonly atMs: number;
  readonly kind: MarkKind;
}

/** What happens to the agent that makes the first attempt at a phase, half-way through it. */
export type PhaseFault = "crash" | "unplug" | "isolate" | "stop" | "crash-majority";

/** Gives the plan files, a setup and a teardown. */
export interface Phases {
  /** The first agents need this many seconds to fetch the files, and agents that start later need `joinerFilesS`. */
  readonly filesS: Drawn;
  readonly joinerFilesS?: Drawn;
  /** This fraction of the first agents refuses the run, and `slow` describes those that need longer for the files. */
  readonly refusing?: number;
  readonly slow?: { readonly part: number; readonly filesS: Drawn };
  /** If true, the agents that start later refuse the run. */
  readonly joinersRefuse?: true;
  readonly setupS: number;
  readonly teardownS: number;
  readonly setupFails?: true;
  readonly inSetup?: PhaseFault;
  readonly inTeardown?: PhaseFault;
}

export interface Scenario {
  readonly name: string;
  /** A one-line description of what happens in the scenario. */
  readonly description: string;
  /** The scenario supports swarm sizes from `minAgents` to `maxAgents`. */
  readonly minAgents: number;
  readonly maxAgents?: number;
  /** The duration of the load. It must leave the agents time to agree on a view after the last fault. */
  readonly seconds: number;
  /** The load uses this executor instead of a constant arrival rate. "script-vus" are constant VUs that run a script. */
  readonly executor?:
    | "constant-vus"
    | "ramping-vus"
    | "script-vus"
    // These are paced VUs of a child process, which fetches a data row for each iteration.
    | "child-vus"
    | "script-arrivals"
    | "shared-iterations"
    | "per-vu-iterations";
  /** If set, iterations take time, and every arrival is simulated. "script-arrivals" needs this. */
  readonly threading?: Threading;
  /** With "script-arrivals", this replaces the usual rate and VUs. */
  readonly script?: { readonly rate: number; readonly preAllocatedVUs: number; readonly maxVUs: number };
  /** Late arrivals are made up for half of this time after the end. The default is 0. */
  readonly gracefulStopS?: number;
  /** If set, the load lasts only this long, and the agents are watched for the rest of `seconds`. */
  readonly loadS?: number;
  /** The agent confirms its quorum before it accepts the plan, which is published again a second after each refusal. */
  readonly needsQuorum?: true;
  /** Sets the arrivals per second for each agent. If set, only shares are simulated, even in a small swarm. */
  readonly ratePerAgent?: number;
  /** The agents together record this many values of one tag, each of which is a series. */
  readonly users?: number;
  readonly clocks?: { readonly skewMs?: number; readonly driftPpm?: number };
  /** These network conditions apply from the start of the simulation. */
  readonly network?: Partial<Conditions>;
  /** The fraction of the agents that start before the load. The rest are started by `join` faults. */
  readonly startWith?: number;
  /** Exactly this many agents start before the load, whatever the size of the swarm. */
  readonly startCount?: number;
  /** The swarm idles for this many seconds before the load is published. Faults may happen during that time. */
  readonly idleS?: number;
  /**
   * Divides the agents into swarms that are separate at first. Each runs a load of `loadS` seconds, or none if that is
   * null.
   */
  readonly swarms?: readonly { readonly part: number; readonly loadS: number | null }[];
  /** If true, all swarms receive the same plan under the same idempotency key. */
  readonly sameRun?: boolean;
  /** All publications are attempts of one command, which sends a key of its own as loadswarm's clients do. */
  readonly isOneCommand?: true;
  /** The load then begins when the swarm has prepared it, and the times of the faults count from there. */
  readonly phases?: Phases;
  /** The agents take these zones in turn. The plan leaves out a zone whose weight is 0. */
  readonly zones?: readonly Zone[];
  readonly timeline: readonly Planned[];
  /**
   * Adds a random selection of the faults in `of`, each at most once. `count` bounds their number and `atS` their
   * times.
   */
  readonly mixture?: { readonly of: readonly Fault[]; readonly count: readonly [number, number]; readonly atS: Drawn };
  readonly guarantees: readonly Guarantee[];
}
