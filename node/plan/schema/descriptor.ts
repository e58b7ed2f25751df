// What a plan carries of its .proto files: the types that its calls need, as protobufjs writes them in JSON. Every agent that hears
// of a plan builds them, so they are bounded, and checked before protobufjs sees them: it writes code from them.

import { LIMITS } from "../defaults.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import { isMap } from "../syntax/schema-kit.ts";

/** No name of a field, but one of every object. */
const NAME = /^(?!__proto__$)[A-Za-z_]\w{0,199}$/;
const TYPE = /^\.?[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/;
const MAX_NUMBER = 536_870_911;
const MAX_INT32 = 2_147_483_647;

type Values = Readonly<Record<string, unknown>>;
type Judge = (value: unknown) => boolean;

const isFlag: Judge = (value) => typeof value === "boolean";
const isType: Judge = (value) => typeof value === "string" && value.length <= LIMITS.keyLength && TYPE.test(value);
const isName: Judge = (value) => typeof value === "string" && NAME.test(value);
const isText: Judge = (value) => typeof value === "string" && value.length <= LIMITS.keyLength;
const isWithin =
  (least: number, most: number): Judge =>
  (value) =>
    Number.isInteger(value) && (value as number) >= least && (value as number) <= most;
const isEach =
  (judge: Judge): Judge =>
  (value) =>
    isMap(value) && Object.entries(value).every(([name, each]) => isName(name) && judge(each));
const isLike =
  (judges: Readonly<Record<string, Judge>>): Judge =>
  (value) =>
    isMap(value) && Object.entries(value).every(([key, each]) => Object.hasOwn(judges, key) && judges[key]!(each));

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
const PARTS: Readonly<Record<string, Judge>> = {
  fields: isEach((value) => FIELD(value) && isMap(value) && "id" in value && "type" in value),
  oneofs: isEach(isLike({ oneof: (value) => Array.isArray(value) && value.every(isName) })),
  values: isEach(isWithin(-MAX_INT32 - 1, MAX_INT32)),
  methods: isEach(METHOD),
  edition: (value) => value === "2023",
};

/** Counts the fields and values of all types; those of one type may be few, as the time to build it grows with their square. */
export function readDescriptor(input: unknown): Read<unknown> {
  let entries = 0;
  const faultIn = (types: unknown, within: string): string | null => {
    if (!isMap(types)) return `must hold types${within}, has ${shown(types)}`;
    for (const [name, type] of Object.entries(types)) {
      const at = within === "" ? name : `${within}.${name}`;
      if (!isName(name) || !isMap(type)) return `has ${shown(at)}, which is no type`;
      const { nested, ...parts } = type;
      const size = sizeOf(parts["fields"]) + sizeOf(parts["values"]) + sizeOf(parts["methods"]);
      entries += size;
      if (size > LIMITS.protoFields) return `has ${at} with ${size} fields, more than ${LIMITS.protoFields}`;
      const strange = Object.entries(parts).find(([key, part]) => !Object.hasOwn(PARTS, key) || !PARTS[key]!(part));
      if (strange !== undefined) return `has ${at}, whose ${strange[0]} are none`;
      const fault = nested === undefined ? null : faultIn(nested, at);
      if (fault !== null) return fault;
    }
    return null;
  };
  const { nested, others = [] } = input as Values;
  if (!Array.isArray(others) || others.length > LIMITS.protos || !others.every(isText))
    return bad("must have a short list of others");
  const fault = faultIn(nested, "");
  if (fault !== null) return bad(fault);
  if (entries > LIMITS.protoFieldsInAll)
    return bad(`has ${entries} fields in all that its calls need, more than ${LIMITS.protoFieldsInAll}`);
  return good(input);
}

function sizeOf(part: unknown): number {
  return isMap(part) ? Object.keys(part).length : 0;
}
