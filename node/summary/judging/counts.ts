// Reads the counts that several rules of the verdict compare.

import type { Summary } from "../../core/summary-type.ts";

export function errorCount({ errors }: Summary, wanted: string): number {
  return errors.find(({ kind }) => kind === wanted)?.count ?? 0;
}

/**
 * Returns the requests and handshakes that were attempted, of which `part` are to be given as a share. A script's
 * handshakes are no requests, and those of gRPC are counted only if they fail.
 */
export function attemptsOf({ requests, metrics, steps }: Summary, part: number): number {
  const sessions = metrics["ws_sessions"];
  const areRequests = Object.values(steps).some(({ protocol }) => protocol === "ws");
  const handshakes = sessions?.type === "counter" && !areRequests ? sessions.count : 0;
  return Math.max(part, requests.total + requests.unanswered + handshakes);
}
