// Lists faults that tests plant in the core, and runs the simulator with one of them.
//
// Each fault replaces a piece of the core's source text. With the core's assertions off, it must violate a guarantee
// within 100 seeds. With them on, some faults must trip an assertion first.

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

interface Mutation {
  readonly name: string;
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** An optional second replacement in the same file, as `[from, to]`. */
  readonly also?: readonly [string, string];
  readonly scenario: string;
  /** The number of simulated agents. The default is 20. */
  readonly agents?: number;
  /** The guarantee that the fault violates when the assertions are off. */
  readonly breaks: RegExp;
  /** The assertion that the fault trips with the first seed, before the target notices anything. */
  readonly trips?: string;
}

export const MUTATIONS: readonly Mutation[] = [
  {
    name: "the lease never ends",
    file: "agreement/lease/lease.ts",
    from: "      this.untilMs(window),\n",
    to: "",
    also: ["Math.max(this.#endMs(SHORT_LEASE_WINDOWS), degradedFromMs)", "Number.POSITIVE_INFINITY"],
    scenario: "reject",
    breaks: /never (more|twice)/,
    trips: "while links fail, the lease is the short one",
  },
  {
    name: "a stop lets iterations finish",
    file: "control/assignments.ts",
    from: "(interruptedAtMs ?? NEVER) + STOP_GRACE_MS",
    to: "NEVER",
    scenario: "long-vus-stop",
    agents: 6,
    breaks: /stops/,
  },
  {
    name: "an agent ignores the VUs that others still run",
    file: "handover/vu-claims.ts",
    from: "map(({ held }) => held.releaseBefore(untilMs))",
    to: "map(() => [])",
    scenario: "long-vus-crash",
    agents: 6,
    breaks: /one at a time/,
  },
  {
    name: "a removed agent continues the iterations of its VUs",
    file: "handover/vu-claims.ts",
    from: "...(this.#isRemoved && { isRemoved: true })",
    to: "isRemoved: this.#isRemoved && false",
    also: ["isRemoved !== before.isRemoved ||", ""],
    scenario: "long-vus-split",
    agents: 6,
    breaks: /one at a time/,
  },
  {
    name: "a restarted agent votes although only the dead knew of a higher rate",
    file: "restart/restarts.ts",
    from: "knowsStart && rateChanges.every((change) => known.rateChanges.includes(change))",
    to: "knowsStart",
    scenario: "resume-missed-raise",
    agents: 5,
    breaks: /never twice/,
  },
  {
    name: "one observer is enough to exclude a member",
    file: "agreement/failure-detector/tally.ts",
    from: "return suspecting >= Math.max(minSuspecting, half);",
    to: "return suspecting >= Math.min(1, half);",
    // The early exit in `areTooFew` enforces the same minimum, so it is changed too.
    also: ["(isAbsent ? 1 : Math.min(2, positions.length));\n}", "1;\n}"],
    scenario: "paths-reject",
    breaks: /no false losses/,
  },
  {
    name: "suspicions are never withdrawn",
    file: "agreement/failure-detector/failure-detector.ts",
    from: "this.#suspected.delete(target) ?",
    to: "false ?",
    scenario: "paths-reject",
    agents: 3,
    breaks: /no false losses/,
  },
  {
    name: "heartbeats refute no suspicion",
    file: "agreement/failure-detector/suspicions.ts",
    from: "if (before === 0) return false;",
    to: "return false;",
    scenario: "split-one-way-tcp",
    agents: 30,
    breaks: /takes over/,
  },
  {
    name: "a lease lasts one window longer than the other members assume",
    file: "agreement/lease/lease.ts",
    from: "return startOf(this.#majorityWindow + windows + 1);",
    to: "return startOf(this.#majorityWindow + windows + 2);",
    also: ["window <= this.#majorityWindow + windows)", "window <= this.#majorityWindow + windows + 1)"],
    scenario: "reject",
    breaks: /never (more|twice)/,
    trips: "while links fail, the lease is the short one",
  },
  {
    name: "growth waits for no acknowledgement",
    file: "agreement/lease/handoff-barrier.ts",
    from: "if (acknowledged >= view.number) continue;",
    to: "continue;",
    scenario: "reject",
    breaks: /never (more|twice)/,
  },
  {
    name: "a stripe moves onto one that a member whose share grows may still use",
    file: "agreement/lease/share.ts",
    from: "if (holders.length === 0) return wanted;",
    to: "return followed === null ? EMPTY_STRIPE : stripeIn(followed, self);",
    also: ["{ view, holders }: Share", "{ view, followed, holders }: Share"],
    scenario: "leave-and-stall",
    agents: 4,
    breaks: /never twice/,
  },
  {
    name: "the arrivals of a short lapse of the lease are skipped",
    file: "../plan/schedule/lease.ts",
    from: "const MAX_KEPT_GAP_MS = 1000;",
    to: "const MAX_KEPT_GAP_MS = 0;",
    scenario: "stall-then-leave",
    agents: 4,
    breaks: /conserves/,
  },
  {
    name: "a view takes effect before its predecessor",
    file: "view/view.ts",
    from: "Math.max(change.fromWindow, this.fromWindow)",
    to: "change.fromWindow",
    scenario: "reject-in-joins",
    agents: 2,
    breaks: /never (more|twice)/,
  },
  {
    name: "closed links do not shorten the lease",
    file: "agreement/lease/lease.ts",
    from: "return window < this.#shortUntilWindow;",
    to: "return false;",
    // The silence that follows a closed link also shortens the lease, so that rule is removed too.
    also: ["Math.max(this.#endMs(SHORT_LEASE_WINDOWS), degradedFromMs)", "Number.POSITIVE_INFINITY"],
    scenario: "reject",
    breaks: /never (more|twice)/,
    trips: "while links fail, the lease is the short one",
  },
  {
    name: "a takeover ignores long leases",
    file: "agreement/lease/handoff-barrier.ts",
    from: "if (window <= longLeaseUntil) break;",
    to: "",
    scenario: "cpu-short-reject",
    agents: 12,
    breaks: /never more/,
  },
  {
    name: "a member that avoids a missed stripe looks for room on the whole circle",
    file: "control/misses.ts",
    from: "widestGap(within, taken)",
    to: "widestGap(WHOLE_CIRCLE, taken)",
    scenario: "missed-pause",
    agents: 5,
    breaks: /never (more|twice)/,
    trips: "an assignment lies within the member's stripe",
  },
  {
    name: "a primary keeps running the iterations that it has given to its backup",
    file: "handover/reservation.ts",
    from: "from: limits[one.pool]! })",
    to: "from: one.from })",
    scenario: "fixed-crash-one",
    agents: 5,
    breaks: /once/,
    trips: "the engine may begin no round that the backup may hold",
  },
  {
    name: "a range that goes to the engine also stays loose",
    file: "handover/run-handover.ts",
    from: "add.push(range);",
    to: "add.push(range); this.#loose.push(range);",
    scenario: "fixed-join",
    agents: 5,
    breaks: /once/,
    trips: "each range goes to exactly one place",
  },
  {
    name: "either half of an even view is a quorum",
    file: "view/view.ts",
    from: "(doubled === this.size && has(set, 0))",
    to: "doubled === this.size",
    scenario: "reject-half",
    agents: 4,
    breaks: /no forks/,
    trips: "any two quorums share a member",
  },
  // All agents make these errors alike, so only the comparison with what they recorded can find them.
  {
    name: "the numbers of a member that has missed a lower rate are used again",
    file: "control/decisions.ts",
    from: "untilCaughtUp(run, one, this.#missesOf(run, one))",
    to: "this.#missesOf(run, one)",
    scenario: "missed-pause",
    agents: 5,
    breaks: /never twice/,
  },
  {
    name: "a higher rate applies without a quorum",
    file: "control/decisions.ts",
    from: "return mayRaise ?",
    to: "return false ?",
    scenario: "missed-raise",
    agents: 5,
    breaks: /never twice/,
  },
  {
    name: "the stripe of a member that has missed an absence is used",
    file: "control/misses.ts",
    from: "absences.length === 0 ? [absences]",
    to: "true ? [absences]",
    scenario: "missed-absence",
    agents: 5,
    breaks: /never twice/,
  },
  {
    name: "series that overflow are dropped instead of folded",
    file: "../metrics/series/merge.ts",
    from: "else folded.push(",
    to: "else void (",
    scenario: "crash-overflow",
    agents: 4,
    breaks: /same summary/,
  },
  {
    name: "a merge keeps the greatest sample",
    file: "../metrics/series/merge.ts",
    from: "a.sample < b.sample",
    to: "a.sample > b.sample",
    scenario: "crash-one",
    agents: 16,
    breaks: /same summary/,
  },
  {
    name: "a gauge keeps its earliest value",
    file: "../metrics/series/merge.ts",
    from: "a.atMs > b.atMs ?",
    to: "a.atMs < b.atMs ?",
    also: ["Math.max(a.atMs, b.atMs)", "Math.min(a.atMs, b.atMs)"],
    scenario: "crash-one",
    agents: 5,
    breaks: /same summary/,
  },
];

export function changesOf({ file, from, to, also }: Mutation): string[][] {
  return [[file, from, to], ...(also === undefined ? [] : [[file, ...also]])];
}

/** Returns what mutant.ts prints. */
export function runMutant({ scenario, agents = 20 }: Mutation, changes: string[][], seeds: number): string {
  const [hook, mutant] = ["../support/mutate.ts", "mutant.ts"].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const args = ["--import", hook, mutant, scenario, String(agents), String(seeds)];
  const env = { ...process.env, MUTATIONS: JSON.stringify(changes) };
  // The timeout ends a mutant that loops. It is long because these tests get only the CPU time that others leave.
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env, timeout: 900_000 });
  return stdout + stderr;
}
