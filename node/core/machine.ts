// Implements the swarm protocol as a deterministic state machine. It uses no clock, I/O or randomness.
//
// `handle` passes an event to the part that it concerns, does in `#turn` whatever is due by then, and returns the effects
// that the parts have put into the outbox. The last effect may ask for a wake-up, which is the only timer.

import type { Snapshot } from "../metrics/results.ts";
import type { Series } from "../metrics/series/series.ts";
import type { WithRanges } from "../plan/schedule/pools.ts";
import { CIRCLE } from "../plan/schedule/stripe.ts";
import { isAfterLoad } from "./aggregation/phases.ts";
import type { ToolFields } from "./aggregation/tools.ts";
import { Lateness } from "./agreement/failure-detector/lateness.ts";
import type { TimeoutScale } from "./agreement/failure-detector/slowdown.ts";
import { AbortMonitor } from "./control/abort-monitor.ts";
import { Assignments } from "./control/assignments.ts";
import { Ceilings } from "./control/ceilings.ts";
import { GracefulLeave } from "./control/graceful-leave.ts";
import { Publisher } from "./control/publisher.ts";
import { Queue } from "./control/queue.ts";
import { QuorumGate } from "./control/quorum-gate.ts";
import { ThreadStart } from "./control/thread-start.ts";
import { UnreadableRuns } from "./control/unreadable-runs.ts";
import { WeightController } from "./control/weight-controller.ts";
import { WindowMonitor } from "./control/window-monitor.ts";
import type { Dropped } from "./dropped.ts";
import type { Effect, In, MemberShare, SelfDescription } from "./events.ts";
import type { Frame, Question, PeerStatus } from "./frame.ts";
import { Gossip, type Origin } from "./gossip/gossip.ts";
import type { Peer } from "./gossip/peer.ts";
import { MAX_CLOCK_OFFSET_MS, TimeSync } from "./gossip/time-sync.ts";
import { WallClocks } from "./gossip/wall-clocks.ts";
import {
  DISSOLVE_MS,
  DISSOLVE_PREPARING_MS,
  FOLLOW_WINDOWS,
  MAX_ROUND_TRIP_MS,
  NEVER,
  STALL_MS,
  startOf,
  windowOf,
  WINDOW_MS,
} from "./limits.ts";
import type { Members, Tables } from "./membership/members.ts";
import { Membership } from "./membership/membership.ts";
import { type Heard, Outbox } from "./outbox.ts";
import { OwnProblems } from "./phases/own-problems.ts";
import { Phases } from "./phases/phases.ts";
import type { Action, LineageId, LogLine, MemberId, RunId, RunRecord } from "./records.ts";
import { Restarts } from "./restart/restarts.ts";
import { Overlaps } from "./results/overlaps.ts";
import { Results } from "./results/results.ts";
import { inBatches } from "./runs/batches.ts";
import { closedAtMs, isActive } from "./runs/run-record.ts";
import { RunStates } from "./runs/run-states.ts";
import { Runs } from "./runs/runs.ts";
import { firstIncarnation, levelOf } from "./view/levels.ts";
import type { AgreedView } from "./view/view.ts";

