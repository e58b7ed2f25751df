// Adds floating-point sums without rounding, so that a total does not depend on the order of its terms.

export interface ExactSum {
  /** This is the total, rounded to a finite double. */
  readonly sum: number;
  /**
   * This is the total as an odd hexadecimal integer and a power of two, such as "-1a3p-60". It is absent if `sum` is
   * exact, as it is for whole numbers below 2^53.
   */
  readonly exact?: string;
}

/** This stands for `mantissa * 2 ** exponent`. */
type Scaled = readonly [mantissa: bigint, exponent: number];

/** Every double is a multiple of 2^-1074. */
const MIN_EXPONENT = -1074;
/** The largest exponent that a sum may have. Even a sum of 2^76 doubles stays below 2^1100. */
const MAX_EXPONENT = 1100;
const EXACT = /^-?[1-9a-f][0-9a-f]{0,543}p-?\d{1,4}$/;

const view = new DataView(new ArrayBuffer(8));

/** Clamps a value to the finite range. NaN and -0 become 0, so that equal results are represented equally. */
export function finite(value: number): number {
  return Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, value)) || 0;
}

export function addExactly(a: ExactSum, b: ExactSum): ExactSum {
  if (a.exact === undefined && b.exact === undefined) {
    const sum = a.sum + b.sum;
    // Subtracting the larger term is exact, so both tests hold only if the addition did not round.
    if (sum - a.sum === b.sum && sum - b.sum === a.sum) return { sum };
  }
  const [left, leftExponent] = scaled(a);
  const [right, rightExponent] = scaled(b);
  const exponent = Math.min(leftExponent, rightExponent);
  return rounded([(left << BigInt(leftExponent - exponent)) + (right << BigInt(rightExponent - exponent)), exponent]);
}

/** Reads the `exact` text of a sum. Returns null if no sum of doubles could have that value. */
export function parseExact(exact: string): ExactSum | null {
  if (!EXACT.test(exact)) return null;
  const [mantissa, exponent] = scaled({ sum: 0, exact });
  if (exponent < MIN_EXPONENT || exponent + bitLength(mantissa) > MAX_EXPONENT) return null;
  return rounded([mantissa, exponent]);
}

function scaled({ sum, exact }: ExactSum): Scaled {
  if (exact !== undefined) {
    const [digits, exponent] = exact.replace(/^-/, "").split("p");
    const magnitude = BigInt(`0x${digits}`);
    return [exact[0] === "-" ? -magnitude : magnitude, Number(exponent)];
  }
  if (sum === 0) return [0n, 0];
  view.setFloat64(0, Math.abs(finite(sum)));
  const biased = view.getUint16(0) >>> 4;
  const magnitude = BigInt.asUintN(52, view.getBigUint64(0)) | (biased === 0 ? 0n : 1n << 52n);
  return [sum < 0 ? -magnitude : magnitude, MIN_EXPONENT + Math.max(0, biased - 1)];
}

/** Normalises a value, so that equal sums have the same representation whatever the order of their additions. */
function rounded([value, valueExponent]: Scaled): ExactSum {
  if (value === 0n) return { sum: 0 };
  const zeros = bitLength(value & -value) - 1;
  const mantissa = value >> BigInt(zeros);
  const exponent = valueExponent + zeros;
  const bits = bitLength(mantissa);
  // Cut the mantissa to 64 bits, so that it converts to a finite number. The last bit is set to round ties correctly.
  const cut = Math.max(0, bits - 64);
  const sum = Number((mantissa >> BigInt(cut)) | 1n) * 2 ** (exponent + cut);
  if (bits <= 53 && Number.isFinite(sum)) return { sum };
  return { sum: finite(sum), exact: `${mantissa.toString(16)}p${exponent}` };
}

function bitLength(value: bigint): number {
  const digits = (value < 0n ? -value : value).toString(16);
  return 4 * digits.length - (Math.clz32(Number.parseInt(digits[0]!, 16)) - 28);
}
