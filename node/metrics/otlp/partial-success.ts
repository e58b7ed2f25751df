// Obtains the collector's partial success from the OpenTelemetry exporter, which treats it as a full success and
// mentions it only in its diagnostic log.

import { diag, DiagLogLevel } from "@opentelemetry/api";

export interface PartialSuccess {
  /** This is 0 if the collector accepted everything and only sent a warning. */
  readonly rejectedPoints: number;
  readonly reason: string;
}

let latest: PartialSuccess | null = null;

const ignore = (): void => {};

function warn(message: string, json?: unknown): void {
  if (!message.startsWith("Received Partial Success")) return;
  const { rejectedDataPoints, errorMessage } = JSON.parse(String(json));
  const partial = { rejectedPoints: Number(rejectedDataPoints ?? 0), reason: String(errorMessage ?? "") };
  if (partial.rejectedPoints > 0 || partial.reason !== "") latest = partial;
}

diag.setLogger({ warn, error: ignore, info: ignore, debug: ignore, verbose: ignore }, DiagLogLevel.WARN);

/**
 * Returns the partial success of the export that has just ended, or null. Call it from the export's callback, which
 * the exporter calls synchronously after logging, so that concurrent exports cannot be confused.
 */
export function takePartialSuccess(): PartialSuccess | null {
  const partial = latest;
  latest = null;
  return partial;
}
