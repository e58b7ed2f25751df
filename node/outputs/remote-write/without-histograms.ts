// Removes the native histograms from an encoded push, so that a receiver that refuses them still gets the rest.

import { Reader } from "protobufjs/minimal.js";
import { V1_FIELDS } from "./encode-v1.ts";
import { V2_FIELDS } from "./encode-v2.ts";
import type { Protocol } from "./receiver-response.ts";
import type { Push } from "./send-queue.ts";
import { compress, uncompress } from "./snappy.ts";

const FIELDS = { "1.0": V1_FIELDS, "2.0": V2_FIELDS };

/** Works on the encoded bytes, because the send queue stores only encoded pushes to save memory. */
export function withoutHistograms(push: Push): Push {
  const bodies: Partial<Record<Protocol, Uint8Array>> = {};
  for (const [protocol, body] of Object.entries(push.bodies) as [Protocol, Uint8Array][]) {
    const { series, histograms } = FIELDS[protocol];
    const kept = fieldsOf(uncompress(body)).filter(({ number, bytes }) => {
      return number !== series || !fieldsOf(contentOf(bytes)).some((field) => field.number === histograms);
    });
    bodies[protocol] = compress(Buffer.concat(kept.map(({ bytes }) => bytes)));
  }
  return { ...push, bodies, histograms: 0 };
}

/** Splits a protobuf message into its fields. The bytes of each include its tag. */
function fieldsOf(message: Uint8Array): { number: number; bytes: Uint8Array }[] {
  const fields = [];
  for (const reader = Reader.create(message); reader.pos < reader.len;) {
    const start = reader.pos;
    const tag = reader.uint32();
    reader.skipType(tag & 7);
    fields.push({ number: tag >>> 3, bytes: message.subarray(start, reader.pos) });
  }
  return fields;
}

function contentOf(field: Uint8Array): Uint8Array {
  const reader = Reader.create(field);
  reader.uint32();
  return reader.bytes();
}
