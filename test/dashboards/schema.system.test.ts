// Checks the dashboards' JSON against Grafana's own schema, and against the ids that Grafana's code knows.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { DASHBOARDS, fileOf } from "../../dashboards/main.ts";
import { fieldConfigRegistry, grafana, theme } from "./grafana/display.ts";
import { grafanaFolder } from "./grafana/install.ts";
import { panelsOf } from "./queries.ts";

const dashboards = Object.keys(DASHBOARDS).map((name) => JSON.parse(readFileSync(fileOf(name), "utf8")));
const panels = dashboards.flatMap(panelsOf).filter(({ type }) => type !== "row");
const propertiesOf = ({ fieldConfig }) => fieldConfig.overrides.flatMap(({ properties }) => properties);
const TSC = join(import.meta.dirname, "../../node_modules/.bin/tsc");
const PANEL_TYPES = ["TimeSeries", "Stat", "Table", "Heatmap"];
const importOf = (name, type = name.toLowerCase()) =>
  `import type * as ${type} from "@grafana/schema/dist/esm/raw/composable/${type}/panelcfg/x/${name}PanelCfg_types.gen";`;

/** The schema is published as types. In JSON an enum is its value, and Grafana fills in the options that are missing. */
const HEADER = `import type * as schema from "@grafana/schema";
${PANEL_TYPES.map((name) => importOf(name)).join("\n")}
type Json<T> = T extends string ? \`\${T}\` : T extends object ? { [K in keyof T]?: Json<T[K]> } : T;
type Custom = { timeseries: timeseries.FieldConfig; table: schema.TableFieldOptions; heatmap: heatmap.FieldConfig };`;

it("the dashboards have only the keys and values of Grafana's schema", (t) => {
  const typed = (value, type) => `(${JSON.stringify(value, null, 1)}) satisfies Json<${type}>;`;
  const checks = dashboards.map((dashboard) => {
    // The Prometheus data source adds its own keys to annotations, and its schema is not in this package.
    const isOfSchema = ([key]) => !["expr", "step", "titleFormat", "target"].includes(key);
    const list = dashboard.annotations.list.map((one) => Object.fromEntries(Object.entries(one).filter(isOfSchema)));
    return typed({ ...dashboard, annotations: { list } }, "schema.Dashboard");
  });
  for (const panel of panels) {
    const { type, options = {}, fieldConfig } = panel;
    checks.push(typed(options, `${type}.Options`));
    if (fieldConfig.defaults.custom) checks.push(typed(fieldConfig.defaults.custom, `Custom["${type}"]`));
    for (const { id, value } of propertiesOf(panel)) {
      const [, custom, key] = /^(custom\.)?(.*)/.exec(id);
      checks.push(typed({ [key]: value }, custom ? `Custom["${type}"]` : "schema.FieldConfig"));
    }
  }
  const folder = mkdtempSync(join(grafanaFolder(), "check-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "check.ts"), [HEADER, ...new Set(checks)].join("\n"));
  const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "preserve", "--pretty"];
  const { status, stdout, stderr } = spawnSync(TSC, [...flags, "check.ts"], { cwd: folder, encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
});

it("Grafana knows every unit, transformation, matcher, reducer and colour, all of which it would ignore in silence", () => {
  const units = grafana.getValueFormatterIndex();
  for (const panel of panels) {
    const { title, fieldConfig, transformations = [], options = {} } = panel;
    const overridden = propertiesOf(panel).filter(({ id }) => id === "unit");
    for (const unit of [fieldConfig.defaults.unit, ...overridden.map(({ value }) => value)])
      assert.ok(unit in units || unit.startsWith("suffix:"), `${title}: ${unit}`);
    for (const { id } of transformations) grafana.standardTransformersRegistry.get(id);
    for (const { matcher } of fieldConfig.overrides) grafana.fieldMatchers.get(matcher.id);
    for (const { id } of propertiesOf(panel)) fieldConfigRegistry.get(id);
    for (const calc of (options.legend ?? options.reduceOptions)?.calcs ?? []) grafana.fieldReducers.get(calc);
  }
  for (const [, name] of JSON.stringify(dashboards).matchAll(/"(?:color|fixedColor|iconColor)":"([^"]*)"/g))
    assert.match(theme.visualization.getColorByName(name), /^(#|rgb)/, name);
});
