// Generates the fields of the JSON summary in docs/results/files.md from their types and comments. The source is read as text,
// by the indentation that the formatter gives it, because TypeScript 7 has no stable API.

import { read } from "../conventions/repository.ts";
import { code, table } from "./markdown.ts";
import { fillSections } from "./pages.ts";

export const FILE = "docs/results/files.md";

const COMMENT = /\/\*\*.*?\*\//gs;
const DECLARATION = /^export (?:interface (\w+) (\{.*?^\})|type (\w+) =(.*?);$)/gms;
/** A field lasts until the next comment or field of the same depth. */
const FIELD = /^ {2}(?:\/\*\*(.*?)\*\/\s+)?(\w+\??):(.*?);\n(?= {2}[\w/]|\})/gms;

/** Returns a type on one line, in which a member that is a plain value has only its name. */
function shapeOf(type: string): string {
  return type
    .replace(COMMENT, "")
    .replace(/\s+/g, " ")
    .replace(/: (?:readonly )?(?:number|string|boolean|true)(?: \| null)?/g, "")
    .replace(/(?<=[{<]) |;? (?=[}>])|^ \|? ?/g, "")
    .replaceAll(" | ", "|")
    .replaceAll(";", ",");
}

/** The question mark after a name already says that the field may be absent. */
function textOf(comment = ""): string {
  const text = comment.replace(/\s+(\* )?/g, " ").trim();
  return text
    .replace(/ (?:It|The field) is absent if [^.]*\.$/, "")
    .replace(/^Present (if|while) /, (_, word) => `${word[0].toUpperCase()}${word.slice(1)} `)
    .replace(/^This (?:is )?(.)/, (_, first) => first.toUpperCase());
}

export function render(): string {
  const declarations = read("node/core/summary-type.ts").matchAll(DECLARATION);
  const { Summary, ...types } = Object.fromEntries(declarations.map((match) => match.slice(1).filter(Boolean)));
  const fields = [...Summary.matchAll(FIELD)].map(([, comment, name, type]) => [
    code(name),
    `${code(shapeOf(type))} ${textOf(comment)}`.trim(),
  ]);
  if (fields.length !== Summary.match(/^ {2}\w/gm).length) throw new Error("a field of Summary was not recognised");
  // Fields that have the same type and no comment share a row.
  const rows = [...Map.groupBy(fields, ([, content]) => content)].map(([content, all]) => [
    all.map(([name]) => name).join(", "),
    content,
  ]);
  const shapes = Object.entries(types).map(([name, type]) => [code(name), code(shapeOf(type))]);
  return fillSections(FILE, {
    fields: `${table(["Field", "Content"], rows)}\n\n${table(["Type", "Shape"], shapes)}`,
  });
}
