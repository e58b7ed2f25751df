// Reserves spare iteration numbers for script VUs whose ranges were lost along with every agent that knew them.
//
// No agent can then tell which numbers of those ranges were used, so ranges never hand out a spare number.

import { position } from "./stripe.ts";

/** The lowest spare number. With a lower value, scripts that index a large table by iteration number would skip rows. */
const FIRST_SPARE = 10_000_000;

/** One number of each pair is spare, chosen pseudo-randomly. Otherwise `% length` could skip half of a table's rows. */
export function spareNumber(index: number): number {
  return FIRST_SPARE + 2 * index + (position(index) >>> 31);
}

export function isSpare(number: number): boolean {
  return number >= FIRST_SPARE && number === spareNumber(Math.floor((number - FIRST_SPARE) / 2));
}
