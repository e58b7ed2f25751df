// Converts run records to and from their wire form. Every received plan is parsed and validated again.

import { LoadswarmError } from "../common/errors.ts";
import { webLinkOf } from "../common/web-link.ts";
import type { ForgottenRun, SkippedRun, UnreadableRun } from "../core/frame.ts";
import { MAX_ACTIVE_RUNS, MAX_ENDED_RUNS, MAX_GRAFANA_URL_LENGTH } from "../core/limits.ts";
import { ACTION_KINDS, type Grafana, type RunControl, type RunRecord } from "../core/records.ts";
import { MAX_UNREADABLE_REASON_LENGTH } from "../core/runs/unreadable-record.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";
import { parseCanonical } from "../plan/parse.ts";
import { CEILING_KINDS, lowestOf } from "../plan/schedule/ceilings.ts";
import { areRampsBounded, MAX_FACTOR, type Ramp, SPAWN_RATES, whyNotScaled } from "../plan/schedule/scaling.ts";
import { placedPlan } from "../plan/schedule/vu-placement.ts";
import type { Plan } from "../plan/types.ts";
import {
  choice,
  count,
  counts,
  identifier,
  invalid,
  type Loose,
  message,
  messages,
  number,
  required,
  text,
  texts,
  timeMs,
} from "./check.ts";
import { decisionFromWire, decisionToWire } from "./decisions.ts";
import { phasesFromWire, phasesToWire } from "./phases.ts";
import { MAX_PLAN_BYTES, planHash } from "./plan-hash.ts";

const STOP_REASONS = [null, "stopped", "aborted", "finished"] as const;

export function runToWire({ spec, control }: RunRecord): Loose {
  const { plan: _parsed, refusal: _own, ...sent } = spec;
  const stopReason = STOP_REASONS.indexOf(control.stopReason);
  const decisions = control.decisions?.map(decisionToWire);
  const actions = control.actions?.map((one) => ({ ...one, kind: ACTION_KINDS.indexOf(one.kind) }));
  const unreadable = control.unreadable?.map(({ member, reason }) => ({ id: member, reason }));
  const ceilings = control.ceilings?.map((one) => ({ ...one, kind: CEILING_KINDS.indexOf(one.kind) }));
  return {
    ...sent,
    control: { ...control, stopReason, decisions, actions, unreadable, ceilings, ...phasesToWire(control) },
  };
}

/** Thrown for a plan that is invalid in this version but might be valid in a newer one. */
export class UnknownPlan extends LoadswarmError {
  constructor(what: string) {
    super("WIRE_INVALID", what, "upgrade all agents before publishing plans that use new features");
  }
}

/** Thrown for a run of a newer release. The others know that, and give this agent no share. */
export class NewerPlan extends UnknownPlan {}

export function skippedFromWire(wire: Loose, { message: why }: UnknownPlan): SkippedRun {
  return {
    run: identifier(wire, "id"),
    reason: `it cannot read the run: ${why}`.slice(0, MAX_UNREADABLE_REASON_LENGTH),
    notAfterMs: timeMs(wire, "notAfterMs"),
    control: controlFromWire(required(wire, "control")),
  };
}

export function unreadableFromWire(wire: Loose): UnreadableRun {
  return { run: identifier(wire, "id"), reason: text(wire, "reason", MAX_UNREADABLE_REASON_LENGTH) };
}

export function runFromWire(wire: Loose): RunRecord {
  const level = count(wire, "level");
  // This comes first, so that a newer release may change anything else in its runs.
  if (level > PROTOCOL_LEVEL) throw new NewerPlan("an agent of a newer release has published it");
  const control = controlFromWire(required(wire, "control"));
  const received = { document: text(wire, "document", MAX_PLAN_BYTES), planHash: identifier(wire, "planHash") };
  if (planHash(received.document) !== received.planHash) throw invalid("a plan does not match its hash");
  const plan = placedPlan(planOf(received.document, received.planHash));
  const permit = text(wire, "permit");
  const grafana = message(wire, "grafana");
  const origins = texts(wire, "origins");
  if (!origins.every((origin) => URL.parse(origin)?.hostname)) throw invalid("an origin of a run is not a URL");
  if (
    control.starts?.some(({ scenario, startTimeMs }) => startTimeMs > (plan.scenarios[scenario]?.after?.latestMs ?? -1))
  )
    throw invalid("a scenario has a start that its plan does not allow");
  if (control.crossing !== undefined && plan.thresholds[control.crossing.threshold]?.windowMs === undefined)
    throw invalid("a run was aborted by a window that its plan does not have");
  if (control.scaling !== undefined) {
    const maxFactor = Math.max(0, ...control.scaling.factors.map(({ factor }) => factor));
    const why = whyNotScaled(plan, maxFactor);
    if (why !== null) throw invalid(`a run is scaled by ${maxFactor}: ${why}`);
    if (!areRampsBounded(plan, control.scaling.factors)) throw invalid("a ramp exceeds the factors of its run");
  }
  return {
    spec: {
      id: identifier(wire, "id"),
      plan,
      ...received,
      author: identifier(wire, "author"),
      publishedAtMs: timeMs(wire, "publishedAtMs"),
      notAfterMs: timeMs(wire, "notAfterMs"),
      ...(level > 0 && { level }),
      ...(permit === "" ? {} : { permit }),
      ...(origins.length > 0 && { origins }),
      ...(grafana && { grafana: grafanaFromWire(grafana) }),
    },
    control,
  };
}

