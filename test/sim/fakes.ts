// Provides fake state machines for testing the simulator and its checks.

import type { Reply, Effect, In } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import type { MemberId, RunControl, RunRecord, RunSpec } from "../../node/core/records.ts";
import { cut } from "../../node/plan/schedule/stripe.ts";
import type { AdoptedView, Machine } from "../../sim/agent/inspect.ts";

const FLUSH_MS = 100;

/** A state machine that sends a small frame to every peer ten times a second and offers no load. */
export class Flood implements Machine {
  readonly #links = new Set<MemberId>();
  #nextMs: number;
  received = 0;

  constructor(localMs: number) {
    this.#nextMs = localMs;
  }

  handle(input: In, localMs: number): readonly Effect[] {
    if (input.kind === "frame") {
      this.received++;
      return NOTHING;
    }
    if (input.kind === "linkUp") this.#links.add(input.peer);
    if (input.kind === "linkDown") this.#links.delete(input.peer);
    if (localMs < this.#nextMs) return input.kind === "linkUp" ? [{ kind: "wakeAt", atMs: this.#nextMs }] : NOTHING;
    this.#nextMs = localMs + FLUSH_MS;
    const frame: Frame = { echo: { sentAtMs: localMs, heldMs: 0 } };
    const effects: Effect[] = [{ kind: "wakeAt", atMs: this.#nextMs }];
    for (const to of this.#links) effects.push({ kind: "send", to, frame });
    return effects;
  }
}

const NOTHING: readonly Effect[] = [];

/** A state machine that records each input with its time, and returns the effects that the test has queued. */
export class Recorder implements Machine {
  readonly log: { readonly atMs: number; readonly input: In }[] = [];
  /** These effects are returned in response to the next input. */
  todo: Effect[] = [];

  handle(input: In, localMs: number): readonly Effect[] {
    this.log.push({ atMs: localMs, input });
    return this.todo.splice(0);
  }

  /** Returns the kinds of the recorded inputs. A frame is identified by the id of its `queryResponse`. */
  received(): string[] {
    return this.log.map(({ input }) =>
      input.kind === "frame" ? `frame ${input.frame.queryResponse?.id}` : input.kind,
    );
  }
}

export const numbered = (id: number): Frame => ({ queryResponse: { id } });

/**
 * A state machine without view agreement. Each agent immediately splits the rate among its linked peers, and treats a
 * closed link or a refused dial as a crash. Views are numbered by their size, so different views can have the same
 * number.
 */
export class Naive implements Machine {
  readonly #self: MemberId;
  readonly #peers = new Set<MemberId>();
  #run: RunRecord | null = null;

  constructor(self: MemberId) {
    this.#self = self;
  }

  view(): AdoptedView {
    const members = [this.#self, ...this.#peers].sort();
    return { lineage: "naive", number: members.length, members };
  }

  handle(input: In, localMs: number): readonly Effect[] {
    switch (input.kind) {
      case "wake":
        // The agent sends a frame every second, because a partition is noticed only when there is traffic.
        return [
          { kind: "lease", untilMs: Number.POSITIVE_INFINITY },
          { kind: "wakeAt", atMs: localMs + 1000 },
          ...[...this.#peers].map((to) => ({ kind: "send", to, frame: {} }) as const),
        ];
      case "linkUp":
        this.#peers.add(input.peer);
        return [...this.#sendRun(input.peer), ...this.#assign()];
      case "linkDown":
      case "refused":
        this.#peers.delete(input.peer);
        return this.#assign();
      case "publish":
        this.#run = { spec: specOf(input, this.#self, localMs), control: controlOf(this.#self, localMs + 2000) };
        return [
          { kind: "reply", token: input.token, reply: published(this.#run) },
          ...this.#broadcastRun(),
          ...this.#assign(),
        ];
      case "frame":
        if (this.#run !== null || input.frame.runs?.[0] === undefined) return NOTHING;
        this.#run = input.frame.runs[0];
        return [...this.#broadcastRun(), ...this.#assign()];
      default:
        return NOTHING;
    }
  }

  #broadcastRun(): Effect[] {
    return [...this.#peers].flatMap((peer) => this.#sendRun(peer));
  }

  #sendRun(to: MemberId): Effect[] {
    return this.#run === null ? [] : [{ kind: "send", to, frame: { runs: [this.#run] } }];
  }

  #assign(): Effect[] {
    if (this.#run === null) return [];
    const { members } = this.view();
    const stripe = cut(members.map(() => 1))[members.indexOf(this.#self)]!;
    const { spec, control } = this.#run;
    const times = { startAtMs: control.startAtMs!, endAtMs: Number.POSITIVE_INFINITY };
    return [
      { kind: "assign", assignment: { run: spec.id, plan: spec.plan, ...times, segments: [{ fromMs: 0, stripe }] } },
    ];
  }
}

function specOf(
  { plan, document, planHash }: Extract<In, { kind: "publish" }>,
  author: MemberId,
  atMs: number,
): RunSpec {
  return {
    id: "naive-run",
    plan,
    document,
    planHash,
    author,
    publishedAtMs: atMs,
    notAfterMs: Number.POSITIVE_INFINITY,
  };
}

function controlOf(author: MemberId, startAtMs: number): RunControl {
  return { sequence: 0, author, startAtMs, lineage: null, stopAtMs: null, stopReason: null };
}

function published(run: RunRecord): Reply {
  return { kind: "published", run, created: true };
}
