// Converts protobuf messages to and from ProtoJSON (protobuf.dev/programming-guides/json). Plans write request messages
// in this format, and checks and captures see responses in it.
//
// The package `proto3-json-serializer` would not do. It drops unknown fields, ignores `json_name`, turns an invalid
// number into 0, and needs a second `protobufjs`.

import { createRequire } from "node:module";
import type { Field, Message, Type } from "protobufjs";
import { ANY, typeOfUrl, withOpaqueTypes } from "../protobuf/any.ts";
import { coerced, fieldNamed, WRITTEN_AS_STRING } from "../protobuf/coerce.ts";
import { type Defaults, fromPlainJson, type PlainType, plainTypeOf, toPlainJson } from "../protobuf/plain.ts";
import { type Values, isMap, mapValues } from "../syntax/is-map.ts";
import type { Read } from "../syntax/read-result.ts";
import { Unquoted, jsonTemplate, lastFilterOf, lonePlaceholder, stringsIn } from "../syntax/template.ts";
import { type Selection, select } from "./proto-path.ts";

const require = createRequire(import.meta.url);
let loaded: typeof import("protobufjs/ext/protojson.js") | undefined;
const protojson = (): NonNullable<typeof loaded> => (loaded ??= require("protobufjs/ext/protojson.js"));

/**
 * The maximum number of values in a decoded response, which bounds the decoding time. A short message can expand to
 * many values, because fields with default values are not transmitted.
 */
const MAX_VALUES = 100_000;
/** A 32-bit float always has 6 significant digits, and 9 digits always distinguish it from its neighbours. */
const FLOAT_DIGITS = { min: 6, max: 9 } as const;
/** Matches the well-known types in which any text is valid. */
const TAKES_TEXT = /\.(?:Struct|(?:List|String)?Value)$/;

/** The request type or the response type of a gRPC method. */
export interface MessageType {
  /** Generates the encoder and decoder in advance, so that the first call is not delayed. */
  prepare(): void;
  /** @throws Error if the JSON is not a valid message of this type */
  encode(json: string): Uint8Array;
  /** Encodes a message from an already parsed JSON value. */
  encodeValue(message: unknown): Uint8Array;
  /**
   * Returns the message as JSON, including default values except in fields that track presence. Returns null if the
   * message has too many values.
   * @throws Error if the bytes are not a valid message of this type
   */
  decode(bytes: Uint8Array): string | null;
  /** Returns the message as a k6 script sees it. A nested message that is not set is null. */
  decodeValue(bytes: Uint8Array): unknown;
  /** Returns the JSON template of a message whose strings may contain `{{ variables }}`. */
  templateOf(message: unknown): string;
  /** Returns why a message from a plan does not fit this type, or null if it fits. */
  errorOf(message: unknown): string | null;
  /** Finds the value that a JSON path selects in a decoded message, or says why there can be none. */
  select(path: readonly (string | number)[]): Read<Selection>;
}

/** Tests set `isQuick` to false to bypass the fast converter in plain.ts, and compare the two converters' results. */
export function messageType(type: Type, isQuick = true): MessageType {
  let known: PlainType | null | undefined = isQuick ? undefined : null;
  const plain = (): PlainType | null => (known === undefined ? (known = plainTypeOf(type)) : known);
  return {
    prepare() {
      protojson();
      prepare(type);
    },
    select: (path) => select(type, path),
    encode: (json) => encode(type, plain(), JSON.parse(json)),
    encodeValue: (message) => encode(type, plain(), message),
    decode(bytes) {
      const whole = decodeValue(type, plain(), bytes, false);
      return whole === undefined ? null : JSON.stringify(whole);
    },
    decodeValue: (bytes) => decodeValue(type, plain(), bytes, true),
    templateOf: (message) => jsonTemplate(mapStrings(type, message, unquoted)),
    errorOf(message) {
      try {
        protojson().fromJson(type, sampleMessage(type, message));
        return null;
      } catch (error) {
        // protobufjs puts a dot in front of type names, which is removed here.
        return (error instanceof Error ? error.message : String(error)).replace(/^\./, "");
      }
    },
  };
}

