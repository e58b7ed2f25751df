// Enforces the limits of bounds.ts by scanning its raw bytes before any object is built.
//
// The scan uses the same reader and schema as the decoder, so it counts exactly what would be built. It allocates only
// a few counters.

import protobuf from "protobufjs";
import { LIMITS, MAX_MESSAGES, MAX_NUMBERS } from "./bounds.ts";
import { invalid } from "./check.ts";

const DELIMITED = 2;

interface Field {
  readonly name: string;
  /** The maximum number of entries that the field may have in one message. */
  readonly limit: number;
  /** The index of this field's counter among the counters of its message. */
  readonly counter: number;
  readonly wireType: number;
  /** True if the field is a list of varints, packed or not. */
  readonly numbers: boolean;
  /** True if each byte of the field may become a list entry when it is decoded. */
  readonly expands: boolean;
  readonly shape: Shape | null;
}

/** The description of a message type that the bounds scan needs. */
export interface Shape {
  /** The message's fields, indexed by field number. */
  readonly fields: (Field | undefined)[];
  counters: number;
}

export interface Tally {
  messages: number;
  /** The total number of entries in numeric lists. */
  numbers: number;
}

/** Builds the Shape of a message type. Throws if a repeated field has no entry in LIMITS. */
export function shapeOf(type: protobuf.Type, known = new Map<protobuf.Type, Shape>()): Shape {
  const done = known.get(type);
  if (done !== undefined) return done;
  const shape: Shape = { fields: [], counters: 0 };
  known.set(type, shape);
  for (const field of type.fieldsArray) {
    const name = `${type.name}.${field.name}`;
    const nested = field.resolve().resolvedType;
    const varint = field.type === "uint32" || field.type === "uint64";
    // The scan can count only lists of strings, messages and unsigned varints. Other types are packed differently.
    const countable = varint || field.type === "string" || nested instanceof protobuf.Type;
    const limit = field.repeated ? LIMITS[name] : 1;
    if (limit === undefined || (field.repeated && !countable)) throw new Error(`the list ${name} has no limit`);
    shape.fields[field.id] = {
      name,
      limit,
      counter: shape.counters++,
      wireType: (protobuf.types.basic as Readonly<Record<string, number>>)[field.type] ?? DELIMITED,
      numbers: field.repeated && varint,
      expands: name === "PackedSketch.buckets",
      shape: nested instanceof protobuf.Type ? shapeOf(nested, known) : null,
    };
  }
  return shape;
}

/**
 * Scans a frame and returns its counts. Throws at the first entry over a limit, including a singular field that occurs
 * twice. Time is proportional to the number of bytes, and memory to the depth of the schema.
 */
export function checkBounds(bytes: Uint8Array, frame: Shape): Tally {
  const tally = { messages: 0, numbers: 0 };
  walk(protobuf.Reader.create(bytes), bytes.length, frame, tally);
  return tally;
}

function walk(reader: protobuf.Reader, end: number, shape: Shape, tally: Tally): void {
  if (++tally.messages > MAX_MESSAGES) throw invalid(`a frame has more than ${MAX_MESSAGES} messages`);
  const outer = reader.len;
  if (end > outer) throw invalid("a message is longer than its enclosing message");
  reader.len = end;
  const seen = new Array<number>(shape.counters).fill(0);
  while (reader.pos < end) {
    const tag = reader.tag();
    const wireType = tag & 7;
    const field = shape.fields[tag >>> 3];
    // A known field with the wrong wire type is skipped like an unknown field.
    if (field === undefined || (wireType !== field.wireType && !(field.numbers && wireType === DELIMITED))) {
      reader.skipType(wireType, 0, tag >>> 3);
    } else if (field.shape !== null) {
      count(field, seen, 1);
      walk(reader, reader.size() + reader.pos, field.shape, tally);
    } else if (field.numbers) {
      const entries = wireType === DELIMITED ? packed(reader) : 1;
      if (wireType !== DELIMITED) reader.skipType(wireType);
      count(field, seen, entries);
      countNumbers(tally, entries);
    } else {
      count(field, seen, 1);
      if (field.expands) countNumbers(tally, skipBytes(reader));
      else reader.skipType(wireType);
    }
  }
  if (reader.pos !== end) throw invalid("a message does not end at its declared length");
  reader.len = outer;
}

function countNumbers(tally: Tally, entries: number): void {
  tally.numbers += entries;
  if (tally.numbers > MAX_NUMBERS) throw invalid(`a frame has more than ${MAX_NUMBERS} numbers in lists`);
}

function count(field: Field, seen: number[], entries: number): void {
  const total = seen[field.counter]! + entries;
  if (total > field.limit) throw invalid(`${field.name} has more than ${field.limit} entries`);
  seen[field.counter] = total;
}

/** Skips a length-delimited field and returns its length. */
function skipBytes(reader: protobuf.Reader): number {
  const length = reader.size();
  reader.skip(length);
  return length;
}

/** Skips a packed list of varints and returns how many it has. Each varint ends with a byte below 128. */
function packed(reader: protobuf.Reader): number {
  const end = reader.size() + reader.pos;
  if (end > reader.len) throw invalid("a list is longer than its enclosing message");
  let entries = 0;
  for (let at = reader.pos; at < end; at++) if (reader.buf[at]! < 128) entries++;
  reader.pos = end;
  return entries;
}
