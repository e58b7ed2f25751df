// Makes the idempotency keys that loadswarm's own clients send, one for each command.

/**
 * The prefix of an idempotency key that may join a running test. Like any idempotency key, it starts at most one run.
 * But if the same plan is already running, the request returns that run, so several jobs that publish one plan share a
 * run.
 */
const PREFIX = "join:";

/** Avoids `crypto.randomUUID`, which browsers offer only over HTTPS. */
export function newJoinKey(): string {
  return PREFIX + crypto.getRandomValues(new Uint32Array(4)).join("-");
}

export function isJoinKey(key: string | null): boolean {
  return key?.startsWith(PREFIX) === true;
}
