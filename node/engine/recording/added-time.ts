// Computes the most that the generator can have added to the times of one request. It reads no clock and no state of the
// thread, so the result follows from the arguments alone.

import assert from "node:assert/strict";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { MIN_STALL_MS } from "../../timing/stalls.ts";

/** If a request has left within this time, all of that counts as the generator's own work. */
const MAX_SENDING_WORK_MS = 2 * MIN_STALL_MS;

/** The instants of an exchange, each with its doubt. */
export type Instants = Pick<
  Exchange,
  "startMs" | "setup" | "writtenMs" | "sentByMs" | "firstByteMs" | "firstByteDoubtMs" | "eventDoubtMs" | "endMs"
>;

/** What is recorded for the end of a request, and what may have delayed that end. */
export interface End {
  /** The part of the exchange that counts as its duration. */
  readonly durationMs: number;
  /** The receiving phase starts this much before `firstByteMs`, because of the doubt about that time. */
  readonly earlyMs: number;
  /** The last byte may have arrived this much before `endMs`. */
  readonly lateMs: number;
  /** The target may have had to wait this long for the thread to read. */
  readonly blockedMs: number;
}

export interface AddedTime {
  /** This is for connecting and the TLS handshake. */
  readonly toSetupMs: number;
  /** This is for the times of the first byte and of events. */
  readonly toArrivalMs: number;
  readonly toDurationMs: number;
  /** This is for every time but those of the setup. */
  readonly toAnyMs: number;
}

/** Returns for how much of a period the thread was stalled. */
type Stalls = (fromMs: number, toMs: number) => number;

export function addedTimeOf(instants: Instants, end: End, stalledBetween: Stalls): AddedTime {
  const { startMs, setup, writtenMs, sentByMs = 0, firstByteMs, firstByteDoubtMs = 0, eventDoubtMs, endMs } = instants;
  const { durationMs, earlyMs, lateMs, blockedMs } = end;
  assert(lateMs >= 0 && blockedMs >= 0 && firstByteDoubtMs >= 0, "a doubt is never negative");

  const connectMs = startMs + (setup?.blockedMs ?? 0);
  const readyMs = setup ? connectMs + setup.connectingMs + setup.tlsMs : startMs;
  const sentMs = Math.max(writtenMs, sentByMs);
  const toSetupMs = setup ? (setup.addedMs ?? stalledBetween(connectMs, readyMs)) : 0;

  const untilSent = (fromMs: number): number => {
    // A plan's duration begins before the setup, and a script's after it.
    const inSetupMs = stalledBetween(fromMs, connectMs) + Math.max(0, Math.min(toSetupMs, readyMs - fromMs));
    const sendingFromMs = Math.max(fromMs, readyMs);
    // Work that is too short for a stall still adds to the other delays. But a long sending may be a wait for the target,
    // and so may one without a response, which ends with a broker's acknowledgement.
    const isOwnWork = firstByteMs > 0 && sentMs - sendingFromMs < MAX_SENDING_WORK_MS;
    return inSetupMs + (isOwnWork ? Math.max(0, sentMs - sendingFromMs) : stalledBetween(sendingFromMs, sentMs));
  };

  // The time to a first event includes connecting, and the wait for a first byte does not.
  const awaitedFromMs = eventDoubtMs === undefined ? writtenMs || endMs : startMs;
  const toArrivalMs = untilSent(awaitedFromMs) + Math.max(firstByteDoubtMs, eventDoubtMs ?? 0);
  const toSendingMs = untilSent(endMs - durationMs);
  const toDurationMs = Math.min(durationMs, toSendingMs + blockedMs + lateMs);
  const toReceivingMs = Math.min(durationMs, earlyMs + blockedMs + lateMs);
  // Sending and waiting together are the time to the first byte.
  const toAnyMs = Math.max(toArrivalMs, toSendingMs + firstByteDoubtMs, toDurationMs, toReceivingMs);

  // A NaN would compare as below every limit, and the request would pass as exact.
  assert(toAnyMs >= 0 && !Number.isNaN(toSetupMs), "every bound is a number");
  return { toSetupMs, toArrivalMs, toDurationMs, toAnyMs };
}
