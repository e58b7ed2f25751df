// Defines the schema of bodies that are not text: files, encoded bytes and multipart forms.

import { LIMITS } from "../defaults.ts";
import { decodeBytes } from "../syntax/bytes.ts";
import { isMap } from "../syntax/is-map.ts";
import { type Read, bad, good } from "../syntax/read-result.ts";
import {
  type Schema,
  choice,
  dictionary,
  exactlyOne,
  leaf,
  list,
  optional,
  readMatch,
  readScalar,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { operand, scalarJson } from "./matcher.ts";
import { readTemplate, template } from "./step.ts";

function file(description: string): Schema {
  const read = (input: unknown): Read<unknown> => {
    const path = readText(1_000)(input);
    if (!path.ok || !path.value.includes("{{")) return path;
    return bad("must not use a variable, because files are read before the run; use choose to send one of several");
  };
  return leaf(read, { type: "string", minLength: 1 }, description);
}

function encoded(encoding: "hex" | "base64", description: string): Schema {
  const read = (input: unknown): Read<unknown> => {
    const parts = readTemplate(LIMITS.textBytes)(input);
    if (!parts.ok) return parts;
    if ((input as string).includes("{{") || decodeBytes(input as string, encoding) !== null) return good(input);
    return bad(encoding === "hex" ? "must be pairs of hexadecimal digits" : "must be Base64");
  };
  return optional(leaf(read, { type: "string", minLength: 1 }, description));
}

const SOURCES = {
  file: optional(file("The path of a file, relative to the plan. Its bytes are sent unchanged.")),
  hex: encoded("hex", "The bytes as pairs of hexadecimal digits, as a template. Blanks are ignored."),
  base64: encoded("base64", "The bytes in Base64, as a template. Blanks are ignored."),
};

export const BYTES = struct("Bytes: exactly one of file, hex, base64.", SOURCES, (input) =>
  Object.keys(input).length === 0 || Object.keys(SOURCES).some((key) => key in input)
    ? exactlyOne(Object.keys(SOURCES))(input)
    : ["must be text, or have exactly one of file, hex, base64; an HTTP request sends an object with json or form"],
);

export const BODY_FILE = file("The path of a file, relative to the plan, whose bytes are sent unchanged.");

export function textOrBytes(description: string): Schema {
  const text = template(description, LIMITS.textBytes);
  return choice(
    `${description} Bytes are written as \`{ file }\`, \`{ hex }\` or \`{ base64 }\`.`,
    [text, BYTES],
    (input) => (isMap(input) ? BYTES : text),
  );
}

const TEXT = operand(readScalar, scalarJson, "The text of the part, as a template.");
const PART = struct(
  "A part with exactly one of value, file, hex, base64.",
  {
    value: optional(TEXT),
    ...SOURCES,
    filename: optional(template("The file name that the target sees, as a template. Default: that of `file`.", 1_000)),
    type: optional(
      leaf(
        readMatch(/^[\w.+-]{1,100}\/[ -z]{1,200}$/, "a media type such as image/png"),
        { type: "string" },
        "The content type of the part. Default: `application/octet-stream` for bytes, and none for text.",
      ),
    ),
  },
  exactlyOne(["value", ...Object.keys(SOURCES)]),
);
const ONE_PART = choice("Text, or a map that describes the part.", [TEXT, PART], (input) =>
  isMap(input) ? PART : TEXT,
);
const PARTS = list("The parts that share a name.", ONE_PART, 1, 100);

export const MULTIPART = dictionary(
  "The fields of a `multipart/form-data` body. Each is a template, a part such as `{ file, type }`, or a list of these.",
  readMatch(/^(?!.*\{\{).{1,200}$/, "the name of a field, without a variable"),
  choice("A part or a list of parts.", [ONE_PART, PARTS], (input) => (Array.isArray(input) ? PARTS : ONE_PART)),
  { min: 1, max: 100 },
);
