// Reads a duration in Go's syntax, such as "1h10m" or "300ms", which k6's extensions take.

const MS_PER_UNIT: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5 };
const PART = /(\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h)/gy;

/** Node runs a timer at once if its delay is longer than this, which is almost 25 days. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

export function durationMsOf(given: unknown): number {
  const [, sign, text = ""] = /^([+-]?)(.*)$/s.exec(String(given))!;
  const parts = Array.from(text.matchAll(PART));
  if (text !== "0" && (text === "" || parts.map(([part]) => part).join("") !== text))
    throw new Error(`${JSON.stringify(String(given))} is not a duration such as "300ms" or "1h10m".`);
  const totalMs = parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * MS_PER_UNIT[unit!]!, 0);
  return sign === "-" ? -totalMs : totalMs;
}
