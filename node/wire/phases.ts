// Converts a run's phases, starts of scenarios, absences, abort reason and console lines to and from their wire form.

import type { Frame } from "../core/frame.ts";
import { LOGS, MAX_PHASE_ATTEMPTS, MAX_REASON_LENGTH } from "../core/limits.ts";
import {
  ABORT_CAUSES,
  type Absence,
  LOG_LEVELS,
  type PhaseRecord,
  type Renewal,
  type RunControl,
  type ScenarioStart,
} from "../core/records.ts";
import { MAX_SETUP_DATA_BYTES } from "../plan/phase-limits.ts";
import {
  choice,
  count,
  counts,
  identifier,
  invalid,
  type Loose,
  message,
  messages,
  required,
  text,
  texts,
  timeMs,
} from "./check.ts";

const OUTCOMES = [null, "passed", "failed", "aborted", "incomplete"] as const;

type Phases = Pick<RunControl, "abort" | "setup" | "renewal" | "teardown" | "absences" | "starts">;
type Logs = NonNullable<Frame["logs"]>;

export function phasesToWire({ abort, setup, renewal, teardown, absences }: Phases): Loose {
  return {
    abort: abort && { ...abort, cause: ABORT_CAUSES.indexOf(abort.cause) },
    setup: setup && phaseToWire(setup),
    renewal: renewal && renewalToWire(renewal),
    teardown: teardown && phaseToWire(teardown),
    absences: absences && {
      members: absences.map(({ member }) => member),
      fromMs: absences.map(({ fromMs }) => fromMs),
      untilMs: absences.map(({ untilMs }) => (untilMs === Number.POSITIVE_INFINITY ? 0 : untilMs)),
    },
  };
}

function phaseToWire({ result, ...attempt }: PhaseRecord): Loose {
  return {
    ...attempt,
    ...result,
    outcome: OUTCOMES.indexOf(result?.outcome ?? null),
  };
}

function renewalToWire({ latest, value, ...rest }: Renewal): Loose {
  const ofValue = value && { valueAttempt: value.attempt, valueBeganAtMs: value.beganAtMs, data: value.data };
  return { ...rest, ...ofValue, latest: phaseToWire(latest) };
}

export function phasesFromWire(control: Loose, isAborted: boolean): Phases {
  const [abort, setup, teardown] = ["abort", "setup", "teardown"].map((field) => message(control, field));
  if (abort && !isAborted) throw invalid("a run that was not aborted has the reason of an abort");
  const absences = absencesFromWire(message(control, "absences"));
  const renewal = message(control, "renewal");
  const starts = startsFromWire(messages(control, "starts"));
  return {
    ...(abort && {
      abort: {
        cause: choice(abort, "cause", ABORT_CAUSES),
        reason: text(abort, "reason", MAX_REASON_LENGTH),
        ...(abort["exception"] === true && { exception: true }),
      },
    }),
    ...(setup && { setup: phaseFromWire(setup, MAX_SETUP_DATA_BYTES) }),
    ...(renewal && { renewal: renewalFromWire(renewal) }),
    ...(teardown && { teardown: phaseFromWire(teardown, 0) }),
    ...(starts.length > 0 && { starts }),
    ...(absences.length > 0 && { absences }),
  };
}

function renewalFromWire(wire: Loose): Renewal {
  const attempt = count(wire, "valueAttempt");
  const failedOn = text(wire, "failedOn");
  const value = { attempt, beganAtMs: timeMs(wire, "valueBeganAtMs"), data: dataOf(wire, MAX_SETUP_DATA_BYTES) };
  return {
    latest: phaseFromWire(required(wire, "latest"), 0, Number.MAX_SAFE_INTEGER),
    passed: count(wire, "passed"),
    failed: count(wire, "failed"),
    error: text(wire, "error", MAX_REASON_LENGTH),
    ...(failedOn !== "" && { failedOn }),
    ...(attempt > 0 && { value }),
  };
}

function startsFromWire(list: readonly Loose[]): ScenarioStart[] {
  const starts = list.map((wire) => ({
    scenario: count(wire, "scenario"),
    startTimeMs: count(wire, "startTimeMs"),
    author: identifier(wire, "author"),
    ...(wire["isAgreed"] === true && ({ isAgreed: true } as const)),
  }));
  if (starts.some(({ scenario }, i) => scenario <= (starts[i - 1]?.scenario ?? -1)))
    throw invalid("the starts of a run's scenarios are not in order");
  return starts;
}

function dataOf(wire: Loose, maxBytes: number): string | null {
  const data = text(wire, "data", maxBytes);
  if (Buffer.byteLength(data) > maxBytes) throw invalid("the result of a setup is too large");
  return data || null;
}

function phaseFromWire(wire: Loose, maxDataBytes: number, maxAttempt = MAX_PHASE_ATTEMPTS): PhaseRecord {
  const attempt = {
    attempt: count(wire, "attempt", maxAttempt),
    member: identifier(wire, "member"),
    beganAtMs: timeMs(wire, "beganAtMs"),
  };
  const outcome = choice(wire, "outcome", OUTCOMES);
  if (outcome === null) return attempt;
  const data = dataOf(wire, maxDataBytes);
  const endedAtMs = timeMs(wire, "endedAtMs");
  const result = { outcome, endedAtMs, data, error: text(wire, "error", MAX_REASON_LENGTH) };
  const ofSetup = message(wire, "outcomes");
  const outcomes = ofSetup && { hashes: counts(ofSetup, "hashes"), isInDoubt: ofSetup["isInDoubt"] === true };
  const timedOut = wire["timedOut"] === true && ({ timedOut: true } as const);
  const inPromise = wire["inPromise"] === true && ({ inPromise: true } as const);
  return { ...attempt, result: { ...result, ...timedOut, ...inPromise, ...(outcomes && { outcomes }) } };
}

function absencesFromWire(wire: Loose | null): Absence[] {
  if (wire === null) return [];
  const [members, from, until] = [texts(wire, "members"), counts(wire, "fromMs"), counts(wire, "untilMs")];
  const isSorted = members.every((member, i) => member > (members[i - 1] ?? ""));
  if (!isSorted || from.length !== members.length || until.length !== members.length)
    throw invalid("a run's absences are incomplete or not in order");
  return members.map((member, i) => ({ member, fromMs: from[i]!, untilMs: until[i] || Number.POSITIVE_INFINITY }));
}

export function logsToWire({ run, lines }: Logs): Loose {
  return { run, lines: lines.map((line) => ({ ...line, level: LOG_LEVELS.indexOf(line.level) })) };
}

export function logsFromWire(wire: Loose): Logs {
  const lines = messages(wire, "lines").map((line) => ({
    member: identifier(line, "member"),
    atMs: timeMs(line, "atMs"),
    level: choice(line, "level", LOG_LEVELS),
    text: text(line, "text", LOGS.maxLength),
  }));
  return { run: identifier(wire, "run"), lines };
}
