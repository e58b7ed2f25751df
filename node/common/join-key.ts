// Makes the idempotency keys that loadswarm's own clients send, one for each command.

/**
 * Like any idempotency key, a key with this prefix starts at most one run. But if the same plan is already running, the
 * request returns the existing run, as a request without a key does. Several jobs that publish one plan therefore still
 * share a run.
 */
const PREFIX = "join:";

/** Avoids `crypto.randomUUID`, which browsers offer only over HTTPS. */
export function newJoinKey(): string {
  return PREFIX + crypto.getRandomValues(new Uint32Array(4)).join("-");
}

export function isJoinKey(key: string | null): boolean {
  return key?.startsWith(PREFIX) === true;
}
