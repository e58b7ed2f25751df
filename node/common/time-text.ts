// Formats timestamps as text.

/** Formats a timestamp as RFC 3339 in UTC, with milliseconds. Returns null for null. */
export function timeText(ms: number): string;
export function timeText(ms: number | null): string | null;
export function timeText(ms: number | null): string | null {
  return ms === null ? null : new Date(ms).toISOString();
}
