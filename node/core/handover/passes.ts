// Carries the arrivals for which an agent has no free VU to the next agent (plan/schedule/vu-passing.ts).
//
// A pass is neither acknowledged nor repeated, because a second attempt would come too late. One that does not arrive
// counts as lost.

import { LAST_PASS_MS, MAX_PASSES, type Pass } from "../../plan/schedule/vu-passing.ts";
import { turnsOf } from "../../plan/schedule/vu-turns.ts";
import type { Frame } from "../frame.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import type { Runs } from "../runs/runs.ts";
import { Owners } from "./owners.ts";

export class Passes {
  readonly #out: Outbox;
  readonly #runs: Runs;
  readonly #membership: Membership;
  #sequence = 0;
  /** The number of each member's latest pass, so that a frame which arrives twice starts nothing twice. */
  readonly #heard = new Map<MemberId, number>();

  constructor(out: Outbox, runs: Runs, membership: Membership) {
    this.#out = out;
    this.#runs = runs;
    this.#membership = membership;
  }

  /** Sends arrivals to the owner of their place. If that member cannot take them, the engine gets them back to drop them. */
  send(pass: Pass, nowMs: number): void {
    const run = this.#runs.get(pass.run);
    if (run === undefined) return;
    const owner = new Owners(this.#membership, run, false, nowMs).ownerOf(pass.place);
    if (owner !== undefined && this.#takesPasses(owner, nowMs))
      return this.#out.send(owner, { pass: { ...pass, sequence: ++this.#sequence } });
    const arrivals = pass.arrivals.map(({ k }) => ({ k, passes: MAX_PASSES, busyVus: 0 }));
    this.#out.push({ kind: "pass", pass: { ...pass, arrivals } });
  }

  hear({ pass }: Frame, from: MemberId): void {
    if (pass === undefined) return;
    const { chain } = this.#membership.agreement;
    const run = this.#runs.get(pass.run);
    if (run === undefined || !chain.remembers(from)) return;
    const executor = run.spec.plan.scenarios[pass.scenario]?.executor ?? {};
    const hasTurns = turnsOf(run.spec.plan, pass.scenario) !== null || "hasStageTurns" in executor;
    if (!hasTurns && !("curve" in executor && run.control.ceilings?.some(({ kind }) => kind === "vus"))) return;
    if (pass.sequence <= (this.#heard.get(from) ?? 0)) return;
    for (const id of this.#heard.keys()) if (!chain.remembers(id)) this.#heard.delete(id);
    this.#heard.set(from, pass.sequence);
    this.#out.push({ kind: "pass", pass });
  }

  /** A member that leaves takes arrivals for as long as it has its stripe, but must still have it when they get there. */
  #takesPasses(id: MemberId, nowMs: number): boolean {
    const { agreement, members, self } = this.#membership;
    const member = members.get(id);
    if (id === self || member === undefined || agreement.isExcluded(id)) return false;
    return nowMs + LAST_PASS_MS < member.untilMs;
  }
}
