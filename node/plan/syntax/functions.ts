// Lists the functions of expressions. Each is also a filter: `x | f(y)` means `f(x, y)`.

import { LIMITS } from "../defaults.ts";

interface Signature {
  /** These are the smallest and the largest number of arguments. */
  readonly arity: readonly [min: number, max: number];
  /** The usage and the description appear in the step reference. */
  readonly usage: string;
  readonly description: string;
}

const MANY = 1_000;

function takes(min: number, max: number, usage: string, description: string): Signature {
  return { arity: [min, max], usage, description };
}

export const FUNCTIONS = {
  json: takes(1, 1, "x | json", "The value as JSON. Under `json`, a string that is only this keeps the value's type."),
  parseJson: takes(1, 1, "x | parseJson", "The value that a JSON text stands for."),
  number: takes(1, 1, "x | number", "The number that a text stands for, such as a CSV cell."),
  string: takes(1, 1, "x | string", "The value as text."),
  base64: takes(1, 1, "x | base64", "The text as UTF-8 in Base64."),
  base64url: takes(1, 1, "x | base64url", "The same with the URL alphabet and without padding."),
  fromBase64: takes(1, 1, "x | fromBase64", "The text that Base64 in either alphabet stands for."),
  urlencode: takes(1, 1, "x | urlencode", "The text percent-encoded, `/` included. It is not encoded a second time."),
  raw: takes(1, 1, "x | raw", "The text without the escaping that its place would apply."),
  default: takes(2, 2, "x | default(y)", "`y` if `x` has no value, and otherwise `x`."),
  lower: takes(1, 1, "x | lower", "The text in lower case."),
  upper: takes(1, 1, "x | upper", "The text in upper case."),
  trim: takes(1, 1, "x | trim", "The text without blanks at its ends."),
  length: takes(1, 1, "x | length", "The number of characters, elements or members."),
  floor: takes(1, 1, "x | floor", "The number rounded down."),
  join: takes(2, 2, "list | join(',')", "The elements as one text."),
  concat: takes(1, MANY, "concat(x, y, …)", "The values as one text."),
  startsWith: takes(2, 2, "startsWith(x, y)", "True if the text `x` begins with `y`."),
  random: takes(0, 0, "random()", "A random number from 0 to just below 1."),
  randomInt: takes(2, 2, "randomInt(1, 500)", "A random integer between the two, both included."),
  randomString: takes(1, 2, "randomString(8)", "Random letters and digits, or characters of a second argument."),
  randomChoice: takes(1, MANY, "randomChoice(list)", "A random element of a list, or one of several arguments."),
  uuid: takes(0, 0, "uuid()", "A random UUID."),
  timestamp: takes(0, 1, "timestamp('iso')", "The time as `'ms'` (the default) or `'s'` since 1970, or as `'iso'`."),
} as const satisfies Record<string, Signature>;

export type FunctionName = keyof typeof FUNCTIONS;

/** Returns what is wrong with the arguments of a call, or null. An argument that is not a literal is undefined. */
export function argumentError(name: FunctionName, args: readonly unknown[]): string | null {
  const { arity, usage } = FUNCTIONS[name];
  if (args.length < arity[0] || args.length > arity[1]) return `${name} is written as ${usage}`;
  const [first, second] = args;
  const isInteger = (value: unknown): boolean => value === undefined || Number.isSafeInteger(value);
  if (name === "randomInt" && (!args.every(isInteger) || Number(first) > Number(second)))
    return "randomInt takes two whole numbers, the smaller one first";
  if (name === "randomString" && (!isInteger(first) || Number(first) < 0 || Number(first) > LIMITS.randomStringLength))
    return `randomString takes a length from 0 to ${LIMITS.randomStringLength}`;
  if (name === "randomString" && second === "") return "randomString needs at least one character to choose from";
  if (name === "timestamp" && first !== undefined && !["ms", "s", "iso"].includes(first as string))
    return "timestamp takes 'ms', 's' or 'iso'";
  return null;
}
