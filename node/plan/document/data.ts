// Defines the schema of the data tables of a plan.

import { LIMITS } from "../defaults.ts";
import { readIdentifier } from "../schema/expect.ts";
import { isMap } from "../syntax/is-map.ts";
import { bad, good, shown } from "../syntax/read-result.ts";
import { MAX_RUNS } from "../syntax/row-lines.ts";
import {
  type Schema,
  choice,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  present,
  readText,
  struct,
} from "../syntax/schema-kit.ts";

const FIELD = leaf(readIdentifier, { type: "string" }, "The name of a column. Templates use it as `{{ name }}`.");
const ORDER = optional(
  oneOf(
    ["sequence", "random", "unique", "per-vu"],
    "How an iteration gets its row. `sequence` goes through the rows and starts again, `random` draws one, `unique` " +
      "uses each row at most once in the run, and `per-vu` gives a VU the same row every time. Default: `sequence`.",
  ),
);

const SOURCE = optional(
  struct("The file and the lines of the rows. `loadswarm publish` writes it.", {
    file: path("The name of the file."),
    lines: list(
      "The line of each row, in runs.",
      integer("A row, a line or a step.", 0, Number.MAX_SAFE_INTEGER),
      0,
      3 * MAX_RUNS,
    ),
  }),
);

function path(description: string): Schema {
  return leaf(readText(1_000), { type: "string", minLength: 1 }, description);
}

const CSV = struct("A table in a CSV file. The command that runs or publishes the plan reads the file.", {
  csv: path("The path of a CSV file, relative to the plan. Its header names the columns."),
  order: ORDER,
});
const JSON_FILE = struct("A table in a JSON file.", {
  json: path("The path of a list of objects or of JSON Lines, relative to the plan. The members are the columns."),
  order: ORDER,
});
const PUBLISHED = struct("A large table as `loadswarm publish` writes it into the plan.", {
  file: leaf(readText(2_000), { type: "string" }, "The key of the rows under `files`."),
  fields: list("The names of the columns, which become template variables.", FIELD, 1, LIMITS.fileFields),
  rowCount: integer("The number of rows.", 1, Number.MAX_SAFE_INTEGER),
  order: ORDER,
  source: SOURCE,
});
const INLINE = struct("A table whose rows are written in the plan.", {
  fields: list("The names of the columns, which become template variables.", FIELD, 1, LIMITS.fields),
  rows: leaf(
    (input) => (Array.isArray(input) ? good(input) : bad(`must be a list of rows, but is ${shown(input)}`)),
    {
      type: "array",
      minItems: 1,
      maxItems: LIMITS.rows,
      items: { type: "array", items: { type: ["string", "number", "boolean"] } },
    },
    "The rows. Each row is a list with one value for each field.",
  ),
  order: ORDER,
  source: SOURCE,
});

/** The schema for a table whose keys match no kind of table. Its error lists all the kinds. */
const UNKNOWN = leaf(
  (input) => {
    const file = Object.values(input as object).find((value) => /\.(csv|tsv|jsonl?|ndjson)$/i.test(String(value)));
    const key = /\.[ct]sv$/i.test(file) ? "csv" : "json";
    return bad(`must have csv, json, or fields and rows${file === undefined ? "" : `; write ${key}: ${shown(file)}`}`);
  },
  {},
  "A table of no known kind.",
);

function shapeOf(input: unknown): Schema {
  if (isMap(input) && present(input, ["csv", "json", "rowCount", "fields", "rows"]).length === 0) return UNKNOWN;
  const [key] = isMap(input) ? present(input, ["csv", "json", "rowCount"]) : [];
  return key === "csv" ? CSV : key === "json" ? JSON_FILE : key === "rowCount" ? PUBLISHED : INLINE;
}

export const TABLE = choice(
  "A data table: `{ csv }`, `{ json }` or `{ fields, rows }`.",
  [CSV, JSON_FILE, INLINE, PUBLISHED],
  shapeOf,
);
