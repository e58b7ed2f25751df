// Follows the JSON path of a check or capture through the response type of a gRPC method.

import type { Field, Type } from "protobufjs";
import { type Read, bad, good } from "../syntax/read-result.ts";
import { didYouMean } from "../syntax/suggest.ts";

type Segment = string | number;
type Scalar = string | number | boolean | null;

export interface Selection {
  /** The path with the JSON name of each field, such as `userId` for `user_id`. */
  readonly path: readonly Segment[];
  /** Returns an expected value as ProtoJSON writes it: a 64-bit integer as a string, and an enum value by its name. */
  decoded(expected: Scalar): Scalar;
}

/** Returns what the path selects in a message of this type, or why it can never select anything. */
export function select(root: Type, written: readonly Segment[]): Read<Selection> {
  const path = [...written];
  const asWritten = good({ path, decoded: (expected: Scalar) => expected });
  let type = root;
  // Stop at Google's well-known types, because their JSON form does not match their fields.
  for (let at = 0; at < path.length && !type.fullName.startsWith(".google.protobuf."); at++) {
    const name = String(path[at]);
    const fields = type.fieldsArray;
    const field =
      fields.find((each) => each.jsonName === name) ??
      fields.find((each) => [each.name, each.protoName].includes(name));
    if (field === undefined) {
      const hint = didYouMean(
        name,
        fields.map((each) => each.jsonName),
      );
      return bad(`can never find a value, because ${type.name} has no field ${name}${hint}`);
    }
    path[at] = field.jsonName;
    if (field.repeated || field.map) {
      const key = path[++at];
      if (key === undefined || (field.repeated && key === "length")) return asWritten;
      if (field.map) path[at] = String(key);
      else if (typeof key === "string")
        return bad(`can never find a value, because ${name} is a list; select an element, as in ${name}[0]`);
    }
    const { resolvedType } = field;
    const next = path[at + 1];
    if (next === undefined) return good({ path, decoded: (expected) => decoded(field, expected) });
    if (resolvedType !== null && "fieldsArray" in resolvedType) type = resolvedType;
    else return next === "length" ? asWritten : bad(`can never find a value, because ${name} has no parts`);
  }
  return asWritten;
}

function decoded({ type, resolvedType }: Field, expected: Scalar): Scalar {
  if (typeof expected !== "number") return expected;
  if (resolvedType === null) return type.endsWith("64") ? String(expected) : expected;
  if ("valuesById" in resolvedType) return resolvedType.valuesById[expected] ?? expected;
  return /^\.google\.protobuf\.U?Int64Value$/.test(resolvedType.fullName) ? String(expected) : expected;
}
