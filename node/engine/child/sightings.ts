// Defines how a child process reports its failures and its slowest requests, and converts that for session/evidence.ts.
//
// A process reports each failure with a few numbers. It adds the request and the response only to the first few of a
// cause, and to the slowest requests. It masks nothing.

import type { Actor } from "../../common/actor.ts";
import { MAX_EXAMPLES } from "../../metrics/series/example.ts";
import { CALL_PROTOCOL, MAX_REASONS, MAX_REASONS_PER_STEP } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import { SAMPLE_BYTES } from "../../protocols/http/limits.ts";
import type { Occurrence, SeenResponse } from "../session/example.ts";

/** `head` has a line for each header, and may be cut anywhere. `start` is the body's start in base64. */
type Message = readonly [head: string, start: string, bytes: number | null];

interface Details {
  readonly method: string;
  /** It is empty if the client has none. */
  readonly url: string;
  readonly status: number;
  /** Both are absent in a run with `samples: false`. */
  readonly request?: Message | null;
  readonly response?: Message | null;
}

/** `rows` is the number of the file's rows among which the iterations have been spread so far. */
export type SightedRow = readonly [file: string, line: number, rows: number];

/** `atMs` is the request's start on the process's monotonic clock. `instance` is the value of `backendHeader`. */
export type Sighting = readonly [
  atMs: number,
  durationMs: number | null,
  vu: number | null,
  iteration: number | null,
  instance: string | null,
  details: Details | null,
  rows?: readonly SightedRow[],
];

/** A request that has been among the five slowest of its process at the end of a batch. */
export type SlowSighting = readonly [name: string, sighting: Sighting];

/** Returns the settings that a process needs for its sightings. They are a part of its `setup` message. */
export function sightingSettingsOf({ samples, warmUpMs = 0 }: Plan): object {
  return {
    keepsSamples: samples !== false,
    warmUpMs,
    // This close to the end of the warm-up, the agent may judge a batch otherwise, so each batch has examples of its own.
    warmUpDoubtMs: 600,
    examples: MAX_EXAMPLES,
    // The causes beyond a recorder's limits are counted as one, which needs its examples too.
    causes: MAX_REASONS + MAX_EXAMPLES,
    causesOfStep: MAX_REASONS_PER_STEP + MAX_EXAMPLES,
    // A step that first fails after the others have used up `causes` gets its examples from this many in each batch.
    spares: 2,
    bodyBytes: SAMPLE_BYTES,
    // An example shows much less of a URL or of headers, but a credential is masked only if all of it is seen.
    textLength: 32_768,
  };
}

const HEADER = /^([^\s:]+):[ \t]*(.*?)\r?\n/gm;

export function occurrenceOf(sighting: Sighting, atMs: number, status: number, actor: Actor | undefined): Occurrence {
  const [, durationMs, , , , details] = sighting;
  const known = { atMs, status, durationMs: durationMs ?? undefined, actor };
  if (details === null) return known;
  const [, origin = "", scheme = CALL_PROTOCOL] = /^(([a-z][\w+.-]*):\/\/[^/?#]*)/i.exec(details.url) ?? [];
  const { headers, start: body, bytes } = messageOf(details.request ?? ["", "", null]);
  const path = details.url.slice(origin.length);
  return {
    ...known,
    status: details.status,
    protocol: scheme.toLowerCase().replace(/^https$/, "http"),
    httpVersion: /^HTTP\/[\d.]+/.exec(details.response?.[0] ?? "")?.[0],
    request: { method: details.method, origin, path, headers, body, timeoutMs: 0, keepBody: false },
    requestBytes: bytes,
    response: details.response ? messageOf(details.response) : undefined,
  };
}

function messageOf([head, start, bytes]: Message): SeenResponse {
  const headers = Array.from(head.matchAll(HEADER), ([, name, value]) => [name!, value!]).flat();
  return { headers, start: Buffer.from(start, "base64"), bytes: bytes ?? undefined };
}
