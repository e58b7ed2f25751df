// Generates the fields of the JSON summary in docs/results/files.md from its schema and the comments in its source.

import * as schemas from "../../node/common/summary-schema.ts";
import { read } from "../conventions/repository.ts";
import { code, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/results/files.md";

const COMMENTED_FIELD = /^ {2}\/\*\*(.*?)\*\/\s+(\w+)/gms;

// A stored summary and its outcome have the same fields, which the page must not list twice.
const { SUMMARY, STORED_SUMMARY: _stored, GIVEN_OUTCOME: _given, ...PARTS } = schemas;
const typeNameOf = (name) => name.toLowerCase().replace(/(?:^|_)(.)/g, (_, first) => first.toUpperCase());
const NAMES = new Map(Object.entries(PARTS).map(([name, schema]) => [schema, typeNameOf(name)]));

/** A type that has all members of one of these is written as that type and its further members. */
const BASES = [PARTS.STEP, PARTS.PART, PARTS.REGRESSION, PARTS.ADDED_DELAY, PARTS.EXAMPLE];

/** A program that reads a summary could misread these. The others get only their types, and the schema explains them. */
const EXPLAINED = new Set(
  `verdict owner unreported changes partial requests distribution responseTimes warmUp metrics steps failures timeline
  delivery`.split(/\s+/),
);

const keyOf = (name, schema) => (schema.type === "exact_optional" ? `${name}?` : name);
const typeOf = (schema) => NAMES.get(schema) ?? shapeOf(schema);

/** Returns a type on one line, in which a member that is a plain value has only its name. */
function shapeOf(schema): string {
  const memberOf = ([name, member]) =>
    `${keyOf(name, member)}: ${typeOf(member)}`.replace(/: (?:number|string|boolean|true)(?:\|null)?$/, "");
  const shapes = {
    object() {
      const isIn = (base) => Object.entries(base.entries).every(([name, member]) => schema.entries[name] === member);
      const base = BASES.find((each) => each !== schema && isIn(each));
      const own = Object.entries(schema.entries).filter(([name]) => base?.entries[name] === undefined);
      return `{${[...(base === undefined ? [] : [`...${NAMES.get(base)}`]), ...own.map(memberOf)].join(", ")}}`;
    },
    exact_optional: () => typeOf(schema.wrapped),
    nullable: () => `${typeOf(schema.wrapped)}|null`,
    array: () => (schema.item.type === "nullable" ? `(${typeOf(schema.item)})[]` : `${typeOf(schema.item)}[]`),
    tuple: () => `[${schema.items.map(typeOf).join(", ")}]`,
    record: () => `Record<string, ${typeOf(schema.value)}>`,
    variant: () => schema.options.map(typeOf).join("|"),
    picklist: () => schema.options.map((option) => `"${option}"`).join("|"),
  };
  // Its members are fields of the summary, whose types are in the first table.
  if (schema === PARTS.WHOLE_RUN)
    return `{${Object.entries(schema.entries)
      .map(([name, member]) => keyOf(name, member))
      .join(", ")}}`;
  if (schema === SUMMARY.entries.zones.wrapped) return "Record<string, ZoneSummary>";
  return shapes[schema.type]?.() ?? schema.expects;
}

/** The question mark after a name already says that the field may be absent. */
function textOf(comment: string): string {
  const text = comment.replace(/\s+(\* )?/g, " ").trim();
  return text
    .replace(/ (?:Absent|Only summaries of|(?:It|The field) is absent) .*$/, "")
    .replace(/^(?:This is present|Set) if /, "If ");
}

export function render(): string {
  const source = read("node/common/summary-schema.ts").split("export const SUMMARY")[1];
  const comments = new Map(source.matchAll(COMMENTED_FIELD).map(([, comment, name]) => [name, comment]));
  const fields = Object.entries(SUMMARY.entries).map(([name, schema]) => [
    code(keyOf(name, schema)),
    `${code(typeOf(schema))} ${EXPLAINED.has(name) ? textOf(comments.get(name)) : ""}`.trim(),
  ]);
  // Fields that have the same type and no comment share a row.
  const rows = [...Map.groupBy(fields, ([, content]) => content)].map(([content, all]) => [
    all.map(([name]) => name).join(", "),
    content,
  ]);
  const shapes = Array.from(NAMES, ([schema, name]) => [code(name), code(shapeOf(schema))]);
  return fillSections(FILE, {
    fields: `${table(["Field", "Content"], rows)}\n\n${table(["Type", "Shape"], shapes)}`,
  });
}
