// Formats a sample's time as k6 does. Times have microsecond precision, because a double that holds today's Unix time
// is accurate only to about 0.25 µs.

export function microsecondsOf(atMs: number): number {
  return Math.floor(atMs * 1000);
}

let second = { at: Number.NaN, start: "", zone: "" };

/** Formats a time as RFC 3339 in the local time zone. As in Go, the fraction of a second has no trailing zeros. */
export function rfc3339(atMs: number, hasFraction: boolean): string {
  const microseconds = microsecondsOf(atMs);
  const at = Math.floor(microseconds / 1e6);
  if (at !== second.at) {
    const minutes = -new Date(at * 1000).getTimezoneOffset();
    const offset = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
    const start = new Date(at * 1000 + minutes * 60_000).toISOString().slice(0, 19);
    second = { at, start, zone: minutes === 0 ? "Z" : `${minutes < 0 ? "-" : "+"}${offset}` };
  }
  let digits = microseconds - at * 1e6 + 1e6;
  if (!hasFraction || digits === 1e6) return second.start + second.zone;
  while (digits % 10 === 0) digits /= 10;
  return `${second.start}.${String(digits).slice(1)}${second.zone}`;
}
