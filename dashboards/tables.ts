// Builds table panels, whose rows are the series of instant queries.

import * as common from "@grafana/grafana-foundation-sdk/common";
import type { DynamicConfigValue, ValueMapping } from "@grafana/grafana-foundation-sdk/dashboard";
import * as table from "@grafana/grafana-foundation-sdk/table";
import { type Limits, NAN_AS_DASH, type PanelOptions, refId, setUp, thresholdsOf } from "./panels.ts";
import { withLabel } from "./promql.ts";

interface Look {
  /** This is the column's title. */
  readonly name: string;
  readonly unit?: string;
  readonly decimals?: number;
  readonly limits?: Limits;
  /** The colour below the first limit. */
  readonly colour?: string;
  readonly mappings?: ValueMapping[];
  /** The columns without a width share what is left, and their text wraps. */
  readonly widthPx?: number;
  /** Links and sorting can use a hidden column. */
  readonly isHidden?: boolean;
  readonly link?: { readonly title: string; readonly url: string };
}

/**
 * A column has the values of a query, or a label of the queries' series, or the ratio of two other columns, which
 * Grafana computes. Series with the same labels share a row.
 */
export type Column = Look &
  (
    | { readonly expr: string }
    | { readonly label: string }
    | { readonly ratio: readonly [dividend: string, divisor: string] }
  );

interface TableOptions extends Omit<PanelOptions, "unit"> {
  /** The rows are sorted by this column, in descending order unless `isAscending` is set. */
  readonly sortBy?: string;
  readonly isAscending?: boolean;
}

const NUMBER_WIDTH_PX = 110;

/** Returns columns that show labels under their own names. */
export const labelColumns = (...labels: readonly string[]): Column[] => labels.map((label) => ({ name: label, label }));

export function rows(options: TableOptions, ...columns: readonly Column[]): table.PanelBuilder {
  const queries = columns.flatMap((column) => ("expr" in column ? { expr: column.expr, legend: column.name } : []));
  // Grafana shows `noValue` only for a single query. Several empty ones give a bare header, so the text gets a row.
  const widest = columns.find((column) => "label" in column && column.widthPx === undefined);
  if (queries.length > 1 && options.noValue !== undefined && widest !== undefined && "label" in widest)
    queries.at(-1)!.expr += ` or on() ${withLabel("vector(NaN)", widest.label, options.noValue)}`;
  // Grafana adds the query's letter to the name of a column only if the panel has several queries.
  const fieldOf = (name: string): string => {
    const column = columns.find((one) => one.name === name)!;
    if (!("expr" in column)) return "label" in column ? column.label : name;
    return queries.length === 1 ? "Value" : `Value #${refId(queries.findIndex(({ legend }) => legend === name))}`;
  };
  const panel = setUp(new table.PanelBuilder(), { width: 24, unit: "string", ...options }, queries, true)
    .minWidth(100)
    .withTransformation({ id: "merge", options: {} });
  for (const column of columns) {
    panel.overrideByName(column.name, propertiesOf(column));
    if (!("ratio" in column)) continue;
    const [left, right] = column.ratio.map(fieldOf);
    const binary = { left, operator: "/", right };
    panel.withTransformation({ id: "calculateField", options: { mode: "binary", binary, alias: column.name } });
  }
  // The builder adds an empty footer to the options, which Grafana 13 no longer has.
  delete panel.cellHeight(common.TableCellHeight.Sm).build().options?.footer;
  const fields = columns.map(({ name }) => [fieldOf(name), name] as const);
  panel
    .withTransformation({ id: "filterFieldsByName", options: { include: { names: fields.map(([field]) => field) } } })
    .withTransformation({
      id: "organize",
      options: {
        indexByName: Object.fromEntries(fields.map(([field], i) => [field, i])),
        renameByName: Object.fromEntries(fields),
      },
    });
  if (options.sortBy === undefined) return panel;
  const sort = [{ field: options.sortBy, desc: options.isAscending !== true }];
  return panel.withTransformation({ id: "sortBy", options: { sort } });
}

function propertiesOf(column: Column): DynamicConfigValue[] {
  const isText = "label" in column;
  const { unit = isText ? "string" : "locale", limits, colour, mappings, isHidden, link } = column;
  const { decimals = unit === "percentunit" ? 2 : undefined, widthPx = isText ? undefined : NUMBER_WIDTH_PX } = column;
  const isColoured = (limits ?? mappings) !== undefined;
  const properties = {
    unit,
    decimals,
    mappings: [...(mappings ?? []), ...(isText ? [] : [NAN_AS_DASH])],
    thresholds: limits && thresholdsOf(limits, colour).build(),
    links: link && [link],
    // Grafana would show the table's text for no rows in each empty cell.
    noValue: isText ? " " : "–",
    "custom.hidden": isHidden,
    "custom.width": widthPx,
    "custom.cellOptions":
      isText || isColoured ? { type: isColoured ? "color-text" : "auto", wrapText: !isColoured } : undefined,
  };
  return Object.entries(properties).flatMap(([id, value]) => (value === undefined ? [] : { id, value }));
}
