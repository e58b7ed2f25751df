// This file decides how often agents send frames and heartbeats: in every window while the swarm is active, and only in
// every `IDLE_HEARTBEAT_WINDOWS`-th window while it is idle.
//
// Each frame carries the window from which its sender would be idle, and the latest such window applies to all members.
// Activity at any agent therefore makes the whole swarm active as fast as gossip spreads.

import {
  IDLE_AFTER_WINDOWS,
  IDLE_HEARTBEAT_WINDOWS,
  startOf,
  MAX_CLOCK_UNCERTAINTY_MS,
  ACTIVATING_WINDOWS,
  WINDOW_MS,
  windowOf,
} from "../../limits.ts";

/** The next frame of an idle agent may arrive this much later than that of an active one. */
const IDLE_SLACK_MS = (IDLE_HEARTBEAT_WINDOWS - 1) * WINDOW_MS;
/** A peer may enter idle mode this much earlier than announced, which covers the clock difference plus a margin. */
const EARLY_MS = MAX_CLOCK_UNCERTAINTY_MS + WINDOW_MS;

/** Tracks whether a lineage is idle. All times are in that lineage's swarm time. */
export class IdleMode {
  #idleFrom: number;
  #activatedWindow = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number) {
    this.#idleFrom = windowOf(nowMs) + IDLE_AFTER_WINDOWS;
  }

  /** Returns the first window of idle mode, assuming that there is no further activity. */
  get idleFrom(): number {
    return this.#idleFrom;
  }

  /** Returns the window in which this agent last left idle mode. */
  get activatedWindow(): number {
    return this.#activatedWindow;
  }

  isIdle(nowMs: number): boolean {
    return windowOf(nowMs) >= this.#idleFrom;
  }

  /** Returns true just after idle mode has ended, while the members are waiting for a fresh majority. */
  isActivating(nowMs: number): boolean {
    return windowOf(nowMs) < this.#activatedWindow + ACTIVATING_WINDOWS;
  }

  /** Records local activity. */
  markActive(nowMs: number): "activated" | "unchanged" {
    return this.hear(Number.POSITIVE_INFINITY, nowMs);
  }

  /** Merges the `idleFrom` window that a peer announced. */
  hear(idleFrom: number, nowMs: number): "activated" | "unchanged" {
    const window = windowOf(nowMs);
    const until = Math.min(idleFrom, window + IDLE_AFTER_WINDOWS);
    if (until <= this.#idleFrom) return "unchanged";
    const activates = this.isIdle(nowMs) && until > window;
    this.#idleFrom = until;
    if (activates) this.#activatedWindow = window;
    return activates ? "activated" : "unchanged";
  }

  /** Returns true if members send a heartbeat in this window. */
  isHeartbeatWindow(window: number): boolean {
    return window < this.#idleFrom || window % IDLE_HEARTBEAT_WINDOWS === 0;
  }

  /** Returns the start of the latest window that has a heartbeat even in idle mode. */
  lastIdleHeartbeatMs(nowMs: number): number {
    const window = windowOf(nowMs);
    return startOf(window - (window % IDLE_HEARTBEAT_WINDOWS));
  }

  /** Returns the start of the next window in which a heartbeat is due. */
  nextHeartbeatMs(nowMs: number): number {
    const next = windowOf(nowMs) + 1;
    return next < this.#idleFrom ? startOf(next) : this.lastIdleHeartbeatMs(nowMs) + IDLE_HEARTBEAT_WINDOWS * WINDOW_MS;
  }
}

/**
 * Returns how much later than usual a peer's next frame may arrive, given the `idleFrom` window that it just announced.
 */
export function slackOf(idleFrom: number, nowMs: number): number {
  return windowOf(nowMs + EARLY_MS) + 1 >= idleFrom ? IDLE_SLACK_MS : 0;
}
