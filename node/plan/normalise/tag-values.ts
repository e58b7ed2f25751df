// Decides whether a tag's template can ever produce a given value.

import { LIMITS } from "../defaults.ts";
import { valid } from "../syntax/read-result.ts";
import { type TemplatePart, parseTemplate } from "../syntax/template.ts";
import type { DataTable } from "../types.ts";

/** The values of a data column are known in advance. Any other variable is assumed to take any value. */
export class TagValues {
  readonly #tables: readonly DataTable[];
  readonly #columns = new Map<string, ReadonlySet<string> | null>();
  readonly #parts = new Map<string, readonly TemplatePart[]>();

  constructor(data: Readonly<Record<string, DataTable>>) {
    this.#tables = Object.values(data);
  }

  canGive(template: string, value: string): boolean {
    if (!template.includes("{{")) return template === value;
    // A tag value of the maximum length may have been truncated, so assume that any template can produce it.
    if (value.length >= LIMITS.tagValueLength) return value.length === LIMITS.tagValueLength;
    const parts = this.#partsOf(template);
    const [prefix, suffix] = [literal(parts[0]), literal(parts.at(-1))];
    if (!value.startsWith(prefix) || !value.slice(prefix.length).endsWith(suffix)) return false;
    const middle = value.slice(prefix.length, value.length - suffix.length);
    const inner = parts.slice(prefix === "" ? 0 : 1, suffix === "" ? undefined : -1);
    if (inner.length === 1) return this.#columnOf(inner[0]!)?.has(middle) ?? true;
    let at = 0;
    for (const text of inner.map(literal)) {
      const found = middle.indexOf(text, at);
      if (found < 0) return false;
      at = found + text.length;
    }
    return true;
  }

  /** Returns the values to suggest for a template: those of its data column, or else the template itself. */
  examplesOf(template: string): Iterable<string> {
    const parts = this.#partsOf(template);
    return (parts.length === 1 ? this.#columnOf(parts[0]!) : null) ?? [template];
  }

  #partsOf(template: string): readonly TemplatePart[] {
    return this.#parts.getOrInsertComputed(template, () => valid(parseTemplate(template)));
  }

  #columnOf(part: TemplatePart): ReadonlySet<string> | null {
    if (typeof part === "string" || !("variable" in part)) return null;
    const { variable } = part;
    return this.#columns.getOrInsertComputed(variable, () => {
      // The values of a table in a file are not known here.
      const table = this.#tables.find(({ fields, file }) => file === undefined && fields.includes(variable));
      const column = table?.fields.indexOf(variable) ?? -1;
      return table === undefined ? null : new Set(table.rows.map((row) => row[column]!));
    });
  }
}

function literal(part: TemplatePart | undefined): string {
  return typeof part === "string" ? part : "";
}
