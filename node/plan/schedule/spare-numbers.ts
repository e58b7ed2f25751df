// Reserves spare iteration numbers for a script's VUs whose own numbers were lost with every agent that tracked them.
//
// Nobody can then tell which of those were used. Spare numbers are safe, because they are never assigned normally.

import { position } from "./stripe.ts";

/** The lowest spare number. A lower value would make scripts that index a large table by iteration number skip rows. */
const FIRST_SPARE = 10_000_000;

/** Picks one number of each consecutive pair pseudo-randomly. Always picking odd ones would skew `n % rows.length`. */
export function spareNumber(index: number): number {
  return FIRST_SPARE + 2 * index + (position(index) >>> 31);
}

export function isSpare(number: number): boolean {
  return number >= FIRST_SPARE && number === spareNumber(Math.floor((number - FIRST_SPARE) / 2));
}
