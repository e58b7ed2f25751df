// Sets aside iteration numbers for a script's VUs whose ranges were lost together with every agent that knew them.
//
// No agent can then tell how far those ranges had got, so the spare numbers must be ones that no range ever hands out.

import { position } from "./stripe.ts";

/** No number below this one is spare. With a lower value, scripts that index a large table by it would skip rows. */
const FIRST_SPARE = 10_000_000;

/** Returns the spare one of the pair of numbers with this index. A fixed choice would make `% length` skip half of a table. */
export function spareNumber(index: number): number {
  return FIRST_SPARE + 2 * index + (position(index) >>> 31);
}

export function isSpare(number: number): boolean {
  return number >= FIRST_SPARE && number === spareNumber(Math.floor((number - FIRST_SPARE) / 2));
}
