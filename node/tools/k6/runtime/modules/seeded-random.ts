// Makes `randomSeed` produce the same numbers as in k6, which uses Go's math/rand. That is an additive lagged Fibonacci
// generator: each 64-bit word is the sum of the words 607 and 273 positions earlier.

const LENGTH = 607;
const TAP = 273;
const MODULUS = 2 ** 31 - 1;

/** Go mixes every seed with the state that the generator has after this many steps. */
const WARM_UP_STEPS = 7_800_000_000_000n;

let warmState: BigUint64Array | undefined;

/** Computes and caches the state after `WARM_UP_STEPS`. That takes about 100 ms, so call this before load starts. */
export function warmUp(): BigUint64Array {
  return (warmState ??= warmedUp());
}

/** Returns a generator of fractions from 0 up to 1. */
export function seededRandom(seed: number): () => number {
  const warm = warmUp();
  const words = wordsOf(seed, 2 ** 20);
  for (let i = 0; i < LENGTH; i++) words[i]! ^= warm[i]!;
  let [tap, feed] = [0, LENGTH - TAP];
  return function next(): number {
    tap = (tap || LENGTH) - 1;
    feed = (feed || LENGTH) - 1;
    words[feed]! += words[tap]!;
    const fraction = Number(BigInt.asUintN(63, words[feed]!)) / 2 ** 63;
    return fraction < 1 ? fraction : next();
  };
}

/** Returns the initial state for a seed. Each word combines three outputs of the Lehmer generator MINSTD. */
function wordsOf(seed: number, factor: number): BigUint64Array {
  let x = ((Math.trunc(seed) % MODULUS) + MODULUS) % MODULUS || 89_482_311;
  const next = (): number => (x = (x * 48_271) % MODULUS);
  for (let i = 0; i < 20; i++) next();
  // Compute each word as two 32-bit halves, low half first, which is many times faster than using BigInt.
  const halves = new Uint32Array(2 * LENGTH);
  for (let i = 0; i < halves.length; i += 2) {
    const [high, middle] = [next() * factor * factor, next() * factor];
    halves[i] = high ^ middle ^ next();
    halves[i + 1] = (high / 2 ** 32) ^ (middle / 2 ** 32);
  }
  return new BigUint64Array(halves.buffer);
}

/** Jumps ahead by `WARM_UP_STEPS`. The recurrence is linear, so n steps equal x^n modulo its polynomial. */
function warmedUp(): BigUint64Array {
  // Step n, counted from 0, overwrites the word at this index.
  const indexOf = (step: number): number => (((LENGTH - TAP - 1 - step) % LENGTH) + LENGTH) % LENGTH;
  const first = wordsOf(1, 2 ** 10);
  const sequence = new BigUint64Array(2 * LENGTH);
  for (let n = 0; n < sequence.length; n++)
    sequence[n] = n < LENGTH ? first[indexOf(n)]! : sequence[n - LENGTH]! + sequence[n - TAP]!;
  let power = BigUint64Array.of(1n);
  for (const bit of WARM_UP_STEPS.toString(2)) power = squared(power, Number(bit));
  const state = new BigUint64Array(LENGTH);
  const offset = Number(WARM_UP_STEPS % BigInt(LENGTH));
  for (let n = 0; n < LENGTH; n++)
    for (let i = 0; i < LENGTH; i++) state[indexOf(offset + n)]! += power[i]! * sequence[n + i]!;
  return state;
}

/** Squares a polynomial, multiplies it by x to the power of `shift`, and reduces it by x^607 = x^334 + 1. */
function squared(polynomial: BigUint64Array, shift: number): BigUint64Array<ArrayBuffer> {
  const product = new BigUint64Array(2 * LENGTH);
  for (let i = 0; i < polynomial.length; i++)
    for (let j = 0; j < polynomial.length; j++) product[i + j + shift]! += polynomial[i]! * polynomial[j]!;
  for (let n = product.length - 1; n >= LENGTH; n--) {
    product[n - TAP]! += product[n]!;
    product[n - LENGTH]! += product[n]!;
  }
  return product.slice(0, LENGTH);
}