function grafanaFromWire(wire: Loose): Grafana {
  const url = text(wire, "url", MAX_GRAFANA_URL_LENGTH);
  if (webLinkOf(url) === null) throw invalid("the Grafana of a run is not an HTTP URL without a login");
  return { url, pushMs: timeMs(wire, "pushMs") };
}

function crossingFromWire(wire: Loose, stopReason: RunControl["stopReason"]): NonNullable<RunControl["crossing"]> {
  if (stopReason !== "aborted") throw invalid("a run that was not aborted has a crossed window");
  return {
    threshold: count(wire, "threshold"),
    value: number(wire, "value", -Number.MAX_VALUE, Number.MAX_VALUE),
    windowMs: timeMs(wire, "windowMs"),
  };
}

function controlFromWire(wire: Loose): RunControl {
  const stopReason = choice(wire, "stopReason", STOP_REASONS);
  const stopAtMs = timeMs(wire, "stopAtMs") || null;
  if ((stopAtMs === null) !== (stopReason === null)) throw invalid("a stop needs both its time and its reason");
  const interruptedAtMs = timeMs(wire, "interruptedAtMs");
  const [place, turnAtMs] = [timeMs(wire, "place"), timeMs(wire, "turnAtMs")];
  if (turnAtMs > 0 && place === 0) throw invalid("a run has had its turn without a place in the queue");
  const crossing = message(wire, "crossing");
  const scaling = message(wire, "scaling");
  const decisions = messages(wire, "decisions").map(decisionFromWire);
  const actions = messages(wire, "actions").map((one) => ({
    kind: choice(one, "kind", ACTION_KINDS),
    by: identifier(one, "by"),
    atMs: timeMs(one, "atMs"),
  }));
  const unreadable = messages(wire, "unreadable")
    .map(unreadableFromWire)
    .map(({ run: member, reason }) => ({ member, reason }));
  const ceilings = messages(wire, "ceilings").map((one) => ({
    kind: choice(one, "kind", CEILING_KINDS),
    limit: number(one, "limit", Number.MIN_VALUE, Number.MAX_VALUE),
    agent: identifier(one, "agent"),
  }));
  return {
    sequence: count(wire, "sequence"),
    author: identifier(wire, "author"),
    startAtMs: timeMs(wire, "startAtMs") || null,
    lineage: text(wire, "lineage") || null,
    stopAtMs,
    stopReason,
    ...(place > 0 && { place }),
    ...(crossing && { crossing: crossingFromWire(crossing, stopReason) }),
    ...(turnAtMs > 0 && { turnAtMs }),
    ...(interruptedAtMs > 0 && { interruptedAtMs }),
    ...(scaling === null ? {} : { scaling: scalingFromWire(scaling) }),
    ...(decisions.length > 0 && { decisions }),
    ...(actions.length > 0 && { actions }),
    ...(unreadable.length > 0 && { unreadable }),
    ...(ceilings.length > 0 && { ceilings: lowestOf(ceilings) }),
    ...phasesFromWire(wire, stopReason === "aborted"),
  };
}

function scalingFromWire(wire: Loose): NonNullable<RunControl["scaling"]> {
  const factors = messages(wire, "factors").map((one) => ({
    fromMs: timeMs(one, "fromMs"),
    factor: number(one, "factor", 0, MAX_FACTOR),
    ...rampFromWire(message(one, "ramp")),
  }));
  if (factors.some(({ fromMs }, i) => fromMs < (factors[i - 1]?.fromMs ?? 0)))
    throw invalid("a run's rate changes are not in order");
  return { orderedAtMs: timeMs(wire, "orderedAtMs"), factors };
}

export function forgottenFromWire(wire: Loose): ForgottenRun {
  return { id: identifier(wire, "id"), endedMs: timeMs(wire, "endedMs") };
}

/**
 * Caches validated plans by hash, because every full-state frame repeats the plans of all runs. The references are weak
 * because a parsed plan can take 8 MiB.
 */
const knownPlans = new Map<string, WeakRef<Plan>>();
const MAX_KNOWN_PLANS = MAX_ACTIVE_RUNS + MAX_ENDED_RUNS;

function planOf(document: string, hash: string): Plan {
  const known = knownPlans.get(hash)?.deref();
  if (known !== undefined) return known;
  // Only canonical JSON is parsed, so that a peer cannot make this agent spend seconds on a megabyte of YAML.
  const parsed = parseCanonical(document, { isPublished: true });
  if (parsed === null) throw invalid("a plan is not in canonical form");
  if (!parsed.ok) throw new UnknownPlan(`a plan is invalid: ${parsed.faults[0]?.path} ${parsed.faults[0]?.message}`);
  rememberPlan(hash, parsed.plan);
  return parsed.plan;
}

/** Caches a parsed plan. Agents also call this when publishing, to avoid parsing the plan again when it comes back. */
export function rememberPlan(hash: string, plan: Plan): void {
  if (knownPlans.get(hash)?.deref() !== undefined) return;
  if (knownPlans.size >= MAX_KNOWN_PLANS) knownPlans.delete(knownPlans.keys().next().value!);
  knownPlans.set(hash, new WeakRef(plan));
}

function rampFromWire(wire: Loose | null): { ramp?: Ramp } {
  if (wire === null) return {};
  const [scenarios, from, to] = [wire["scenarios"] as string[], counts(wire, "from"), counts(wire, "to")];
  if (from.length !== scenarios.length || to.length !== scenarios.length) throw invalid("a ramp lacks numbers of VUs");
  return { ramp: { scenarios, from, to, spawnRate: number(wire, "spawnRate", SPAWN_RATES.min, SPAWN_RATES.max) } };
}
