// Reserves spare iteration numbers for a script's VUs, in case all agents that tracked a VU's own numbers are lost.
//
// Nobody then knows which of the VU's numbers were used. Spare numbers are safe, because they are never assigned
// normally: half of the numbers above ten million are spare. A VU takes one only after it has waited 2 s for its own, and
// then at most one per millisecond.

import { position } from "./stripe.ts";

/** The lowest spare number. A lower value would make scripts that index a large table by iteration number skip rows. */
const FIRST_SPARE = 10_000_000;

/** Picks one number of each consecutive pair pseudo-randomly. Picking only odd numbers would skew `n % rows.length`. */
export function spareNumber(index: number): number {
  return FIRST_SPARE + 2 * index + (position(index) >>> 31);
}

export function isSpare(number: number): boolean {
  return number >= FIRST_SPARE && number === spareNumber(Math.floor((number - FIRST_SPARE) / 2));
}
