// Encodes and decodes protobuf messages by walking their fields. protobufjs would generate code for each type, which
// the sandbox of a script forbids. The messages have the same form as those of protobufjs, so its extensions read them.

import { createRequire } from "node:module";
import type { Field, MapField, NamespaceBase, Reader, Type, Writer } from "protobufjs";

const require = createRequire(import.meta.url);
const protobuf = require("protobufjs") as typeof import("protobufjs");

const LENGTH_DELIMITED = 2;
const START_GROUP = 3;
const END_GROUP = 4;
/** Deeper messages are refused, as they are by protobufjs and by Google's libraries. */
const MAX_DEPTH = 100;
const WIRE_TYPES = protobuf.types.basic as Readonly<Record<string, number>>;

type Message = Record<string, unknown>;
type ScalarReader = Record<string, () => unknown>;
type ScalarWriter = Record<string, (value: unknown) => Writer>;

/**
 * Says how to encode one value. A nested message has its type in `message`. For any other value, `message` is null and
 * `scalar` names the method of the reader or writer to call.
 */
interface Slot {
  readonly id: number;
  readonly wireType: number;
  readonly scalar: string;
  readonly message: Type | null;
}

interface FieldCodec extends Slot {
  readonly field: Field;
  readonly isPacked: boolean;
  /** These are the key and the value of an entry, if the field is a map. */
  readonly entry: readonly [Slot, Slot] | null;
}

/** The field codecs of each type, sorted by field number, which is the order in which fields are written. */
const codecs = new WeakMap<Type, ReadonlyMap<number, FieldCodec>>();

/** Makes `create`, `encode` and `decode` of every type in the namespace work without generating code. */
export function withoutGeneratedCode<Space extends NamespaceBase>(space: Space): Space {
  if (space instanceof protobuf.Type) interpret(space);
  for (const each of space.nestedArray) if (each instanceof protobuf.Namespace) withoutGeneratedCode(each);
  return space;
}

function interpret(type: Type): void {
  // Setting `ctor` makes protobufjs put each field's default value on the prototype.
  type.ctor = function () {} as never;
  Object.assign(type, {
    setup: () => type,
    toObject: (message: Message) => message,
    create: (properties: Message = {}) => properties,
    encode: (message: Message) => writeMessage(type, message, protobuf.Writer.create()),
    decode(bytes: Uint8Array) {
      const reader = protobuf.Reader.create(bytes);
      return readMessage(type, reader, reader.len, 0, undefined);
    },
  });
}

function codecsOf(type: Type): ReadonlyMap<number, FieldCodec> {
  let known = codecs.get(type);
  if (known !== undefined) return known;
  const fields = type.fieldsArray.toSorted((a, b) => a.id - b.id);
  codecs.set(type, (known = new Map(fields.map((field) => [field.id, codecOf(field.resolve() as Field)]))));
  return known;
}

function codecOf(field: Field): FieldCodec {
  const { id, resolvedType } = field;
  const message = resolvedType instanceof protobuf.Type ? resolvedType : null;
  const value = slotOf(id, resolvedType === null ? field.type : "int32", message);
  if (field.map) {
    const entry = [slotOf(1, (field as unknown as MapField).keyType, null), { ...value, id: 2 }] as const;
    return { ...value, wireType: LENGTH_DELIMITED, field, isPacked: false, entry };
  }
  const wireType = field.delimited ? START_GROUP : value.wireType;
  const isPacked = field.repeated && field.packed && value.wireType !== LENGTH_DELIMITED;
  return { ...value, wireType, field, isPacked, entry: null };
}

function slotOf(id: number, scalar: string, message: Type | null): Slot {
  return { id, scalar, message, wireType: message === null ? WIRE_TYPES[scalar]! : LENGTH_DELIMITED };
}

/** Encodes a message. The caller must omit default values of fields without presence, as ProtoJSON parsing does. */
function writeMessage(type: Type, message: Message, writer: Writer): Writer {
  for (const codec of codecsOf(type).values()) {
    const { field, entry, id } = codec;
    const value = Object.hasOwn(message, field.name) ? message[field.name] : undefined;
    if (value === undefined || value === null) {
      if (field.required) throw new Error(`missing required '${field.name}'`);
    } else if (entry !== null) {
      for (const [key, each] of Object.entries(value)) {
        writer.uint32(id * 8 + LENGTH_DELIMITED).fork();
        writeValue(entry[0], entry[0].scalar === "bool" ? key === "true" : keyOf(entry[0], key), writer);
        writeValue(entry[1], each, writer).ldelim();
      }
    } else if (!field.repeated) writeValue(codec, value, writer);
    else if (!codec.isPacked) for (const each of value as unknown[]) writeValue(codec, each, writer);
    else if ((value as unknown[]).length > 0) {
      writer.uint32(id * 8 + LENGTH_DELIMITED).fork();
      for (const each of value as unknown[]) (writer as unknown as ScalarWriter)[codec.scalar]!(each);
      writer.ldelim();
    }
  }
  return writer;
}

