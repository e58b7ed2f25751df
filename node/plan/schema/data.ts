// Validates data tables. A table has either inline rows or a reference to a CSV file, which the publishing command
// reads.

import { LIMITS } from "../defaults.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { parseExpression, referencesOf, variablesOf } from "../syntax/expression.ts";
import { mapOrEmpty } from "../syntax/is-map.ts";
import { valid } from "../syntax/read-result.ts";
import { readScalar } from "../syntax/schema-kit.ts";
import { definedBy, expressionsOf, writtenSteps } from "../syntax/step-tree.ts";
import { BUILTINS, TIMESTAMP, stringsIn, takeName, variableName, variablesIn } from "../syntax/template.ts";
import type { DataTable } from "../types.ts";

/** One entry under the plan's `data` key, as the user wrote it. */
export interface TableDocument {
  readonly csv?: string;
  readonly json?: string;
  readonly order?: DataTable["order"] | "sequence";
  readonly fields?: readonly string[];
  readonly rows?: readonly unknown[];
  readonly rowCount?: number;
  readonly file?: string;
  readonly source?: DataTable["source"];
}

/** The placeholder for a table whose CSV file has not been read yet. */
export const UNREAD: DataTable = { fields: [], rows: [] };

/** Reads one table and adds a problem for each row that does not match its fields. */
export function readTable(table: TableDocument, path: Path, problems: Problem[]): DataTable {
  const { fields = [], file, rowCount } = table;
  const optional = {
    ...(table.order !== undefined && table.order !== "sequence" && { order: table.order }),
    ...(table.source && { source: table.source }),
  };
  if (table.rows === undefined)
    return file === undefined
      ? { ...UNREAD, ...optional }
      : { fields, rows: [], ...optional, file, rowCount: rowCount! };
  if (table.rows.length === 0) problems.push({ path: [...path, "rows"], message: "must have at least one row" });
  const rows: string[][] = [];
  for (const [i, row] of table.rows.entries()) {
    const message = rowError(row, fields.length);
    if (message === null) rows.push((row as unknown[]).map(String));
    else problems.push({ path: [...path, "rows", i], message });
  }
  return { fields, rows, ...optional };
}

function rowError(row: unknown, fields: number): string | null {
  if (!Array.isArray(row)) return "must be a list of values, one for each field";
  if (row.length !== fields) return `must have ${fields} values, one for each field, but has ${row.length}`;
  for (const value of row) {
    const read = readScalar(value);
    if (!read.ok) return `has a value that ${read.message}`;
  }
  return null;
}

/** Validates all tables together: the total number of rows is limited, and column names must be unique. */
export function checkTables(tables: Readonly<Record<string, DataTable>>, problems: Problem[]): void {
  const rows = Object.values(tables).reduce((sum, table) => sum + table.rows.length, 0);
  if (rows > LIMITS.rows)
    problems.push({ path: ["data"], message: `must have at most ${LIMITS.rows} rows in total, but has ${rows}` });
  const owner = new Map<string, string>();
  for (const [name, table] of Object.entries(tables)) {
    for (const [i, field] of table.fields.entries()) {
      const other = owner.get(field);
      owner.set(field, other ?? name);
      const path = ["data", name, "fields", i];
      if (Object.hasOwn(BUILTINS, field))
        problems.push({ path, message: `is the name of a built-in variable; choose another name than ${field}` });
      if (other !== undefined)
        problems.push({
          path,
          message: `is already a field of ${other}; field names must be unique across all tables, so rename one ${field}`,
        });
    }
  }
}

/** The variables that a canonical document mentions. */
export interface VariableNames {
  /** The names that templates and conditions use. */
  readonly used: ReadonlySet<string>;
  /** The names that are defined without reading a table file: built-in variables, captures and inline tables' fields. */
  readonly defined: ReadonlySet<string>;
}

/** Returns the variables that the templates and conditions of a valid document read. */
export function usedVariables(plan: Readonly<Record<string, unknown>>): Set<string> {
  const templates = stringsIn([
    plan["scenarios"],
    plan["setup"],
    plan["renew"],
    plan["teardown"],
    plan["defaults"],
    plan["tls"],
  ]);
  const expressions = [...writtenSteps(plan)].flatMap(([, step]) => expressionsOf(step));
  const references = expressions.flatMap((text) => referencesOf(valid(parseExpression(text))));
  return new Set([...templates.flatMap(variablesIn), ...variablesOf(references)]);
}

export function variableNames(document: string): VariableNames {
  const plan = JSON.parse(document) as Record<string, unknown>;
  const used = usedVariables(plan);
  const defined = new Set(Object.keys(BUILTINS));
  for (const [, step] of writtenSteps(plan)) for (const [name] of definedBy(step)) defined.add(name);
  for (const table of Object.values(mapOrEmpty(plan["data"])) as TableDocument[])
    for (const name of table.fields ?? []) defined.add(name);
  return { used, defined };
}

/**
 * Returns the document with its CSV references replaced by the given tables. The caller must parse the result again. If
 * a column's name is defined twice, it gets its table's name as a prefix. But if a template uses the plain name, the
 * column is not renamed, so that parsing reports the ambiguity.
 */
export function withTables(document: string, tables: Readonly<Record<string, DataTable>>): string {
  const plan = JSON.parse(document) as Record<string, unknown>;
  const { used, defined } = variableNames(document);
  const renamed = inOtherCase(
    Object.values(tables).flatMap((table) => table.fields),
    used,
    defined,
  );
  const columns = Object.values(tables).flatMap((table) => table.fields.map(renamed));
  const counts = Map.groupBy([...defined, ...columns], (name) => name);
  const taken = new Set(counts.keys());
  const data = { ...mapOrEmpty(plan["data"]) };
  for (const [name, table] of Object.entries(tables)) {
    const fields = table.fields
      .map(renamed)
      .map((field) =>
        counts.get(field)!.length === 1 || used.has(field) ? field : takeName(variableName(`${name}_${field}`), taken),
      );
    const { order } = data[name] as TableDocument;
    const { file, rowCount, rows } = table;
    const content = file === undefined ? withinFieldLimit({ fields, rows }, used) : { fields, file, rowCount };
    data[name] = { ...content, order, source: table.source };
  }
  return JSON.stringify({ ...plan, data });
}

/**
 * Returns a function that renames a column to the variable that the plan uses, if the two differ only in letter case
 * and the match is unambiguous. A column overrides the built-in `timestamp` only if its name matches exactly.
 */
function inOtherCase(
  columns: readonly string[],
  used: ReadonlySet<string>,
  defined: ReadonlySet<string>,
): (column: string) => string {
  const byLowerCase = (names: Iterable<string>) => Map.groupBy(names, (name) => name.toLowerCase());
  const [ofColumns, wanted] = [byLowerCase(columns), byLowerCase(used.difference(new Set([...defined, TIMESTAMP])))];
  return (column) => {
    const names = wanted.get(column.toLowerCase());
    return names?.length === 1 && ofColumns.get(column.toLowerCase())!.length === 1 && !used.has(column)
      ? names[0]!
      : column;
  };
}

/** If a table has too many columns, keeps only the used columns and the first, so that the table is never empty. */
function withinFieldLimit(table: DataTable, used: ReadonlySet<string>): DataTable {
  if (table.fields.length <= LIMITS.fields) return table;
  const kept = (values: readonly string[]): string[] => values.filter((_, i) => i === 0 || used.has(table.fields[i]!));
  return { fields: kept(table.fields), rows: table.rows.map(kept) };
}