/** One agent's state machine. It mutates its own state, and acts on the outside only by returning effects. */
export class SwarmMachine {
  readonly self: MemberId;
  readonly members: Members;
  readonly runs: Runs;
  readonly unreadable: UnreadableRuns;
  /** Counts the frames in which a non-member sent data that only members may send. Newcomers do that briefly. */
  untrustedFrames = 0;
  readonly #out = new Outbox();
  readonly #time = new TimeSync();
  readonly #lateness = new Lateness();
  readonly #problems = new OwnProblems();
  readonly #membership: Membership;
  readonly #gossip: Gossip;
  readonly #publisher: Publisher;
  readonly #queue: Queue;
  readonly #quorumGate: QuorumGate;
  readonly #abortMonitor: AbortMonitor;
  readonly #ceilings: Ceilings;
  readonly #wallClocks: WallClocks;
  /** Peers are meant to join this swarm, because it corrects their time or because they were sent its state. */
  #offered: LineageId | null = null;
  readonly #windows: WindowMonitor;
  readonly #results: Results;
  readonly #overlaps: Overlaps;
  readonly #runStates: RunStates;
  readonly #leaving: GracefulLeave;
  readonly #assignments: Assignments;
  readonly #phases: Phases;
  readonly #weightController: WeightController;
  readonly #threadStart: ThreadStart;
  readonly #restarts: Restarts;
  #nowMs: number;
  #wakeAtMs = NEVER;
  /** Work on runs, results or leaving is next due at this swarm time. Membership and gossip have their own timers. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #window = Number.NEGATIVE_INFINITY;
  #followed: AgreedView | null = null;
  #roundTripMs = 0;
  #hasHeardState = false;

  constructor(self: SelfDescription, localMs: number, tables?: Tables, toolFieldsOf?: ToolFields) {
    const {
      startLeadMs,
      startsCold = false,
      checksRuns = false,
      level = 0,
      inherited,
      node = "",
      ceilings = [],
      ...description
    } = self;
    this.self = self.id;
    this.#nowMs = this.#time.swarmMs(localMs);
    const incarnation = firstIncarnation(level);
    const record = { ...description, incarnation, state: "alive", view: 0, fromMs: NEVER, untilMs: NEVER } as const;
    const own = inherited === undefined ? record : { ...record, predecessors: inherited.predecessors };
    this.#membership = new Membership(own, this.#out, this.#nowMs, tables);
    this.members = this.#membership.members;
    const isKnown = (run: RunId): boolean => this.runs.get(run) !== undefined;
    const answer = (run: RunId, question?: Question): boolean | readonly Series[] => this.#answer(run, question);
    const roundTripMs = (): number => this.#roundTripMs;
    this.#results = new Results(self.id, this.#membership, this.#out, isKnown, roundTripMs, answer, toolFieldsOf);
    this.runs = new Runs((run) => this.#forget(run), this.#out.dropped);
    this.runs.lineage = this.#membership.agreement.lineage.id;
    this.#overlaps = new Overlaps(this.runs);
    this.#runStates = new RunStates(this.runs);
    this.#restarts = new Restarts(this.#out, this.#membership, this.runs, inherited?.state ?? null);
    this.#publisher = new Publisher(startLeadMs, this.runs, this.#membership);
    this.#quorumGate = new QuorumGate(this.#membership, this.#results, startsCold);
    const parts = { out: this.#out, runs: this.runs, membership: this.#membership, results: this.#results };
    this.#threadStart = new ThreadStart({
      ...parts,
      startsCold,
      isPrepared: (run) => this.#phases.isPrepared(run),
      admissionOf: (run) => this.#phases.admissions.of(run),
    });
    this.#abortMonitor = new AbortMonitor(this.runs, this.#membership);
    this.#ceilings = new Ceilings(ceilings, this.runs);
    this.#wallClocks = new WallClocks(this.#membership);
    this.#windows = new WindowMonitor(parts);
    this.#leaving = new GracefulLeave(this.#membership, this.runs, this.#results);
    this.#weightController = new WeightController(self.weight, this.#membership, this.runs);
    this.#assignments = new Assignments(this.#out, this.runs, this.#membership, this.#leaving, {
      segmentsOf: (run, isFirst) => this.#phases.segmentsOf(run, isFirst, this.#nowMs),
      refusedShareOf: (run) => this.#phases.refusedShareOf(run, this.#nowMs),
    });
    this.#queue = new Queue({
      ...parts,
      assignments: this.#assignments,
      isObserver: (run) => this.#phases.isObserver(run, this.#nowMs),
    });
    this.unreadable = new UnreadableRuns({ ...parts, change: (run, nowMs) => this.#assignments.change(run, nowMs) });
    this.#phases = new Phases({
      ...parts,
      self: self.id,
      node,
      startLeadMs,
      checksRuns,
      amend: (run, change) => this.#assignments.announce([this.#publisher.amend(run, change, this.#nowMs)]),
      reassign: () => this.#assignments.assignAll(this.#nowMs),
      isMoving: (run, scenario) => this.#assignments.handovers.isMoving(run, scenario),
      clockErrorMs: () => this.#time.errorMs(this.#time.localMs(this.#nowMs)),
    });
    this.#gossip = this.#createGossip();
  }

  #createGossip(): Gossip {
    return new Gossip(this.#out, this.#membership, this.#time, {
      activity: () => this.#activity(),
      runsDigest: () => this.runs.digest(),
      lineageRunsDigest: () => this.runs.lineageDigest(),
      sendState: (peer) => this.#sendState(peer),
      takeClocks: () => this.#wallClocks.takeUpdates(),
    });
  }

  /**
   * Handles one event and returns the resulting effects in order. `localMs` is the agent's monotonic clock and must
   * never decrease.
   */
  handle(input: In, localMs: number): Effect[] {
    const pausedMs = input.kind === "frame" ? this.#gossip.catchUp(input.from, input.frame, localMs) : 0;
    this.#nowMs = Math.max(this.#time.swarmMs(localMs), this.#nowMs);
    const dueMs = this.#wakeAtMs - pausedMs;
    if (localMs - dueMs >= WINDOW_MS) this.#noteStall(localMs - dueMs);
    if (this.#membership.agreement.view.size > 1 || this.#out.links.size > 0)
      this.#lateness.note(localMs - dueMs, localMs);
    // Membership frames are frequent, so only other inputs trigger a check of runs and results.
    if (this.#dispatch(input, localMs) === "needsWork") this.#dueMs = Number.NEGATIVE_INFINITY;
    this.#turn(dueMs, localMs);
    return this.#out.take();
  }

  /** Returns the newest agreed view that this agent knows. */
  view(): { readonly lineage: LineageId; readonly number: number; readonly members: readonly MemberId[] } {
    const { lineage, view } = this.#membership.agreement;
    return { lineage: lineage.id, number: view.number, members: view.ids };
  }

  /** Returns the counts of data discarded because of a bound since the agent started. */
  get dropped(): Readonly<Dropped> {
    return this.#out.dropped;
  }

  /** Returns the members of the agreed view with their current shares, in id order. */
  memberShares(): MemberShare[] {
    const { agreement } = this.#membership;
    const { chain, view } = agreement;
    const unreachable = new Set(agreement.unreachable(this.#nowMs));
    const shortOfCpu = new Set(agreement.shortOfCpu(this.#nowMs));
    const inEffect = chain.inEffectAt(this.#nowMs);
    return view.members.flatMap(({ id }) => {
      const member = this.members.get(id);
      if (member === undefined) return [];
      const state = unreachable.has(id) ? "unreachable" : member.state;
      return [{ member, share: inEffect.stripeOf(id).width / CIRCLE, state, isShortOfCpu: shortOfCpu.has(id) }];
    });
  }

  /** Returns a member's protocol level. It is read from the view, because the member's record may not have arrived. */
  levelOf(member: MemberId): number {
    return levelOf(this.#membership.agreement.view.memberOf(member) ?? { incarnation: 0 });
  }

  /** Returns the members whose release is older than that of another, and that new runs therefore wait for. */
  outdated(): MemberId[] {
    return this.#membership.agreement.outdated(this.#nowMs);
  }

  slowdown(): TimeoutScale {
    return this.#membership.agreement.slowdown;
  }

  /** Returns how far most members' wall clocks are ahead of swarm time, or 0 if no majority is off. */
  clockCorrectionMs(): number {
    return this.#wallClocks.ofMajority()?.offsetMs ?? 0;
  }

  /** A newcomer may hear of a run just before the state that lets it join, which does not make two swarms. */
  runsInOtherSwarm(run: RunRecord): boolean {
    return !this.runs.isOurs(run) && (this.#hasHeardState || !this.#membership.agreement.isAlone());
  }

  /** Returns false while this agent misses the heartbeats of a quorum of its view. */
  hasQuorum(): boolean {
    return this.#membership.agreement.hasQuorum(this.#nowMs);
  }

  /** Returns whether an agent that a view has removed may still be sending its share. */
  mayHaveLease(id: MemberId): boolean {
    const { agreement } = this.#membership;
    return agreement.chain.inEffectAt(this.#nowMs).has(id) || agreement.isHolder(id, this.#nowMs);
  }

  /** Returns the newest console lines that the whole swarm has written in a run, in the order of their times. */
  logs(run: RunId): readonly LogLine[] {
    return this.#phases.logs(run);
  }

  /** Returns whether this agent is the one that should scrape the target of a run now. */
  isObserver(id: RunId): boolean {
    const run = this.runs.get(id);
    return run !== undefined && this.#phases.isObserver(run, this.#nowMs);
  }

  /** Returns whether this agent is running a setup or a teardown. */
  isInPhase(): boolean {
    return this.#phases.isInPhase();
  }

  #forget(run: RunId): void {
    this.#results.forget(run);
    this.#overlaps.forget(run);
    this.#runStates.forget(run);
    this.#abortMonitor.forget(run);
    this.#ceilings.forget(run);
    this.#windows.forget(run);
    this.#weightController.forget(run);
    this.#phases.forget(run);
    this.#threadStart.forget(run);
    this.#assignments.decisions.forget(run);
  }

  // --- Inputs ---

  #dispatch(input: In, localMs: number): Heard {
    switch (input.kind) {
      case "linkUp":
        this.#out.links.add(input.peer);
        this.#gossip.linkUp(input.peer, localMs);
        this.#assignments.decisions.linkUp(input.peer, this.#nowMs);
        return "routine";
      case "linkDown":
        this.#linkDown(input.peer);
        return "needsWork";
      case "refused":
        if (this.#out.links.has(input.peer)) return "routine";
        this.#membership.refused(input.peer, this.#nowMs);
        this.#results.linkDown(input.peer);
        return "needsWork";
      case "frame":
        return this.#frame(input.from, input.frame, localMs);
      case "wake":
        this.#wakeAtMs = NEVER;
        return "routine";
      case "wallClock":
        this.#wallClocks.set(input.aheadOfLocalMs, localMs);
        return "routine";
      case "report":
        this.#report(input.snapshot);
        return "needsWork";
      case "holds": {
        const run = this.runs.get(input.run);
        if (run !== undefined) this.#assignments.handovers.hold(run, input.holds);
        return "needsWork";
      }
      case "pass":
        this.#assignments.passes.send(input.pass, this.#nowMs);
        return "routine";
      case "overloaded":
        this.#assignments.spread(input.run, this.#nowMs);
        return "needsWork";
      case "prepared":
      case "phaseEnded":
      case "abort":
      case "log":
      case "observed":
      case "scenariosEnded":
        this.#phases.handle(input, this.#nowMs);
        return input.kind === "log" ? "routine" : "needsWork";
      case "checked":
        if (this.runs.get(input.run) === undefined) return "routine";
        this.#phases.admissions.checked(input.run, input.planHash, input.refusal);
        this.#assignments.reassign(input.run);
        return "needsWork";
      case "preloaded":
        this.#threadStart.preloaded(input.run);
        return "routine";
      case "leave":
        this.#leaving.begin(this.#nowMs);
        return "needsWork";
      default:
        this.#command(input, localMs);
        return "needsWork";
    }
  }

  #command(input: Extract<In, { token: number }>, localMs: number): void {
    const { token } = input;
    switch (input.kind) {
      case "publish": {
        const draft = input.needsQuorum === true ? this.#publisher.draft(input, this.#nowMs, true) : null;
        if (draft?.kind === "published" && draft.created) return this.#quorumGate.hold(input, draft.run, localMs);
        return this.#publish(input);
      }
      case "stop": {
        const changed = this.#publisher.stop(input, this.#nowMs);
        if (changed === null) return this.#out.reply(token, { kind: "unknownRun" });
        const stopped = changed.stopped.map((run) => this.#withAction(run, "stopped", input.by));
        this.#assignments.announce([...stopped, ...changed.draining]);
        const draining = changed.draining.length > 0 && { draining: changed.draining.map((run) => run.spec.id) };
        return this.#out.reply(token, { kind: "stopped", runs: stopped.map((run) => run.spec.id), ...draining });
      }
      case "scale": {
        const scaled = this.#publisher.scale(input.run, input.factor, this.#nowMs, input.ramp);
        if (scaled.kind === "scaled") this.#assignments.announce([this.#withAction(scaled.run, "scaled", input.by)]);
        return this.#out.reply(token, scaled);
      }
      case "summarise": {
        const run = this.runs.get(input.run);
        if (run === undefined) return this.#out.reply(token, { kind: "unknownRun" });
        this.#results.gather(run, true, this.#nowMs, input).tokens.push(token);
      }
    }
  }

  #publish(input: Extract<In, { kind: "publish" }>, waitedMs = 0): void {
    const stays = !this.#gossip.isSwitchingLineage(this.#time.localMs(this.#nowMs));
    const published = this.#publisher.publish(input, this.#nowMs, stays, waitedMs);
    if (published.kind === "published" && published.created) {
      this.#phases.published(published.run, input.leadMs ?? 0);
      this.#assignments.announce([this.#withAction(this.#withCeilings(published.run), "started", input.by)]);
    }
    this.#out.reply(input.token, published);
  }

  #withCeilings(run: RunRecord): RunRecord {
    const lowered = this.#ceilings.lowered(run);
    return lowered === run ? run : (this.runs.merge(lowered, this.#nowMs) ?? run);
  }

  #withAction(run: RunRecord, kind: Action["kind"], by: string | undefined): RunRecord {
    if (by === undefined) return run;
    const control = { ...run.control, actions: [{ kind, by, atMs: this.#nowMs }] };
    return this.runs.merge({ ...run, control }, this.#nowMs) ?? run;
  }

  #report(ofEngine: Snapshot & WithRanges): void {
    const run = this.runs.get(ofEngine.run);
    const snapshot = run && this.#assignments.handovers.report(run, ofEngine);
    if (!run || !snapshot) return;
    if (ofEngine.hasDied) this.#assignments.decisions.engineDied(run);
    const wasShort = this.#lateness.wasShortSince(this.#time.localMs(run.control.startAtMs ?? NEVER));
    const totals = wasShort ? { ...snapshot.totals, shortOfCpu: [this.self] } : snapshot.totals;
    this.#phases.report(
      run,
      this.#overlaps.addTo({ ...snapshot, totals }, run, this.#nowMs),
      this.#problems.all,
      this.#nowMs,
    );
    this.#windows.noteReport(run, this.#problems.all, this.#nowMs);
    // This agent may have been the last one with iterations left, in which case the run ends early.
    const shouldCheck = snapshot.done && isActive(run, this.#nowMs) && this.#abortMonitor.isMonitor(run.spec.id);
    if (shouldCheck) this.#results.gather(run, false, this.#nowMs).forAbortMonitor = true;
    // Keep the weight if most members are short of CPU. None could take more load, and each change costs a new view.
    const { agreement } = this.#membership;
    if (agreement.slowdown.isActive && 2 * agreement.shortOfCpu(this.#nowMs).length > agreement.view.size) return;
    this.#weightController.report(ofEngine, run.spec.plan, this.#nowMs);
  }

  #answer(run: RunId, question: Question | undefined): boolean | readonly Series[] {
    if (question === undefined) return this.#phases.isReady(run, this.#nowMs);
    switch (question.kind) {
      case "threads":
        return this.#threadStart.areThreadsStarting();
      case "window":
        return this.#windows.answer(run, this.#nowMs);
      case "turn":
        return this.#queue.answer(run, this.#nowMs);
      default:
        return this.#phases.answer(run, question, this.#nowMs);
    }
  }

  #linkDown(peer: MemberId): void {
    this.#out.links.delete(peer);
    this.#results.linkDown(peer);
    if (this.#gossip.linkDown(peer) === "deliberate") return;
    this.#membership.agreement.linkClosed(peer, this.#nowMs);
    const member = this.members.get(peer);
    if (this.#membership.neighbours.includes(peer) && member !== undefined) this.#out.push({ kind: "probe", member });
  }

  #frame(from: MemberId, frame: Frame, localMs: number): Heard {
    this.#hasHeardState ||= frame.hello === true;
    // A gossipsub message may come from an agent that is not a linked peer.
    const peer = this.#gossip.peer(from);
    if (peer !== undefined && this.#originOf(peer, frame, localMs) === "ownLineage" && frame.peerStatus !== undefined) {
      this.#membership.heard(from, this.#nowMs, frame.peerStatus.idleFrom);
      if (this.#membership.hear(frame, from, this.#nowMs) === "untrusted") this.untrustedFrames++;
      if (frame.clocks !== undefined) this.#wallClocks.hear(frame.clocks, from, this.#nowMs);
    }
    // Accept frames from a closed link too. After a pause, a leaver's last frames may be read after its link has
    // closed, and they may hold the only copy of the view that removes it.
    if (peer === undefined && frame.peerStatus?.lineage === this.#membership.agreement.lineage.id)
      this.#membership.hear(frame, from, this.#nowMs);
    this.#assignments.take(frame, from, this.#nowMs);
    this.unreadable.hear(frame, from, this.#nowMs);
    this.#phases.hear(frame, from, this.#nowMs);
    this.#assignments.passes.hear(frame, from);
    const handover = this.#assignments.handovers.hear(frame, from, this.#nowMs);
    const results = this.#results.hear(from, frame, this.#nowMs);
    if (peer !== undefined && frame.peerStatus !== undefined) this.#gossip.compare(peer, localMs);
    const receipts = this.#assignments.decisions.hear(frame, from, this.#nowMs);
    const isRoutine = handover === "routine" && results === "routine" && receipts === "routine";
    return isRoutine && (frame.runs ?? frame.unreadable) === undefined ? "routine" : "needsWork";
  }

  /**
   * Returns whether a frame comes from this agent's swarm. If the frame carries the full state of a swarm that takes
   * precedence, the agent first switches to that swarm and its time.
   */
  #originOf(peer: Peer, frame: Frame, localMs: number): Origin {
    // This comes first, because the frame may ask for our state, with which the peer would join our swarm.
    if (frame.peerStatus !== undefined) this.#giveWayTo(frame.peerStatus, localMs);
    if (this.#gossip.received(peer, frame, localMs) === "ownLineage") return "ownLineage";
    const { peerStatus } = frame;
    if (peerStatus === undefined || this.runs.hasCeded(peerStatus)) return "elsewhere";
    const lineage = { id: peerStatus.lineage, bornMs: peerStatus.bornMs };
    const isNonMember = !this.#membership.agreement.view.has(peer.id);
    const yields = this.#membership.yieldsTo(peerStatus, this.#activity());
    if (!yields || !this.#membership.follow(lineage, frame, peer.id, peerStatus.sentAtMs)) return "elsewhere";
    // We already know the new swarm's runs, or get them from this frame.
    this.#enterLineage(peerStatus.sentAtMs, localMs);
    if (isNonMember) this.#assignments.sendRuns(peer.id);
    return this.#gossip.received(peer, frame, localMs);
  }

  /**
   * Keeps a newcomer whose clock is behind from drawing a whole swarm back to its time. The newcomer founds its swarm
   * again with the peer's time, so that it is the younger one. The order of swarms, on which all agents must agree, thus
   * needs no exception.
   *
   * An agent never gives up a swarm that corrects the time, even if that steps back. Nor does it give up one that a peer
   * may have joined. That peer would be left without a majority, and others would join it because its swarm is older.
   */
  #giveWayTo(peer: PeerStatus, localMs: number): void {
    const isBehind = peer.sentAtMs - this.#nowMs > MAX_CLOCK_OFFSET_MS;
    if (!isBehind || !this.#membership.seemsOlderThan(peer, this.#nowMs)) return;
    if (this.#membership.agreement.lineage.id === this.#offered || peer.rank === 2 || this.#activity() === 2) return;
    this.#membership.foundAnew(peer.sentAtMs, Math.max(peer.bornMs + 1, peer.sentAtMs));
    this.#enterLineage(peer.sentAtMs, localMs);
  }

  /** Takes the time of the swarm that this agent has just switched to or founded. */
  #enterLineage(nowMs: number, localMs: number): void {
    this.#time.adopt(nowMs, localMs);
    this.#nowMs = this.#time.swarmMs(localMs);
    this.#window = Number.NEGATIVE_INFINITY;
    this.#wallClocks.turn(localMs, this.#nowMs);
    this.#out.push({ kind: "clock", offsetMs: this.#time.offsetMs });
    this.#sharesChanged();
  }

  /**
   * Corrects swarm time if most wall clocks agree on another. Leases and views depend on a swarm's time, so it never
   * steps. One member founds a new swarm with the right time instead, which the others join unless they have a run.
   */
  #followWallClocks(localMs: number): void {
    this.#wallClocks.turn(localMs, this.#nowMs);
    const reading = this.#wallClocks.ofMajority();
    if (reading?.member !== this.self || this.#membership.own().state !== "alive") return;
    const { agreement } = this.#membership;
    // A lone agent with a link will soon share a swarm. Returning to its own clock would only undo `#giveWayTo`.
    if (agreement.isAlone() && this.#out.links.size > 0) return;
    const rightMs = this.#nowMs + reading.offsetMs;
    // A run that has not ended by the earlier of the two times would seem active again after a step back. The runs of
    // other swarms are not dated by this one's time, so only the right time counts for them.
    const earlierMs = Math.min(this.#nowMs, rightMs);
    const isOpen = (run: RunRecord) =>
      ((run.control.lineage ?? agreement.lineage.id) === agreement.lineage.id ? earlierMs : rightMs) < closedAtMs(run);
    const isBusy = this.runs.hasWork(earlierMs) || this.runs.all().some(isOpen);
    if (isBusy || this.#quorumGate.nextLocalMs() !== NEVER || !agreement.hasQuorum(this.#nowMs)) return;
    this.#membership.foundAnew(rightMs, Math.min(agreement.lineage.bornMs - 1, rightMs));
    if (agreement.view.size > 1) this.#offered = this.#membership.agreement.lineage.id;
    this.#enterLineage(rightMs, localMs);
  }

  /**
   * Sends this agent's full state to a peer. Plans can be large, so runs that do not fit into the final frame are sent
   * ahead of it.
   */
  #sendState(peer: MemberId): void {
    this.#offered = this.#membership.agreement.lineage.id;
    this.runs.forgetOldest(this.#nowMs);
    const batches = inBatches(this.runs.all());
    const last = batches.pop() ?? [];
    for (const runs of batches) this.#out.send(peer, { runs });
    const peerStatus = this.#gossip.peerStatus(this.#time.localMs(this.#nowMs));
    const known = { members: this.#membership.known(), runs: last, forgotten: this.runs.forgotten() };
    this.#out.send(peer, { hello: true, peerStatus, ...this.#membership.agreement.state(), ...known });
  }

  // --- Timers ---

  /**
   * Returns 2 if this agent has a run and otherwise 0, as in `PeerStatus.rank`. A run that is being prepared has no
   * planned end, so it stops counting once no majority has been seen for `forMs`. By default that happens before agents
   * found a new swarm. Otherwise the first founder would be pulled back into the old swarm, which would still look
   * busy.
   */
  #activity(forMs = DISSOLVE_PREPARING_MS - DISSOLVE_MS): ReturnType<Runs["activity"]> {
    const hasWaited = this.#nowMs >= this.#membership.majorityMs + forMs;
    return hasWaited && !this.runs.hasStarted(this.#nowMs) ? 0 : this.runs.activity(this.#nowMs);
  }

  /** Does the work that depends on time. `dueMs` is the local time by which this call should have happened. */
  #turn(dueMs: number, localMs: number): void {
    const idle = this.#activity(DISSOLVE_PREPARING_MS) !== 2;
    const hasWork = this.runs.hasWork(this.#nowMs);
    if (hasWork) this.#membership.agreement.markActive(this.#nowMs);
    this.#membership.agreement.setDemands(this.#lateness.factorAt(localMs), hasWork, this.#nowMs);
    const decides = this.#gossip.isDue(localMs);
    if (this.#membership.turn(this.#time.swarmMs(dueMs), this.#nowMs, idle, this.#roundTripMs, decides))
      this.#sharesChanged();
    const wantsToJoin = !this.#membership.hasRequestedJoin && this.#time.isSynchronised(localMs);
    if (wantsToJoin && this.#threadStart.mayJoin(this.#nowMs, localMs)) {
      this.#followTime(true, localMs);
      this.#weightController.beforeJoinRequest(this.#nowMs);
      this.#membership.requestJoin();
    }
    this.#restarts.resume(this.#nowMs);
    for (const gone of this.#membership.takeGone()) this.#results.linkDown(gone);
    this.#beginWindow(localMs);
    this.#assignments.renewLease(this.#time, this.#nowMs);
    if (this.#nowMs >= this.#dueMs) this.#doWhatIsDue(localMs);
    this.#gossip.turn(localMs, localMs - dueMs);
    // Call `#activity` again, because the code above may have founded a new swarm, which has no run.
    this.#restarts.store(idle || this.#activity(DISSOLVE_PREPARING_MS) !== 2, this.#nowMs);
    this.#scheduleWake(localMs);
  }

  #noteStall(lateMs: number): void {
    const dueMs = this.#nowMs - lateMs;
    if (lateMs > STALL_MS) this.#results.noteStall(dueMs, this.#nowMs);
    this.#problems.noteStall(dueMs, this.#nowMs);
  }

  #noteLease(localMs: number): void {
    const { agreement, hasRequestedJoin } = this.#membership;
    const needsLease = this.runs.hasStarted(this.#nowMs) && this.#leaving.atMs() === NEVER;
    if (!needsLease) return this.#problems.noteIdle();
    if (hasRequestedJoin && agreement.hasLease(this.#nowMs)) return this.#problems.noteLease();
    const isShortOfCpu = this.#lateness.factorAt(localMs) > 1;
    this.#problems.noteNoLease(startOf(agreement.majorityWindow) + WINDOW_MS / 2, isShortOfCpu, this.#nowMs);
  }

  #beginWindow(localMs: number): void {
    const window = windowOf(this.#nowMs);
    if (window <= this.#window) return;
    this.#window = window;
    this.#followWallClocks(localMs);
    if (window % FOLLOW_WINDOWS === 0) this.#roundTripMs = Math.min(this.#time.roundTripMs(), MAX_ROUND_TRIP_MS);
    this.#emitResplit();
    this.#noteLease(localMs);
    this.#weightController.beginWindow(this.#nowMs);
    if (this.#time.isFarOff(localMs)) this.#membership.hasRequestedJoin = false;
    // The clock may jump while the agent generates no load, because nothing depends on its time then.
    const isFree = !this.#membership.hasRequestedJoin || this.#membership.agreement.widthAt(this.#nowMs) === 0;
    if (!isFree && window % FOLLOW_WINDOWS !== 0) return;
    this.#followTime(isFree, localMs);
  }

  #followTime(mayStep: boolean, localMs: number): void {
    if (this.#time.follow(mayStep, localMs)) this.#out.push({ kind: "clock", offsetMs: this.#time.offsetMs });
  }

  #sharesChanged(): void {
    this.runs.lineage = this.#membership.agreement.lineage.id;
    this.#assignments.assignAll(this.#nowMs);
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  #doWhatIsDue(localMs: number): void {
    for (const { input, isAccepted, waitedMs } of this.#quorumGate.turn(this.#nowMs, localMs)) {
      if (isAccepted) this.#publish(input, waitedMs);
      else this.#out.reply(input.token, { kind: "noQuorum" });
    }
    if (!this.#gossip.isSwitchingLineage(localMs)) this.#assignments.announce(this.#publisher.decide(this.#nowMs));
    this.#monitorRuns();
    this.#queue.turn(this.#nowMs);
    this.#phases.turn(this.#nowMs);
    const wasAtMs = this.#leaving.atMs();
    const { handovers, decisions } = this.#assignments;
    handovers.turn(this.#nowMs);
    const mayExit = this.#leaving.turn(this.#nowMs, () => handovers.isHandedOver(this.#nowMs));
    if (this.#leaving.atMs() !== wasAtMs) this.#assignments.assignAll(this.#nowMs);
    if (mayExit) {
      // Flush before exiting: the others may need this agent's latest vote or acknowledgement of a view for a quorum.
      this.#gossip.flush(localMs);
      this.#assignments.handOver(this.#nowMs);
      this.#results.flushReplicas();
      this.#out.spread({ goodbye: true }, null);
      this.#out.push({ kind: "left" });
    }
    this.#finishGathers();
    decisions.turn(this.#nowMs);
    for (const event of this.#runStates.changes(this.#nowMs)) this.#out.emit(event);
    this.#dueMs = Math.min(
      this.#results.nextMs(),
      this.#abortMonitor.nextDueMs(this.#nowMs),
      this.#ceilings.nextMs(this.#nowMs),
      this.#windows.nextMs(this.#nowMs),
      this.#runStates.nextChangeMs(this.#nowMs),
      this.#leaving.nextMs(this.#nowMs),
      handovers.nextMs(this.#nowMs),
      decisions.nextMs(),
      this.#publisher.nextMs(this.#nowMs),
      this.#queue.nextMs(),
      this.#phases.nextMs(),
      this.#time.swarmMs(this.#quorumGate.nextLocalMs()),
    );
  }

  #monitorRuns(): void {
    // Every agent makes these changes for itself, so they go over the links like a peer's, and are not broadcast.
    const runs = this.#ceilings.changes(this.#nowMs);
    if (runs.length > 0) this.#assignments.take({ runs }, this.self, this.#nowMs);
    for (const run of this.#abortMonitor.due(this.#nowMs)) {
      this.#windows.ask(run, this.#nowMs);
      if (this.#results.shouldSkipGather(run.spec.id, this.#nowMs)) continue;
      this.#results.gather(run, false, this.#nowMs).forAbortMonitor = true;
    }
    for (const aborted of this.#windows.turn(this.#nowMs)) this.#assignments.change(aborted, this.#nowMs);
  }

  /** Emits the `resplit` event when the load is actually redivided, not when the change is agreed. */
  #emitResplit(): void {
    const followed = this.#membership.agreement.followed(this.#nowMs);
    if (followed === this.#followed) return;
    this.#followed = followed;
    this.#results.resplit();
    this.#windows.noteResplit(this.#nowMs);
    const share = (followed?.stripeOf(this.self).width ?? 0) / CIRCLE;
    this.#out.emit({ type: "resplit", atMs: this.#nowMs, members: followed?.size ?? 0, share });
  }

  #finishGathers(): void {
    for (const gathering of this.#results.turn(this.#nowMs)) {
      const run = this.runs.get(gathering.run);
      const summary = run && this.#results.summary(gathering, run, this.#nowMs);
      if (summary === null) continue;
      // The run was forgotten while results were collected, or it belongs to another swarm and no report has reached
      // us.
      const isUnknown =
        run === undefined || summary === undefined || (!this.runs.isOurs(run) && summary.agents.reported === 0);
      const folded = gathering.pendingQuery.params.isFolded && ({ isFolded: true } as const);
      const hasExchanges = !isUnknown && (gathering.pendingQuery.params.withExchanges || summary.endedAt !== null);
      const exchanges = hasExchanges && { exchanges: this.#results.exchanges(gathering, summary) };
      for (const token of gathering.tokens) {
        const query = { silent: this.#results.silentIn(gathering), askedAtMs: gathering.askedAtMs, ...exchanges };
        this.#out.reply(token, isUnknown ? { kind: "unknownRun" } : { kind: "summary", summary, ...folded, ...query });
      }
      // A partitioned minority may end a run only if it keeps generating the run's load (`onMinority: hold`).
      const mayEnd = run?.spec.plan.onMinority === "hold" || this.#results.hasQuorum(gathering);
      // The end is recorded at once, because a client that sees "finished" may republish the plan immediately and
      // expects a new run.
      if (isUnknown) continue;
      if (mayEnd && (gathering.forAbortMonitor || summary.state === "finished" || isAfterLoad(summary)))
        this.#assignments.change(this.#abortMonitor.verdict(run, summary, this.#nowMs), this.#nowMs);
      this.#phases.gathered(this.runs.get(gathering.run)!, gathering, summary, this.#nowMs);
    }
  }

  #scheduleWake(localMs: number): void {
    const { agreement } = this.#membership;
    const next = this.#time.localMs(Math.min(this.#dueMs, agreement.nextMs()));
    // The timer is set slightly late, because conversion between the clocks rounds and an early wake-up would be
    // wasted.
    const atMs = Math.max(localMs, Math.min(next + ROUNDING_MS, this.#gossip.nextMs()));
    if (atMs === this.#wakeAtMs) return;
    this.#wakeAtMs = atMs;
    this.#out.push({ kind: "wakeAt", atMs });
  }
}

/** This margin exceeds the floating-point error of adding an offset to a wall-clock time. */
const ROUNDING_MS = 0.001;
