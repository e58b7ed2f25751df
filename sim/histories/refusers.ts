// Makes some agents of a history refuse some of its plans.
//
// It plays the parts that lie outside the core: the decoder of frames, and the shell's check of a run.

import type { In } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import type { MemberId, RunRecord } from "../../node/core/records.ts";
import { hash32 } from "../../node/core/view/rings.ts";
import type { Plan } from "../../node/plan/types.ts";
import type { MakeMachine } from "../agent/inspect.ts";
import { Random } from "../base/random.ts";
import type { World } from "../world/world.ts";
import type { History } from "./history.ts";

/** An agent has another operator's key, has a limit such as its allow-list, or cannot parse the plan. */
const REASONS = ["permit", "limit", "unreadable"] as const;
type Reason = (typeof REASONS)[number];

/** In a `refuse` history this fraction of the agents is strict, and each of those refuses the second fraction of the plans. */
const STRICT_AGENTS = 0.4;
const REFUSED_PLANS = 0.7;
/** One in this many `queue` histories has such agents too. */
const QUEUES_PER_REFUSING = 4;
/** A check takes this long, because it may have to resolve a name. */
const CHECK_MS = [1, 200] as const;

export class Refusers {
  /** Holds the agent and the run of every assignment that should not have been given. */
  readonly misassigned: { readonly agent: MemberId; readonly run: string }[] = [];
  readonly #history: History;
  readonly #random: Random;
  readonly #world: () => World;

  constructor(history: History, world: () => World) {
    this.#history = history;
    this.#random = new Random(history.seed ^ 0x4ef5);
    this.#world = world;
  }

  reasonOf(agent: MemberId, { name }: Plan): Reason | null {
    const { kind, seed, actions } = this.#history;
    const draw = (text: string): number => new Random(hash32(text, seed)).next();
    // An agent that restarts beside one that can read no run takes its swarm for idle, and gives up its predecessor's vote.
    const hasRestart = actions.some(({ action }) => action.kind === "restart");
    const hasRefusers = kind === "refuse" || (kind === "queue" && seed % QUEUES_PER_REFUSING === 0 && !hasRestart);
    if (!hasRefusers || draw(agent) >= STRICT_AGENTS || draw(agent + name) >= REFUSED_PLANS) return null;
    return REASONS[Math.floor(draw(`why ${agent}`) * REASONS.length)]!;
  }

  /** Returns a function that makes the same machines, with the decoder and the shell around them. */
  around(make: MakeMachine): MakeMachine {
    return (self, localMs, tables) => {
      const machine = make({ ...self, checksRuns: true }, localMs, tables);
      const handle = machine.handle.bind(machine);
      machine.handle = (input, nowMs) => {
        const effects = handle(this.#asReceived(self.id, input), nowMs);
        for (const effect of effects) {
          if (effect.kind === "check") this.#check(self.id, effect.spec);
          if (effect.kind === "assign" && this.reasonOf(self.id, effect.assignment.plan) !== null)
            this.misassigned.push({ agent: self.id, run: effect.assignment.run });
        }
        return effects;
      };
      return machine;
    };
  }

  #asReceived(agent: MemberId, input: In): In {
    if (input.kind === "frame" && input.frame.runs !== undefined)
      return { ...input, frame: this.#decoded(agent, input.frame) };
    if (input.kind !== "prepared") return input;
    const plan = this.#world().agent(agent).runs.get(input.run)?.spec.plan;
    return { ...input, refusal: (plan && this.reasonOf(agent, plan)) ?? input.refusal };
  }

  #decoded(agent: MemberId, { runs = [], ...rest }: Frame): Frame {
    const isUnreadable = ({ spec }: RunRecord): boolean => this.reasonOf(agent, spec.plan) === "unreadable";
    const kept = runs
      .filter((run) => !isUnreadable(run))
      .map(({ spec: { refusal: _ofSender, ...spec }, control }) => ({
        spec: this.reasonOf(agent, spec.plan) === "permit" ? { ...spec, refusal: "permit" } : spec,
        control,
      }));
    const skipped = runs
      .filter(isUnreadable)
      .map(({ spec, control }) => ({ run: spec.id, reason: "unreadable", notAfterMs: spec.notAfterMs, control }));
    return { ...rest, ...(kept.length > 0 && { runs: kept }), ...(skipped.length > 0 && { skipped }) };
  }

  #check(agent: MemberId, { id: run, plan, planHash }: RunRecord["spec"]): void {
    const world = this.#world();
    const checked = { kind: "checked", run, planHash, refusal: this.reasonOf(agent, plan) } as const;
    world.at(world.elapsedMs + this.#random.between(...CHECK_MS), () => world.input(agent, checked));
  }
}
