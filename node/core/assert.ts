// The core states its invariants as assertions. A broken one means that the core has a bug, and that nothing it decides
// from then on can be trusted, so nobody may catch the error and carry on. What a peer or a user sends is never asserted:
// it is validated and refused, or else one bad frame could end every agent.

export class BrokenInvariant extends Error {
  override readonly name = "BrokenInvariant";
}

/** `invariant` is a sentence that says what must be true. It is a constant, so an assertion that holds builds no text. */
export function assert(holds: unknown, invariant: string): asserts holds {
  if (!holds) throw new BrokenInvariant(invariant);
}