function encode(type: Type, plain: PlainType | null, message: unknown): Uint8Array {
  const quick = plain === null ? undefined : fromPlainJson(plain, message);
  if (quick !== undefined) return type.encode(quick).finish();
  const { fromJson } = protojson();
  try {
    return type.encode(fromJson(type, message)).finish();
  } catch {
    // Retry with strings coerced to the fields' types. Few messages need it, so the first attempt avoids the copy.
    return type.encode(fromJson(type, coerced(type, message))).finish();
  }
}

function decodeValue(type: Type, plain: PlainType | null, bytes: Uint8Array, showsUnset: boolean): unknown {
  const message = type.decode(bytes);
  const values = { left: showsUnset ? Number.POSITIVE_INFINITY : MAX_VALUES, showsUnset };
  const whole =
    plain === null ? withDefaults(type, jsonOf(type, message), values) : toPlainJson(plain, message as never, values);
  return values.left < 0 ? undefined : whole;
}

function jsonOf(type: Type, message: Message): unknown {
  const { toJson } = protojson();
  try {
    return toJson(type, message);
  } catch {
    return withOpaqueTypes(type.root, () => toJson(type, message));
  }
}

function prepare(type: Type, known = new Set<Type>()): void {
  if (known.has(type)) return;
  known.add(type);
  type.setup();
  for (const { resolvedType } of type.fieldsArray) if (isMessage(resolvedType)) prepare(resolvedType, known);
}

function isMessage(type: Field["resolvedType"]): type is Type {
  return type !== null && "fieldsArray" in type;
}

/** Returns a copy of a message in which `change` has been applied to every string, given the string's field. */
function mapStrings(type: Type, message: unknown, change: (field: Field, text: string) => unknown): unknown {
  if (!isMap(message)) return message;
  return mapValues(message, (written, name) => {
    const field = fieldNamed(type, name);
    if (field === undefined) return written;
    const changeOne = (value: unknown): unknown => {
      if (typeof value === "string") return change(field, value);
      return isMessage(field.resolvedType) ? mapStrings(field.resolvedType, value, change) : value;
    };
    if (Array.isArray(written)) return written.map(changeOne);
    return field.map && isMap(written) ? mapValues(written, changeOne) : changeOne(written);
  });
}

/** Returns a copy of a message with its variables replaced by sample values, so that the rest can be validated. */
function sampleMessage(type: Type, message: unknown): unknown {
  if (!isMap(message)) return message;
  if (type.fullName === ANY) return sampleAny(type, message);
  return mapValues(message, (written, name) => {
    const field = fieldNamed(type, name);
    return field === undefined ? written : sampleField(field, written);
  });
}

function sampleAny(type: Type, message: Values): unknown {
  const actual = typeOfUrl(type.root, message["@type"]);
  const hasVariables = stringsIn(message).some((text) => text.includes("{{"));
  if (actual === null) return String(message["@type"]).includes("{{") ? {} : message;
  if (!actual.fullName.startsWith(".google.protobuf.")) return sampleMessage(actual, message);
  return hasVariables && !TAKES_TEXT.test(actual.fullName) ? {} : message;
}

function sampleField(field: Field, written: unknown): unknown {
  const { resolvedType } = field;
  const sampleOne = (value: unknown): unknown => {
    if (typeof value === "string") return sampleOf(field, value);
    return isMessage(resolvedType) ? sampleMessage(resolvedType, value) : value;
  };
  // A variable may stand for a whole list or map, and null is valid in place of either.
  const whole = typeof written === "string" ? lonePlaceholder(written) : null;
  if (lastFilterOf(whole) === "json") return null;
  if (whole !== null && (field.repeated || field.map)) return null;
  const isKept = (value: unknown, key = ""): boolean => {
    const hasNoSample = typeof value === "string" && sampleOne(value) === null && !isAnyValue(resolvedType);
    const isLeftOut = hasNoSample || (key.includes("{{") && "keyType" in field && field.keyType !== "string");
    return !isLeftOut;
  };
  if (Array.isArray(written)) return written.filter((each) => isKept(each)).map(sampleOne);
  if (!field.map || !isMap(written)) return sampleOne(written);
  return mapValues(Object.fromEntries(Object.entries(written).filter(([key, each]) => isKept(each, key))), sampleOne);
}

