// Turns the results of a panel's queries into what the panel shows. The transformations, overrides, units, value
// mappings and colours are those of @grafana/data. Only the frames of the Prometheus data source are imitated.

import { createRequire } from "node:module";
import { join } from "node:path";
import type { DashboardView } from "../../support/grafana.ts";
import { grafanaFolder } from "./install.ts";

// Node can load only the package's CommonJS build.
const require = createRequire(join(grafanaFolder(), "package.json"));
export const grafana = require("@grafana/data");
const { lastValueFrom } = require("rxjs");
// The transformations read a property of the browser's window.
globalThis.window ??= {};

// Grafana's application fills such registries when it starts.
grafana.standardTransformersRegistry.setInit(() =>
  [...new Map(Object.values(grafana.standardTransformers).map((one) => [one.id, one]))].map(([id, one]) => ({
    id,
    name: id,
    transformation: () => one,
  })),
);
const STANDARD = ["unit", "decimals", "min", "max", "noValue", "color", "thresholds", "mappings"];
const CUSTOM = ["cellOptions", "fillOpacity", "lineStyle"];
export const fieldConfigRegistry = new grafana.FieldConfigOptionsRegistry(() =>
  [...STANDARD, ...CUSTOM].map((path) => ({
    id: CUSTOM.includes(path) ? `custom.${path}` : path,
    name: path,
    path,
    isCustom: CUSTOM.includes(path),
    process: grafana.identityOverrideProcessor,
    shouldApply: ({ type }) => type !== "time",
  })),
);

export const theme = grafana.createTheme({ colors: { mode: "light" } });
const context = { theme, timeZone: "utc", fieldConfigRegistry, replaceVariables: (text) => text };
const field = (name, type, values, more = {}) => ({ name, type, values, config: {}, ...more });

/** An instant query in the format "table" gives one frame, with a field for each label. */
function tableFrame(results, refId, isOnlyQuery) {
  if (results.length === 0) return { refId, fields: [], length: 0 };
  const labels = [...new Set(results.flatMap(({ metric }) => Object.keys(metric)))].sort();
  const column = (name, type, valueOf) => field(name, type, results.map(valueOf));
  const fields = [
    column("Time", "time", ({ value }) => 1000 * value[0]),
    ...labels.map((label) => column(label, "string", ({ metric }) => metric[label] ?? "")),
    column(isOnlyQuery ? "Value" : `Value #${refId}`, "number", ({ value }) => Number(value[1])),
  ];
  return { refId, fields, length: results.length };
}

function seriesFrame({ metric, values = [] }, { refId, legendFormat }) {
  const config = { displayNameFromDS: grafana.renderLegendFormat(legendFormat, metric) };
  const [times, numbers] = [values.map(([atS]) => 1000 * atS), values.map(([, text]) => Number(text))];
  const fields = [field("Time", "time", times), field("Value", "number", numbers, { config, labels: metric })];
  return { refId, fields, length: values.length };
}

async function framesOf(view: DashboardView, panel) {
  const frames = [];
  for (const target of panel.targets) {
    const results = await view.query(panel, target);
    if (target.instant) frames.push(tableFrame(results, target.refId, panel.targets.length === 1));
    else frames.push(...results.map((one) => seriesFrame(one, target)));
  }
  const data = await lastValueFrom(grafana.transformDataFrame(panel.transformations ?? [], frames));
  const fieldConfig = structuredClone(panel.fieldConfig);
  if (panel.type === "timeseries") fieldConfig.defaults.color ??= { mode: "palette-classic" };
  return grafana.applyFieldOverrides({ ...context, data, fieldConfig });
}

const textOf = (shown) => grafana.formattedValueToString(shown);

/** Returns the text and the colour of a stat panel. */
export async function statOf(view: DashboardView, panel) {
  const { fieldConfig, options } = panel;
  const data = await framesOf(view, panel);
  const [{ display }] = grafana.getFieldDisplayValues({ ...context, data, fieldConfig, ...options });
  return { text: textOf(display), colour: display.color };
}

/** Returns the columns of a table, each with the texts of its cells in the order of the rows. */
export async function tableOf(view: DashboardView, panel) {
  const [frame, ...others] = await framesOf(view, panel);
  if (others.length > 0) throw new Error(`The queries of "${panel.title}" do not merge into one table.`);
  const names = frame.fields.map((one) => grafana.getFieldDisplayName(one, frame));
  const [{ displayName, desc } = {}] = panel.options?.sortBy ?? [];
  return grafana.sortDataFrame(frame, names.indexOf(displayName), desc).fields.map((one, i) => ({
    name: names[i],
    isNumber: one.type === "number",
    texts: one.values.map((value) => textOf(one.display(value))),
    colours: one.config.custom?.cellOptions ? one.values.map((value) => one.display(value).color) : [],
  }));
}

/** Returns the lines of a graph. Their points are times in seconds and values. */
export async function linesOf(view: DashboardView, panel) {
  const frames = await framesOf(view, panel);
  return frames.map((frame) => {
    const [time, value] = frame.fields;
    const reduced = (calc) => grafana.reduceField({ field: value, reducers: [calc] })[calc];
    return {
      name: grafana.getFieldDisplayName(value, frame, frames),
      colour: grafana.getFieldSeriesColor(value, theme).color,
      style: value.config.custom,
      calcs: panel.options.legend.calcs.map((calc) => textOf(value.display(reduced(calc)))),
      points: time.values.map((atMs, i) => [atMs / 1000, value.values[i]]),
    };
  });
}
