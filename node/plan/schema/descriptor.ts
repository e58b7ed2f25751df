// Validates the protobuf types that are embedded in a plan, in the JSON format of protobufjs. Every agent that receives
// the plan builds these types, so their size is limited. They are checked before protobufjs sees them, because
// protobufjs generates code from them.

import { LIMITS } from "../defaults.ts";
import { type Values, isMap } from "../syntax/is-map.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";

/** Matches a protobuf identifier. `__proto__` is excluded, because every JavaScript object has that property. */
const NAME = /^(?!__proto__$)[A-Za-z_]\w{0,199}$/;
const TYPE = /^\.?[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/;
const MAX_NUMBER = 536_870_911;
const MAX_INT32 = 2_147_483_647;

type Predicate = (value: unknown) => boolean;

const isFlag: Predicate = (value) => typeof value === "boolean";
const isType: Predicate = (value) => typeof value === "string" && value.length <= LIMITS.keyLength && TYPE.test(value);
const isName: Predicate = (value) => typeof value === "string" && NAME.test(value);
const isText: Predicate = (value) => typeof value === "string" && value.length <= LIMITS.keyLength;
const isWithin =
  (min: number, max: number): Predicate =>
  (value) =>
    Number.isInteger(value) && (value as number) >= min && (value as number) <= max;
const isEach =
  (predicate: Predicate): Predicate =>
  (value) =>
    isMap(value) && Object.entries(value).every(([name, each]) => isName(name) && predicate(each));
const isLike =
  (predicates: Readonly<Record<string, Predicate>>): Predicate =>
  (value) =>
    isMap(value) &&
    Object.entries(value).every(([key, each]) => Object.hasOwn(predicates, key) && predicates[key]!(each));

const isFeatures = isEach(isName);
const OPTIONS = isLike({
  default: (value) => ["string", "number", "boolean"].includes(typeof value),
  features: isFeatures,
});
const FIELD = isLike({
  id: isWithin(1, MAX_NUMBER),
  type: isType,
  keyType: isType,
  rule: (value) => value === "repeated",
  protoName: isName,
  jsonName: isText,
  options: OPTIONS,
});
const METHOD = isLike({ requestType: isType, responseType: isType, requestStream: isFlag, responseStream: isFlag });
const PARTS: Readonly<Record<string, Predicate>> = {
  fields: isEach((value) => FIELD(value) && isMap(value) && "id" in value && "type" in value),
  oneofs: isEach(isLike({ oneof: (value) => Array.isArray(value) && value.every(isName) })),
  values: isEach(isWithin(-MAX_INT32 - 1, MAX_INT32)),
  methods: isEach(METHOD),
  edition: (value) => value === "2023",
};

/**
 * Validates a descriptor and limits its number of fields and enum values. A single type has a lower limit, because the
 * time to build a type grows with the square of its size.
 */
export function readDescriptor(input: unknown): Read<unknown> {
  let entries = 0;
  const errorIn = (types: unknown, within: string): string | null => {
    if (!isMap(types)) return `must hold types${within === "" ? "" : ` in ${within}`}, but has ${shown(types)}`;
    for (const [name, type] of Object.entries(types)) {
      const at = within === "" ? name : `${within}.${name}`;
      if (!isName(name) || !isMap(type)) return `has ${shown(at)}, which is not a valid type`;
      const { nested, ...parts } = type;
      const size = sizeOf(parts["fields"]) + sizeOf(parts["values"]) + sizeOf(parts["methods"]);
      entries += size;
      if (size > LIMITS.protoFields) return `has ${at} with ${size} fields, more than ${LIMITS.protoFields}`;
      const invalid = Object.entries(parts).find(([key, part]) => !Object.hasOwn(PARTS, key) || !PARTS[key]!(part));
      if (invalid !== undefined) return `has the type ${at} with an invalid "${invalid[0]}" entry`;
      const error = nested === undefined ? null : errorIn(nested, at);
      if (error !== null) return error;
    }
    return null;
  };
  const { nested, others = [], reflect = true } = input as Values;
  if (reflect !== true) return bad('may have "reflect" only as true');
  if (!Array.isArray(others) || others.length > LIMITS.protos || !others.every(isText))
    return bad('must have a short list of method names in "others"');
  const error = errorIn(nested, "");
  if (error !== null) return bad(error);
  if (entries > LIMITS.protoFieldsInAll)
    return bad(`has ${entries} fields in total in the types that its calls need, more than ${LIMITS.protoFieldsInAll}`);
  return good(input);
}

function sizeOf(part: unknown): number {
  return isMap(part) ? Object.keys(part).length : 0;
}
