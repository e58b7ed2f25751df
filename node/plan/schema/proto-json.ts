// Messages of Protocol Buffers as JSON (ProtoJSON, protobuf.dev/programming-guides/json): written in plans, looked at in answers.

import { createRequire } from "node:module";
import type { Field, Type } from "protobufjs";
import { isMap } from "../syntax/schema-kit.ts";

const require = createRequire(import.meta.url);
const protobuf = (): typeof import("protobufjs") => require("protobufjs");
const protojson = (): typeof import("protobufjs/ext/protojson.js") => require("protobufjs/ext/protojson.js");

/** Values in an answer that whoever looks at it waits for: a short message may have many that do not travel. */
const MAX_VALUES = 100_000;
/** So many digits every float has, and so many tell it from its neighbours. */
const FLOAT_DIGITS = { least: 6, most: 9 } as const;
/** Around a variable that stands for true or false. */
const UNQUOTED = /"\u0000|\u0000"/g;

type Values = Readonly<Record<string, unknown>>;

/** What one side of a gRPC method sends. */
export interface MessageType {
  /** Writes encoder and decoder now, not when the first call is due. */
  prepare(): void;
  /** @throws Error for JSON that is no such message */
  encode(json: string): Uint8Array;
  /** With all fields but those whose absence can be told; null if there are too many. @throws Error for octets that are no such message */
  decode(octets: Uint8Array): string | null;
  /** The JSON template of a message whose text may hold `{{ variables }}`. */
  templateOf(message: unknown): string;
  /** What is wrong with such a message; null if nothing is. */
  faultOf(message: unknown): string | null;
}

export function messageType(type: Type): MessageType {
  const { fromJson, toJson } = protojson();
  return {
    prepare: () => prepare(type),
    encode: (json) => type.encode(fromJson(type, JSON.parse(json))).finish(),
    decode(octets) {
      const values = { left: MAX_VALUES };
      const whole = withDefaults(type, toJson(type, type.decode(octets)), values);
      return values.left < 0 ? null : JSON.stringify(whole);
    },
    templateOf: (message) =>
      JSON.stringify(changed(type, message, unquoted))
        .replaceAll("\\u0000", "\u0000")
        .replace(UNQUOTED, ""),
    faultOf(message) {
      try {
        fromJson(type, changed(type, message, sampleOf));
        return null;
      } catch (error) {
        // protobufjs names types with a dot before them.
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

/** A message as written with its texts changed, each by its field. */
function changed(type: Type, message: unknown, change: (field: Field, text: string) => unknown): unknown {
  if (!isMap(message)) return message;
  return mapValues(message, (written, name) => {
    const field = type.fieldsArray.find((each) => [each.name, each.protoName, each.jsonName].includes(name));
    if (field === undefined) return written;
    const changeOne = (value: unknown): unknown => {
      if (typeof value === "string") return change(field, value);
      return isMessage(field.resolvedType) ? changed(field.resolvedType, value, change) : value;
    };
    if (Array.isArray(written)) return written.map(changeOne);
    return field.map && isMap(written) ? mapValues(written, changeOne) : changeOne(written);
  });
}

/** Something that fits in the place of a variable, so that the rest can be judged. */
function sampleOf({ type, resolvedType }: Field, text: string): unknown {
  if (!text.includes("{{")) return text;
  if (resolvedType !== null) return isMessage(resolvedType) ? null : Object.keys(resolvedType.values)[0];
  if (type === "string") return text;
  if (type === "bool") return isVariable(text) ? true : text;
  return type === "bytes" ? "" : 0;
}

/** ProtoJSON takes text for numbers, but not for true and false. */
function unquoted({ type }: Field, text: string): unknown {
  return type === "bool" && isVariable(text) ? `\u0000${text}\u0000` : text;
}

function isVariable(text: string): boolean {
  return /^\{\{[^{}]*\}\}$/.test(text);
}

/** Fields with their default value do not travel, but whoever checks one expects it to be there. */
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

/** 0.1 travels as the float that is nearest to it, and is 0.1 to whoever reads it. */
function shortest(float: number): number {
  for (let digits: number = FLOAT_DIGITS.least; digits < FLOAT_DIGITS.most; digits++) {
    const shorter = Number(float.toPrecision(digits));
    if (Math.fround(shorter) === float) return shorter;
  }
  return float;
}

function mapValues(values: Values, change: (value: unknown, key: string) => unknown): Record<string, unknown> {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, change(value, key)]));
}
