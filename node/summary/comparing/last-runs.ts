// Implements `--baseline last`: chooses a run's baselines from the history of its test.

import type { Baseline, Finding, Summary } from "../../core/summary-type.ts";
import { denialsOf } from "../judging/findings.ts";
import { testName } from "../run-name.ts";
import { judgeAfter } from "./baseline.ts";
import { LAST_RUNS } from "./noise.ts";
import { whySpoiled, whyUnlike } from "./run-figures.ts";
import { isSameLoad, isSameTest } from "./same-test.ts";

/**
 * "unjudged" runs had no limit or no baseline, and nothing else was wrong. "unusable" ones failed for a reason of their own,
 * and "excused" ones only by a rule that the tool's own command leaves out of its exit code.
 */
type Role = "baseline" | "unjudged" | "excused" | "narrow" | "rejected" | "unusable";

/**
 * How many runs of each role a test needs. Roles are counted apart, so that no number of failed runs pushes out a
 * baseline. More baselines would estimate the noise better, but from older runs.
 */
const KEPT: Readonly<Record<Role, number>> = {
  baseline: 20,
  unjudged: 20,
  excused: 20,
  narrow: 5,
  rejected: 5,
  unusable: 5,
};

const NO_BASELINE_LEFT =
  "the last run of this test did not pass the comparison, and the older runs that did are no longer stored; choose a new baseline with `loadswarm accept RUN`";

/**
 * `k6 run` lets a run pass that breaks only strict rules, so a test that always does must get baselines too. `judged` is the
 * run that needs them. Under our own commands it has failed for that rule in any case.
 */
function isExcused({ topic, strict }: Finding, { requests }: Summary, judged: Summary): boolean {
  return (
    strict === true && 2 * requests.failed < requests.total && denialsOf(judged).some((one) => one.topic === topic)
  );
}

function roleOf(summary: Summary, judged = summary): Role {
  const result = summary.baseline?.result;
  if (whySpoiled(summary) !== null) return "unusable";
  if (summary.accepted) return "baseline";
  if (summary.baseline?.narrow) return "narrow";
  if (result === "failed" || (result === "incomplete" && !summary.baseline!.first)) return "rejected";
  const denials = denialsOf(summary);
  if (denials.length > 0) return denials.every((one) => isExcused(one, summary, judged)) ? "excused" : "unusable";
  return result === "passed" ? "baseline" : "unjudged";
}

/** A history keeps this many baselines of each test, however many other runs it has. */
export const KEPT_BASELINES = KEPT.baseline;

/** Returns a text that is the same for the baselines of one test and load, or null if the run is no baseline. */
export function baselineKeyOf(summary: Summary): string | null {
  const { baseline, accepted, scenarios } = summary;
  if ((baseline ?? accepted) === undefined || !["baseline", "unjudged"].includes(roleOf(summary))) return null;
  return JSON.stringify([
    testName(summary),
    baseline?.source?.[0],
    Object.values(scenarios).map(({ loadId }) => loadId),
  ]);
}

/** Collects the earlier runs that can matter to the verdict of one run, and judges it by them. */
export class LastRuns {
  readonly #summary: Summary;
  /** The runs of the same test and load, oldest first. */
  readonly #runs: { readonly one: Summary; readonly role: Role }[] = [];
  /** Says why the newest run of the same name belongs to another test or load. */
  #note: string | null = null;

  constructor(summary: Summary) {
    this.#summary = summary;
  }

  /** True if older runs can change nothing. */
  get isComplete(): boolean {
    return this.#count("baseline") >= KEPT.baseline;
  }

  /** Takes the earlier runs, newest first. Returns false for a run of this test and load that is no longer needed. */
  add(one: Summary): boolean {
    const isSame = isSameTest(one, this.#summary);
    if (!isSame || !isSameLoad(one, this.#summary)) {
      const why = isSame ? "had a different load" : "is of another test with the same name";
      this.#note ??= `run ${one.run} was left out, because it ${why}`;
      return true;
    }
    const role = roleOf(one, this.#summary);
    if (this.isComplete || this.#count(role) >= KEPT[role]) return false;
    this.#runs.unshift({ one, role });
    return true;
  }

  /** `maxWorse` is in percent, and if null the run cannot fail. */
  judge(maxWorse: number | null): Baseline {
    const chosen: Summary[] = [];
    let hasFailed = false;
    // If older unjudged runs were cut off, nothing is left to judge the first ones by.
    let trusted = this.#count("unjudged") < KEPT.unjudged ? 1 : LAST_RUNS;
    for (const { one, role } of this.#runs) {
      hasFailed ||= role === "rejected" || role === "narrow";
      if (role === "narrow" && chosen.length > 0) chosen.push(one);
      if (role === "excused") chosen.push(one);
      if (role === "baseline") trusted = 0;
      if (role === "baseline" || (role === "unjudged" && !hasFailed && trusted-- > 0)) chosen.push(one);
      // Runs without a limit have no verdict of their own, so they are judged here.
      else if (role === "unjudged" && chosen.length > 0 && isPassing(judgeAfter(one, chosen, maxWorse)))
        chosen.push(one);
    }
    const baseline = judgeAfter(this.#summary, chosen, maxWorse);
    const spoiled = this.#runs.slice(-LAST_RUNS).flatMap(({ one }) => {
      const why = whyUnlike(one, this.#summary);
      return why === null ? [] : [`run ${one.run} was left out, because it ${why}`];
    });
    const notes = [...baseline.notes, ...spoiled, ...(chosen.length === 0 && this.#note !== null ? [this.#note] : [])];
    if (chosen.length > 0) return { ...baseline, notes };
    // Only a first run becomes a baseline without being compared. Otherwise a regression would pass once the history is full of it.
    if (hasFailed && maxWorse !== null) return { ...baseline, result: "incomplete", notes: [NO_BASELINE_LEFT] };
    return { ...baseline, result: maxWorse === null ? "none" : "incomplete", first: true, notes };
  }

  #count(role: Role): number {
    return this.#runs.filter((run) => run.role === role).length;
  }
}

const isPassing = ({ result }: Baseline): boolean => result === "passed" || result === "none";

/** Judges a run against the last runs of its test in `history`, which begins with the oldest run. */
export function judgeByLast(summary: Summary, history: readonly Summary[], maxWorse: number | null): Baseline {
  const last = new LastRuns(summary);
  for (const one of history.toReversed()) last.add(one);
  return last.judge(maxWorse);
}
