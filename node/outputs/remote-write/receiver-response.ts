// Classifies a receiver's response to a push as accepted, rejected, to be retried, or unsupported. It does no I/O.

import { retryAfterMs } from "../../metrics/backoff.ts";

export type Protocol = "1.0" | "2.0";

export interface ReceiverResponse {
  readonly status: number;
  /** Returns the header with the given lower-case name, or null if it is absent. */
  header(name: string): string | null;
  /** The first bytes of the response body. */
  readonly body: string;
}

export type PushOutcome =
  /** The receiver reported success. `missing` counts the points that it dropped or failed to count. */
  | { readonly kind: "accepted"; readonly missing: number; readonly missingHistograms: number }
  /** These bytes will never be accepted. `rejected` is the number of points that were not written. */
  | { readonly kind: "rejected"; readonly rejected: number }
  | { readonly kind: "retry"; readonly afterMs: number | null }
  /** The receiver has native histograms disabled, so it will refuse every push that contains them. */
  | { readonly kind: "histogramsOff" }
  /** The receiver does not support remote write 2.0. */
  | { readonly kind: "fallback" };

const SAMPLES = "x-prometheus-remote-write-samples-written";
const HISTOGRAMS = "x-prometheus-remote-write-histograms-written";
const EXEMPLARS = "x-prometheus-remote-write-exemplars-written";
/**
 * Prometheus sends this message with status 500, as if the error were temporary (prometheus/prometheus #17181), and
 * stores nothing from the push.
 */
const HISTOGRAMS_OFF = /native histograms are disabled/;

/** Classifies a response. `samples` and `histograms` are the numbers of points in the push. */
export function classifyResponse(
  response: ReceiverResponse,
  protocol: Protocol,
  samples: number,
  histograms: number,
  nowMs: number,
): PushOutcome {
  const { status } = response;
  if (status >= 400 && histograms > 0 && HISTOGRAMS_OFF.test(response.body)) return { kind: "histogramsOff" };
  if (status === 429 || status >= 500)
    return { kind: "retry", afterMs: retryAfterMs(response.header("retry-after"), nowMs) };
  if (status === 415 && protocol === "2.0") return { kind: "fallback" };
  const written = { samples: countOf(response, SAMPLES), histograms: countOf(response, HISTOGRAMS) };
  if (status >= 200 && status < 300) {
    // Receivers that only support 1.0 (Prometheus before 2.54, VictoriaMetrics) decode 2.0 as an empty message and
    // return 204.
    if (protocol === "2.0" && !hasWrittenHeaders(response)) return { kind: "fallback" };
    if (protocol === "1.0") return { kind: "accepted", missing: 0, missingHistograms: 0 };
    const missingHistograms = Math.max(0, histograms - written.histograms);
    return { kind: "accepted", missing: Math.max(0, samples - written.samples) + missingHistograms, missingHistograms };
  }
  // Remote write 2.0 allows partial writes, whereas a 1.0 push is treated as all or nothing.
  const taken = protocol === "2.0" ? Math.min(samples, written.samples) + Math.min(histograms, written.histograms) : 0;
  return { kind: "rejected", rejected: samples + histograms - taken };
}

/** Returns true if the response counts the written points, which shows that the receiver supports version 2.0. */
export function hasWrittenHeaders(response: ReceiverResponse): boolean {
  return [SAMPLES, HISTOGRAMS, EXEMPLARS].some((name) => response.header(name) !== null);
}

function countOf(response: ReceiverResponse, name: string): number {
  const text = response.header(name) ?? "";
  return /^\d+$/.test(text) ? Number(text) : 0;
}