function keyOf({ scalar }: Slot, key: string): unknown {
  return scalar.endsWith("32") ? Number(key) : key;
}

function writeValue({ id, wireType, scalar, message }: Slot, value: unknown, writer: Writer): Writer {
  writer.uint32(id * 8 + wireType);
  if (message === null) return (writer as unknown as ScalarWriter)[scalar]!(value);
  if (wireType === START_GROUP) return writeMessage(message, value as Message, writer).uint32(id * 8 + END_GROUP);
  return writeMessage(message, value as Message, writer.fork()).ldelim();
}

/**
 * Reads a message up to `end`, or up to the end tag of `group`. If the same message field occurred earlier, `into` is
 * the earlier value, and the two are merged.
 */
function readMessage(type: Type, reader: Reader, end: number, depth: number, into: unknown, group = 0): Message {
  if (depth > MAX_DEPTH) throw new Error("max depth exceeded");
  const message = (into ?? new type.ctor()) as Message;
  const known = codecsOf(type);
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (group !== 0 && tag === group * 8 + END_GROUP) return message;
    if (tag < 8) throw new Error("invalid field number 0");
    const codec = known.get(tag >>> 3);
    if (codec === undefined || !readField(codec, tag & 7, message, reader, end, depth)) reader.skipType(tag & 7);
  }
  if (reader.pos !== end || group !== 0) throw new RangeError("index out of range");
  return message;
}

/** Returns false if the value has a wire type that the field cannot have. It then counts as an unknown field. */
function readField(codec: FieldCodec, wire: number, to: Message, reader: Reader, end: number, depth: number): boolean {
  const { field, entry } = codec;
  const { name } = field;
  const before = Object.hasOwn(to, name) ? to[name] : undefined;
  if (wire !== codec.wireType) {
    if (!field.repeated || wire !== LENGTH_DELIMITED || codec.message !== null) return false;
    const list = (to[name] = before ?? []) as unknown[];
    const packedEnd = endOf(reader, end);
    while (reader.pos < packedEnd) list.push(readValue(codec, reader, packedEnd, depth));
    if (reader.pos !== packedEnd) throw new RangeError("index out of range");
  } else if (entry !== null) readEntry(entry, (to[name] = before ?? Object.create(null)), reader, end, depth);
  else if (field.repeated) ((to[name] = before ?? []) as unknown[]).push(readValue(codec, reader, end, depth));
  else {
    for (const other of field.partOf?.oneof ?? []) if (other !== name && Object.hasOwn(to, other)) delete to[other];
    to[name] = readValue(codec, reader, end, depth, before);
  }
  return true;
}

function readEntry(slots: readonly [Slot, Slot], map: Message, reader: Reader, outerEnd: number, depth: number): void {
  const end = endOf(reader, outerEnd);
  const parts: unknown[] = [];
  while (reader.pos < end) {
    const tag = reader.uint32();
    const slot = slots[(tag >>> 3) - 1];
    if (slot?.wireType === (tag & 7)) parts[slot.id] = readValue(slot, reader, end, depth, parts[slot.id]);
    else reader.skipType(tag & 7);
  }
  if (reader.pos !== end) throw new RangeError("index out of range");
  const key = parts[1] ?? zeroOf(slots[0]);
  // protobufjs keeps a 64-bit key as the string of its eight bytes.
  const text = slots[0].scalar.endsWith("64") ? protobuf.util.longToHash(key as number) : String(key);
  map[text] = parts[2] ?? zeroOf(slots[1]);
}

function zeroOf({ scalar, message }: Slot): unknown {
  return message === null ? (protobuf.types.defaults as Message)[scalar] : new message.ctor();
}

function readValue(slot: Slot, reader: Reader, end: number, depth: number, into?: unknown): unknown {
  if (slot.message === null) return (reader as unknown as ScalarReader)[slot.scalar]!();
  if (slot.wireType === START_GROUP) return readMessage(slot.message, reader, end, depth + 1, into, slot.id);
  return readMessage(slot.message, reader, endOf(reader, end), depth + 1, into);
}

/** Reads a length, and returns the position at which that many bytes end. */
function endOf(reader: Reader, outerEnd: number): number {
  const end = reader.uint32() + reader.pos;
  if (end > outerEnd) throw new RangeError("index out of range");
  return end;
}
