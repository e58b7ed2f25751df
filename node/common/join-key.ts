// Makes the idempotency keys that loadswarm's own clients send, one for each command.

/**
 * The prefix of an idempotency key that lets a request join a running test. If the same plan is already running, the
 * request returns that run instead of starting one. This lets several jobs that publish one plan share a run. A queued
 * plan never joins one. Like any idempotency key, such a key starts at most one run.
 */
const PREFIX = "join:";

/** Avoids `crypto.randomUUID`, which browsers offer only over HTTPS. */
export function newJoinKey(): string {
  return PREFIX + crypto.getRandomValues(new Uint32Array(4)).join("-");
}

export function isJoinKey(key: string | null): boolean {
  return key?.startsWith(PREFIX) === true;
}