function isAnyValue(type: Field["resolvedType"]): boolean {
  return type?.fullName === ".google.protobuf.Value";
}

/** Replaces a variable with a value that is valid for the field, so that the rest of the message can be validated. */
function sampleOf({ type, resolvedType }: Field, text: string): unknown {
  if (!text.includes("{{")) return text;
  if (resolvedType !== null) return isMessage(resolvedType) ? null : Object.keys(resolvedType.values)[0];
  if (type === "string") return text;
  if (type === "bool") return isVariable(text) ? true : text;
  return type === "bytes" ? "" : 0;
}

/** Marks a variable to be written without quotes if its field is a boolean or a message, where a string is invalid. */
function unquoted({ type, resolvedType }: Field, text: string): unknown {
  const takesString = isMessage(resolvedType) ? WRITTEN_AS_STRING.test(resolvedType.fullName) : type !== "bool";
  return !takesString && isVariable(text) ? new Unquoted(text) : text;
}

function isVariable(text: string): boolean {
  return lonePlaceholder(text) !== null;
}

/** Adds the fields that have their default value. They are not transmitted, but a check expects to find them. */
function withDefaults(type: Type, json: unknown, values: Defaults): unknown {
  if (!isMap(json)) return json;
  if (type.fullName === ANY) {
    const actual = typeOfUrl(type.root, json["@type"]);
    if (actual === null || actual.fullName === ANY) return json;
    return { "@type": json["@type"], ...(withDefaults(actual, json, values) as object) };
  }
  if (type.fullName.startsWith(".google.protobuf.")) return json;
  values.left -= type.fieldsArray.length;
  if (values.left < 0) return json;
  const whole: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const name = field.jsonName;
    if (Object.hasOwn(json, name)) whole[name] = valueOf(field, json[name], values);
    else if (field.repeated) whole[name] = [];
    else if (field.map) whole[name] = {};
    else if (!field.hasPresence && !isMessage(field.resolvedType)) whole[name] = defaultOf(field);
    else if (values.showsUnset && field.partOf === null) whole[name] = null;
  }
  return whole;
}

function valueOf(field: Field, value: unknown, values: Defaults): unknown {
  const { resolvedType } = field;
  const one = (each: unknown): unknown => {
    if (isMessage(resolvedType)) return withDefaults(resolvedType, each, values);
    return field.type === "float" && typeof each === "number" ? shortest(each) : each;
  };
  if (field.repeated) return (value as unknown[]).map(one);
  return field.map ? mapValues(value as Values, one) : one(value);
}

function defaultOf({ type, typeDefault, resolvedType }: Field): unknown {
  if (resolvedType !== null && !isMessage(resolvedType))
    return resolvedType.valuesById[Number(typeDefault)] ?? Number(typeDefault);
  if (type === "bytes") return Buffer.from((typeDefault as Uint8Array | string | null) ?? "").toString("base64");
  return type.endsWith("64") ? String(typeDefault) : typeDefault;
}

/** Returns the shortest decimal that rounds to the same 32-bit float, so that a transmitted 0.1 is read as 0.1. */
function shortest(float: number): number {
  for (let digits: number = FLOAT_DIGITS.min; digits < FLOAT_DIGITS.max; digits++) {
    const shorter = Number(float.toPrecision(digits));
    if (Math.fround(shorter) === float) return shorter;
  }
  return float;
}
