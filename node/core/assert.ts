// Assertions for the core's invariants. A failed assertion is a bug after which no decision can be trusted, so the
// error must never be caught and ignored. Input from peers and users is validated instead of asserted, or else one bad
// frame could crash every agent.

export class BrokenInvariant extends Error {
  override readonly name = "BrokenInvariant";
}

/** `invariant` says what must be true. Pass a constant string, so that a passing assertion builds no message. */
export function assert(holds: unknown, invariant: string): asserts holds {
  if (!holds) throw new BrokenInvariant(invariant);
}
