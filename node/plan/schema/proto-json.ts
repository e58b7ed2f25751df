// Converts protobuf messages to and from ProtoJSON (protobuf.dev/programming-guides/json). Plans write request messages
// in this format, and checks and captures see responses in it.

import { createRequire } from "node:module";
import type { Field, Type } from "protobufjs";
import type { Read } from "../syntax/read-result.ts";
import { isMap } from "../syntax/schema-kit.ts";
import { Unquoted, jsonTemplate, lastFilterOf, lonePlaceholder } from "../syntax/template.ts";
import { type Selection, select } from "./proto-path.ts";

const require = createRequire(import.meta.url);
const protobuf = (): typeof import("protobufjs") => require("protobufjs");
const protojson = (): typeof import("protobufjs/ext/protojson.js") => require("protobufjs/ext/protojson.js");

/**
 * The maximum number of values in a decoded response, which bounds the decoding time. A short message can expand to
 * many values, because fields with default values are not transmitted.
 */
const MAX_VALUES = 100_000;
/** A 32-bit float always has 6 significant digits, and 9 digits always distinguish it from its neighbours. */
const FLOAT_DIGITS = { min: 6, max: 9 } as const;
/** Matches the message types that ProtoJSON accepts as a string. */
const WRITTEN_AS_STRING =
  /^\.google\.protobuf\.(?:Timestamp|Duration|FieldMask|(?:U?Int\d+|Float|Double|String|Bytes)?Value)$/;

type Values = Readonly<Record<string, unknown>>;

/** The request type or the response type of a gRPC method. */
export interface MessageType {
  /** Generates the encoder and decoder in advance, so that the first call is not delayed. */
  prepare(): void;
  /** @throws Error if the JSON is not a valid message of this type */
  encode(json: string): Uint8Array;
  /**
   * Returns the message as JSON, including default values except in fields that track presence. Returns null if the
   * message has too many values.
   * @throws Error if the bytes are not a valid message of this type
   */
  decode(bytes: Uint8Array): string | null;
  /** Returns the JSON template of a message whose strings may contain `{{ variables }}`. */
  templateOf(message: unknown): string;
  /** Returns true if a variable stands in place of a nested message that ProtoJSON does not write as a string. */
  hasVariableMessage(message: unknown): boolean;
  /** Returns why a message from a plan does not fit this type, or null if it fits. */
  errorOf(message: unknown): string | null;
  /** Finds the value that a JSON path selects in a decoded message, or says why there can be none. */
  select(path: readonly (string | number)[]): Read<Selection>;
}

export function messageType(type: Type): MessageType {
  const { fromJson, toJson } = protojson();
  return {
    prepare: () => prepare(type),
    select: (path) => select(type, path),
    encode: (json) => type.encode(fromJson(type, JSON.parse(json))).finish(),
    decode(bytes) {
      const values = { left: MAX_VALUES };
      const whole = withDefaults(type, toJson(type, type.decode(bytes)), values);
      return values.left < 0 ? null : JSON.stringify(whole);
    },
    templateOf: (message) => jsonTemplate(mapStrings(type, message, unquoted)),
    hasVariableMessage(message) {
      let isFound = false;
      mapStrings(type, message, (field, text) => (isFound ||= field.type !== "bool" && unquoted(field, text) !== text));
      return isFound;
    },
    errorOf(message) {
      try {
        fromJson(type, mapStrings(type, message, sampleOf));
        return null;
      } catch (error) {
        // protobufjs puts a dot in front of type names, which is removed here.
        return (error instanceof Error ? error.message : String(error)).replace(/^\./, "");
      }
    },
  };
}

function prepare(type: Type, known = new Set<Type>()): void {
  if (known.has(type)) return;
  known.add(type);
  type.setup();
  for (const { resolvedType } of type.fieldsArray) if (isMessage(resolvedType)) prepare(resolvedType, known);
}

function isMessage(type: Field["resolvedType"]): type is Type {
  return type instanceof protobuf().Type;
}

/** Returns a copy of a message in which `change` has been applied to every string, given the string's field. */
function mapStrings(type: Type, message: unknown, change: (field: Field, text: string) => unknown): unknown {
  if (!isMap(message)) return message;
  return mapValues(message, (written, name) => {
    const field = type.fieldsArray.find((each) => [each.name, each.protoName, each.jsonName].includes(name));
    if (field === undefined) return written;
    const changeOne = (value: unknown): unknown => {
      if (typeof value === "string") return change(field, value);
      return isMessage(field.resolvedType) ? mapStrings(field.resolvedType, value, change) : value;
    };
    // A value with `| json` may stand for a whole list or map, and null is valid in place of either.
    if (change === sampleOf && typeof written === "string" && lastFilterOf(lonePlaceholder(written)) === "json")
      return null;
    if (Array.isArray(written)) return written.map(changeOne);
    return field.map && isMap(written) ? mapValues(written, changeOne) : changeOne(written);
  });
}

/** Replaces a variable with a value that is valid for the field, so that the rest of the message can be validated. */
function sampleOf({ type, resolvedType }: Field, text: string): unknown {
  if (!text.includes("{{")) return text;
  if (resolvedType !== null) return isMessage(resolvedType) ? null : Object.keys(resolvedType.values)[0];
  if (type === "string") return text;
  if (type === "bool") return isVariable(text) ? true : text;
  return type === "bytes" ? "" : 0;
}

/** Marks a variable for unquoting where ProtoJSON accepts no string: in place of a boolean or a nested message. */
function unquoted({ type, resolvedType }: Field, text: string): unknown {
  const takesString = isMessage(resolvedType) ? WRITTEN_AS_STRING.test(resolvedType.fullName) : type !== "bool";
  return !takesString && isVariable(text) ? new Unquoted(text) : text;
}

function isVariable(text: string): boolean {
  return lonePlaceholder(text) !== null;
}

/** Adds the fields that have their default value. They are not transmitted, but a check expects to find them. */
function withDefaults(type: Type, json: unknown, values: { left: number }): unknown {
  if (!isMap(json) || type.fullName.startsWith(".google.protobuf.")) return json;
  values.left -= type.fieldsArray.length;
  if (values.left < 0) return json;
  const whole: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const name = field.jsonName;
    if (Object.hasOwn(json, name)) whole[name] = valueOf(field, json[name], values);
    else if (field.repeated) whole[name] = [];
    else if (field.map) whole[name] = {};
    else if (!field.hasPresence && !isMessage(field.resolvedType)) whole[name] = defaultOf(field);
  }
  return whole;
}

function valueOf(field: Field, value: unknown, values: { left: number }): unknown {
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

function mapValues(values: Values, change: (value: unknown, key: string) => unknown): Record<string, unknown> {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, change(value, key)]));
}
