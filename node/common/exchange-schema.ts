// Defines the headers and bodies of a summary's examples. They stay out of the summary, which people commit.

import * as v from "valibot";
import { SUMMARY } from "./summary-schema.ts";

const optional = v.exactOptional;

const BODY = v.object({
  /** The size of the whole body, if it is known. For a compressed response it may be the compressed size. */
  bytes: optional(v.number()),
  /** The start of the body, decompressed and masked. */
  text: optional(v.string()),
  /** Set if `text` is not all of the body. */
  isCut: optional(v.literal(true)),
  /** Says why there is no `text`. A response's body is discarded if it was only slow, or if nothing read it and its status is below 400. */
  omitted: optional(v.picklist(["binary", "discarded"])),
});

const MESSAGE = v.object({
  /** The masked headers in the order in which they were sent. For a protocol without headers, the message's settings. */
  headers: v.array(v.tuple([v.string(), v.string()])),
  /** Set if headers were left out or shortened. */
  areHeadersCut: optional(v.literal(true)),
  /** Absent if the message has no body. */
  body: optional(BODY),
});

export const EXCHANGE = v.object({
  /** "http", "grpc", or the scheme of the URL, such as "ws" or "mqtt". */
  protocol: v.string(),
  /** The masked URL, if the example has only its start. */
  url: optional(v.string()),
  /** Such as "HTTP/1.1" or "HTTP/2.0", if it is known. */
  httpVersion: optional(v.string()),
  request: MESSAGE,
  /** Absent if no response arrived. */
  response: optional(MESSAGE),
});

/** The keys are the ids of the examples. */
export const EXCHANGES = v.record(v.string(), EXCHANGE);

/** What `loadswarm failures --json` writes: the failures of a summary, together with their exchanges. */
export const FAILURE_REPORT = v.object({
  schema: v.literal("loadswarm.failures/1"),
  ...v.pick(SUMMARY, ["run", "plan", "state", "startedAt", "failures", "slowestRequests"]).entries,
  exchanges: EXCHANGES,
  /** Says why `exchanges` is empty, if that is known. */
  whyNoExchanges: optional(v.string()),
});

export type FailureReport = v.InferOutput<typeof FAILURE_REPORT>;
export type RecordedBody = v.InferOutput<typeof BODY>;
export type RecordedMessage = v.InferOutput<typeof MESSAGE>;
export type RecordedExchange = v.InferOutput<typeof EXCHANGE>;
export type Exchanges = v.InferOutput<typeof EXCHANGES>;
