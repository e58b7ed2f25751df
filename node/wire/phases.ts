// Converts a run's setup and teardown state, absences, abort reason and console lines to and from their wire form.

import type { Frame } from "../core/frame.ts";
import { LOGS, MAX_PHASE_ATTEMPTS, MAX_REASON_LENGTH } from "../core/limits.ts";
import { ABORT_CAUSES, type Absence, LOG_LEVELS, type PhaseRecord, type RunControl } from "../core/records.ts";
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
  text,
  texts,
  timeMs,
} from "./check.ts";

const OUTCOMES = [null, "passed", "failed", "aborted"] as const;

type Phases = Pick<RunControl, "abort" | "setup" | "teardown" | "absences">;
type Logs = NonNullable<Frame["logs"]>;

export function phasesToWire({ abort, setup, teardown, absences }: Phases): Loose {
  return {
    abort: abort && { ...abort, cause: ABORT_CAUSES.indexOf(abort.cause) },
    setup: setup && phaseToWire(setup),
    teardown: teardown && phaseToWire(teardown),
    absences: absences && {
      members: absences.map(({ member }) => member),
      fromMs: absences.map(({ fromMs }) => fromMs),
      untilMs: absences.map(({ untilMs }) => (untilMs === Number.POSITIVE_INFINITY ? 0 : untilMs)),
    },
  };
}

function phaseToWire({ result, ...attempt }: PhaseRecord): Loose {
  return { ...attempt, ...result, outcome: OUTCOMES.indexOf(result?.outcome ?? null) };
}

export function phasesFromWire(control: Loose, isAborted: boolean): Phases {
  const [abort, setup, teardown] = ["abort", "setup", "teardown"].map((field) => message(control, field));
  if (abort && !isAborted) throw invalid("a run that was not aborted has the reason of an abort");
  const absences = absencesFromWire(message(control, "absences"));
  return {
    ...(abort && {
      abort: {
        cause: choice(abort, "cause", ABORT_CAUSES),
        reason: text(abort, "reason", MAX_REASON_LENGTH),
        ...(abort["exception"] === true && { exception: true }),
      },
    }),
    ...(setup && { setup: phaseFromWire(setup, MAX_SETUP_DATA_BYTES) }),
    ...(teardown && { teardown: phaseFromWire(teardown, 0) }),
    ...(absences.length > 0 && { absences }),
  };
}

function phaseFromWire(wire: Loose, maxDataBytes: number): PhaseRecord {
  const attempt = {
    attempt: count(wire, "attempt", MAX_PHASE_ATTEMPTS),
    member: identifier(wire, "member"),
    beganAtMs: timeMs(wire, "beganAtMs"),
  };
  const outcome = choice(wire, "outcome", OUTCOMES);
  if (outcome === null) return attempt;
  const data = text(wire, "data", maxDataBytes);
  if (Buffer.byteLength(data) > maxDataBytes) throw invalid("the result of a setup is too large");
  const endedAtMs = timeMs(wire, "endedAtMs");
  const result = { outcome, endedAtMs, data: data || null, error: text(wire, "error", MAX_REASON_LENGTH) };
  return { ...attempt, result: wire["timedOut"] === true ? { ...result, timedOut: true } : result };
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
