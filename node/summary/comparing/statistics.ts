// Provides the mean, the variance and the quantiles of Student's t.

export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

export function varianceOf(values: readonly number[]): number {
  const middle = mean(values);
  return values.reduce((sum, value) => sum + (value - middle) ** 2, 0) / (values.length - 1);
}

/** Returns the value that Student's t exceeds with the probability `tail` (Abramowitz and Stegun, 26.7.3 and 26.7.4). */
export function studentQuantile(tail: number, degrees: number): number {
  // With t = sqrt(degrees) * tan(angle), the density of the angle is proportional to a power of its cosine.
  const integral = (power: number, angle: number): number => {
    if (power < 2) return power === 0 ? angle : Math.sin(angle);
    return (Math.cos(angle) ** (power - 1) * Math.sin(angle) + (power - 1) * integral(power - 2, angle)) / power;
  };
  const wanted = (1 - 2 * tail) * integral(degrees - 1, Math.PI / 2);
  let angle = Math.PI / 4;
  for (let step = angle / 2; step > 1e-12; step /= 2) angle += integral(degrees - 1, angle) < wanted ? step : -step;
  return Math.sqrt(degrees) * Math.tan(angle);
}

/** With this many degrees of freedom, Student's t stands in for the normal distribution. */
export const NORMAL_DEGREES = 200;

export type Quantile = (degrees: number) => number;

/** Returns `studentQuantile` for one tail, and remembers its results, because each takes thousands of operations. */
export function quantilesAt(tail: number): Quantile {
  const known: number[] = [];
  return (degrees) => (known[degrees] ??= studentQuantile(tail, degrees));
}
