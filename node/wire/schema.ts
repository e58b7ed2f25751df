// Loads the message types of proto/swarm.proto, which protobufjs compiles on first use.

import { readFileSync } from "node:fs";
import protobuf from "protobufjs";
import { checkBounds, shapeOf } from "./bounds-scan.ts";
import type { Loose } from "./check.ts";

// 64-bit integers are decoded as JavaScript numbers. Values above 2^53 are rounded and then fail the range checks.
protobuf.util.Long = null!;
protobuf.configure();

interface Compiled {
  readonly type: protobuf.Type;
  readonly shape: ReturnType<typeof shapeOf>;
}

let compiled: Compiled | null = null;

/** Returns the compiled schema of Frame, the only top-level message that agents exchange. */
export function frameSchema(): Compiled {
  if (compiled === null) {
    const source = readFileSync(new URL("../../proto/swarm.proto", import.meta.url), "utf8");
    const type = protobuf.parse(source).root.lookupType("loadswarm.v1.Frame");
    compiled = { type, shape: shapeOf(type) };
  }
  return compiled;
}

export function writeFrame(wire: Loose): Uint8Array {
  return frameSchema().type.encode(wire).finish();
}

/** Decodes the protobuf of a frame. Throws protobufjs's errors, and WIRE_INVALID if a list exceeds its limit. */
export function readFrame(bytes: Uint8Array): Loose {
  const { type, shape } = frameSchema();
  checkBounds(bytes, shape);
  const reader = protobuf.Reader.create(bytes);
  // By default protobufjs would keep unknown fields in memory with the message, although nothing reads them.
  reader.discardUnknown = true;
  return type.decode(reader) as unknown as Loose;
}
