// Converts the commonest kinds of message to and from ProtoJSON, several times faster than the general converter of
// protobufjs. Whatever is uncommon or invalid is left to that converter.

import type { Enum, Field, Type } from "protobufjs";

type Values = Record<string, unknown>;
type Kind = "string" | "bool" | "signed" | "unsigned" | "long" | "enum" | "message";

interface PlainField {
  readonly name: string;
  readonly jsonName: string;
  readonly kind: Kind;
  readonly isList: boolean;
  readonly hasPresence: boolean;
  readonly isInOneof: boolean;
  readonly enumeration: Enum | null;
  readonly message: PlainType | null;
}

export interface PlainType {
  readonly fields: PlainField[];
  readonly byJsonName: Map<string, PlainField>;
}

/** `left` limits how many more fields the converter may output. With `showsUnset`, unset fields are output as null. */
export interface Defaults {
  left: number;
  readonly showsUnset: boolean;
}

/** An integer of up to nine digits fits in every protobuf integer type, provided that the type allows its sign. */
const MAX_SMALL = 999_999_999;
const SMALL = /^(?:0|[1-9]\d{0,8})$/;
/** A message nested more deeply is left to the general converter, which enforces the real limit. */
const MAX_DEPTH = 20;
const ZEROS = { string: "", bool: false, signed: 0, unsigned: 0, long: "0" } as const;

/**
 * Describes a type for the fast converter. Returns null if the type has a field that this converter cannot handle: a
 * map, bytes, a float, a custom default or one of Google's well-known types.
 */
export function plainTypeOf(type: Type, known = new Map<Type, PlainType>()): PlainType | null {
  if (known.has(type)) return known.get(type)!;
  if (type.fullName.startsWith(".google.protobuf.")) return null;
  const plain: PlainType = { fields: [], byJsonName: new Map() };
  known.set(type, plain);
  for (const field of type.fieldsArray) {
    const { name, jsonName, resolvedType, repeated: isList } = field;
    const kind = kindOf(field);
    const message = kind === "message" ? plainTypeOf(resolvedType as Type, known) : null;
    if (kind === null || (kind === "message" && message === null)) return null;
    const enumeration = kind === "enum" ? (resolvedType as Enum) : null;
    const [hasPresence, isInOneof] = [Boolean(field.hasPresence) || kind === "message", field.partOf !== null];
    plain.fields.push({ name, jsonName, kind, isList, hasPresence, isInOneof, enumeration, message });
    plain.byJsonName.set(jsonName, plain.fields.at(-1)!);
  }
  return plain;
}

function kindOf({ type, resolvedType, map, options, declaringField, jsonName }: Field): Kind | null {
  if (map || options?.["default"] !== undefined || declaringField !== null || jsonName === "__proto__") return null;
  if (resolvedType !== null) {
    if ("fieldsArray" in resolvedType) return "message";
    const isOrdinary = Object.values(resolvedType.values)[0] === 0 && !resolvedType.fullName.startsWith(".google.p");
    return isOrdinary && resolvedType.valuesOptions === undefined ? "enum" : null;
  }
  if (type === "string" || type === "bool") return type;
  if (type.endsWith("32")) return /^(?:u|f)/.test(type) ? "unsigned" : "signed";
  return type.endsWith("64") ? "long" : null;
}

/** Converts JSON to a message for the encoder. Returns undefined if protobufjs's general converter is needed. */
export function fromPlainJson(type: PlainType, json: unknown, depth = 0): Values | undefined {
  if (typeof json !== "object" || json === null || Array.isArray(json) || depth > MAX_DEPTH) return undefined;
  const message: Values = {};
  let oneofs = 0;
  for (const key of Object.keys(json)) {
    const field = type.byJsonName.get(key);
    if (field === undefined || (field.isInOneof && ++oneofs > 1)) return undefined;
    const written = (json as Values)[key];
    if (field.isList) {
      const list = Array.isArray(written) ? written.map((each) => fromValue(field, each, depth)) : [undefined];
      if (list.includes(undefined)) return undefined;
      message[field.name] = list;
      continue;
    }
    const value = fromValue(field, written, depth);
    if (value === undefined) return undefined;
    if (value || field.hasPresence) message[field.name] = value;
  }
  return message;
}

function fromValue({ kind, enumeration, message }: PlainField, value: unknown, depth: number): unknown {
  if (kind === "message") return fromPlainJson(message!, value, depth + 1);
  if (kind === "bool") return typeof value === "boolean" ? value : undefined;
  if (typeof value === "string") {
    if (kind === "string") return value.isWellFormed() ? value : undefined;
    if (kind === "enum") return Object.hasOwn(enumeration!.values, value) ? enumeration!.values[value] : undefined;
    return SMALL.test(value) ? Number(value) : undefined;
  }
  if (kind === "string" || kind === "enum" || !Number.isInteger(value)) return undefined;
  return (value as number) <= MAX_SMALL && (value as number) >= (kind === "signed" ? -MAX_SMALL : 0)
    ? value
    : undefined;
}

/** Converts a decoded message to JSON, including the fields that have their default value. */
export function toPlainJson(type: PlainType, message: Values, defaults: Defaults): Values {
  const json: Values = {};
  defaults.left -= type.fields.length;
  if (defaults.left < 0) return json;
  for (const field of type.fields) {
    const { name, jsonName, kind } = field;
    const value = Object.hasOwn(message, name) ? message[name] : undefined;
    if (field.isList) json[jsonName] = ((value ?? []) as unknown[]).map((each) => toValue(field, each, defaults));
    else if (value !== undefined) json[jsonName] = toValue(field, value, defaults);
    else if (!field.hasPresence) json[jsonName] = kind === "enum" ? toValue(field, 0, defaults) : ZEROS[kind as "bool"];
    else if (defaults.showsUnset && !field.isInOneof) json[jsonName] = null;
  }
  return json;
}

function toValue({ kind, enumeration, message }: PlainField, value: unknown, defaults: Defaults): unknown {
  if (kind === "message") return toPlainJson(message!, value as Values, defaults);
  if (kind === "enum") return enumeration!.valuesById[value as number] ?? value;
  return kind === "long" ? String(value) : value;
}
