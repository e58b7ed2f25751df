// Tests that the dashboards' JSON is up to date and well formed, and that it queries only metrics that agents push.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { parse as parseYaml } from "yaml";
import { DASHBOARDS, fileOf, textOf } from "../../dashboards/main.ts";
import { customMeter } from "../../node/metrics/catalogue/custom.ts";
import type { Meter } from "../../node/metrics/catalogue/meter.ts";
import { COMMON_LABELS, METERS } from "../../node/metrics/catalogue/meters.ts";
import { VITAL_PREFIX, VITALS } from "../../node/metrics/series/vitals.ts";
import { secondsOf } from "../support/dashboard-queries.ts";
import { annotationsOf, HIDDEN, panelsOf, parse, queriesOf, resolve } from "./queries.ts";

/** The values of the variables only need to make the queries valid, so any other variable is 1. */
const VARIABLES = {
  metric: "m",
  base_named: "loadswarm",
  run_named: "loadswarm",
  base_latency: "loadswarm_agent",
  run_latency: "loadswarm_agent",
  __rate_interval: "20s",
  __range: "5m",
};
const variablesOf = ({ templating }) => ({
  ...Object.fromEntries(templating.list.map(({ name }) => [name, "1"])),
  ...HIDDEN,
  __range_s: "1",
  __from: "1",
  ...VARIABLES,
});

const CUSTOM = ["counter", "gauge", "rate", "trend"].map((type) => customMeter("m", type));
for (const vital of VITALS) {
  const meter = customMeter(VITAL_PREFIX + vital, "trend");
  CUSTOM.push({ ...meter, labels: [...meter.labels, "tag_name"] });
}
const METER = new Map<string, Meter>([...METERS, ...CUSTOM].map((meter) => [meter.name, meter]));
for (const meter of [...METERS, ...CUSTOM].filter(({ type }) => type === "histogram"))
  METER.set(`${meter.name}_bucket`, { ...meter, labels: [...meter.labels, "le"] });
const dashboards = Object.entries(DASHBOARDS).map(([name, build]) => [name, build()] as const);

it("the query parser reports syntax errors and extracts selectors", () => {
  assert.notDeepEqual(parse(`sum(a{b="1"`).errors, []);
  assert.deepEqual(parse(`sum by(x, y) (rate(a{b="1"}[5m])) / last_over_time(c[15s])`), {
    errors: [],
    selectors: [
      { metric: "a", labels: ["b"], window: "5m" },
      { metric: "c", labels: [], window: "15s" },
    ],
    grouping: ["x", "y"],
  });
});

for (const [name, dashboard] of dashboards) {
  describe(`dashboard ${name}`, () => {
    const panels = panelsOf(dashboard);
    const variables = variablesOf(dashboard);
    const drawn = panels.filter(({ type }) => type !== "row");
    const queries = [...queriesOf(dashboard), ...annotationsOf(dashboard)];

    it("the committed file is current (npm run dashboards)", () => {
      assert.equal(readFileSync(fileOf(name), "utf8"), textOf(dashboard));
    });

    it("every query is valid PromQL and uses only known variables", () => {
      for (const { panel, expr } of queries) {
        const resolved = resolve(expr, variables);
        assert.doesNotMatch(resolved, /\$/, panel);
        assert.deepEqual(parse(resolved).errors, [], `${panel}: ${resolved}`);
      }
    });

    it("every query uses only metrics and labels from the catalogue", () => {
      const prefixes = [{}, { totals: "loadswarm", latency: "loadswarm" }, { latency: "loadswarm_merged" }];
      for (const { panel, expr, more } of queries.flatMap((query) => prefixes.map((more) => ({ ...query, more })))) {
        const { selectors, grouping } = parse(resolve(expr, { ...variables, ...more }));
        const meters = selectors.map(({ metric }) => METER.get(metric));
        selectors.forEach(({ metric, labels }, i) => {
          const meter = meters[i];
          assert.ok(meter !== undefined, `${panel}: ${metric}`);
          for (const label of labels)
            // A filter that is set to all also matches a series without its label.
            assert.ok(
              [...COMMON_LABELS, ...meter.labels, "vmrange", "scenario", "request"].includes(label),
              `${panel}: ${metric}{${label}}`,
            );
        });
        const made = [...expr.matchAll(/, "(\w+)", "/g)].map(([, label]) => label);
        const known = [
          ...COMMON_LABELS,
          "vmrange",
          "state",
          "label",
          "result",
          "headline",
          ...made,
          ...meters.flatMap((meter) => meter!.labels),
        ];
        for (const label of grouping) assert.ok(known.includes(label), `${panel}: by(${label})`);
      }
    });

    it("the latest value of a gauge is at most three pushes old, so that a crashed agent disappears after that time", () => {
      for (const { panel, expr } of queriesOf(dashboard)) {
        // Maxima, means and sums over a window are about the past, in which a crashed agent has its place.
        const latest = expr.replace(/(max|avg|sum|count)_over_time\([^()]*\](?: @ end\(\))?\)/g, "vector(1)");
        // An agent counts as silent if Prometheus still has its last value, and it has not pushed lately.
        // Planned VUs are also held against that value.
        if (/loadswarm_agent_info\) unless| and loadswarm_planned_vus/.test(expr)) continue;
        for (const { metric, window } of parse(resolve(latest, variables)).selectors)
          // Reports and the final figures of a run outlast their agents.
          if (
            METER.get(metric)!.type === "gauge" &&
            !/_(report|final)_|_time_seconds$/.test(metric) &&
            !/^(5m|30d|1s|1m)$/.test(window)
          )
            assert.equal(window, "15s", `${panel}: ${metric}`);
      }
    });

    it("run metrics are filtered by run_id, except on the dashboards of all runs", () => {
      if (name === "swarm-health" || name === "runs") return;
      for (const { panel, expr } of queries) {
        for (const { metric, labels } of parse(resolve(expr, variables)).selectors) {
          if (METER.get(metric)!.labels.includes("run_id")) assert.ok(labels.includes("run_id"), `${panel}: ${metric}`);
        }
      }
    });

    it("every panel has a title, description, unit and legend, and uses the selected data source", () => {
      for (const { title, description = "", fieldConfig, datasource, targets = [], interval, type } of drawn) {
        assert.ok(title.length > 1 && description.length > 20, title);
        assert.notEqual(fieldConfig?.defaults.unit ?? "", "", title);
        assert.equal(datasource?.uid, "${datasource}", title);
        assert.equal(interval, "5s", title);
        for (const target of targets) {
          assert.equal(target.datasource.uid, "${datasource}", title);
          if (type === "timeseries") assert.notEqual(target.legendFormat ?? "", "", title);
        }
        assert.equal(new Set(targets.map(({ refId }) => refId)).size, targets.length, title);
      }
    });

    it("every query has an interval, from which Grafana takes the window of its rates", () => {
      for (const { title, targets } of drawn)
        for (const { interval } of targets) assert.match(resolve(interval, variables), /^[15]s$/, title);
    });

    it("every panel has thresholds, because Grafana's default is red from 80", () => {
      for (const { title, fieldConfig } of drawn)
        assert.equal(fieldConfig.defaults.thresholds?.steps[0].value, null, title);
    });

    it("in a large swarm, no open graph reads a series for each request or thread of each agent", () => {
      const large = { ...variables, named: "none", latency: "loadswarm_merged" };
      for (const { title, targets } of dashboard.panels.filter(({ type }) => /timeseries|heatmap/.test(type))) {
        for (const { metric } of targets.flatMap(({ expr }) => parse(resolve(expr, large)).selectors)) {
          if (!/^(none_|loadswarm_swarm_|loadswarm_delivery_)/.test(metric))
            assert.ok(!METER.get(metric).labels.some((label) => /request|thread/.test(label)), `${title}: ${metric}`);
        }
      }
    });

    it("the page refreshes at most every 30 s, because a refresh cancels the queries that still run", () => {
      assert.ok(secondsOf(dashboard.refresh) >= 30);
    });

    it("no graph has a line for each of 3,000 agents", () => {
      for (const { title, targets = [] } of drawn)
        for (const { expr, legendFormat = "" } of targets)
          if (/\{\{(instance|node)\}\}/.test(legendFormat)) assert.match(expr, / and topk\(10, .* @ end\(\)/, title);
    });

    it("no number is abbreviated with the unit short", () => assert.doesNotMatch(textOf(dashboard), /"short"/));

    it("selects the default data source, and keeps hidden variables out of links", () => {
      assert.deepEqual(dashboard.templating.list[0].current, { text: "default", value: "default" });
      for (const { hide, skipUrlSync } of dashboard.templating.list) assert.equal(Boolean(skipUrlSync), Boolean(hide));
    });

    it("a new time range does not fill the menu of runs again, which would replace the chosen run", () => {
      for (const one of dashboard.templating.list) if (/^(run_id|base)$/.test(one.name)) assert.equal(one.refresh, 1);
    });

    it("fits into the annotation in which kubectl apply keeps a copy of its ConfigMap", () => {
      assert.ok(JSON.stringify(textOf(dashboard)).length < 235_000);
    });

    it("no two panels share an id or overlap", () => {
      assert.equal(new Set(panels.map(({ id }) => id)).size, panels.length);
      const cells = new Set<string>();
      for (const {
        title,
        gridPos: { x, y, w, h },
      } of panels) {
        assert.ok(x >= 0 && x + w <= 24, title);
        for (let column = x; column < x + w; column++) {
          for (let row = y; row < y + h; row++) {
            assert.ok(!cells.has(`${column},${row}`), `${title} overlaps another panel`);
            cells.add(`${column},${row}`);
          }
        }
      }
    });
  });
}

it("every dashboard becomes a ConfigMap that Grafana finds", () => {
  const { generatorOptions, configMapGenerator } = parseYaml(
    readFileSync(new URL("../../dashboards/kustomization.yaml", import.meta.url), "utf8"),
  );
  assert.deepEqual(generatorOptions.labels, { grafana_dashboard: "1" });
  assert.deepEqual(
    configMapGenerator.map(({ files }: { files: string[] }) => files),
    dashboards.map(([name]) => [`json/${name}.json`]),
  );
});

it("released dashboards and panels keep the uids and ids by which links refer to them", () => {
  for (const [name, uid, lastId, lastTitle] of [
    ["run-overview", "loadswarm-run", 29, "Checks"],
    ["swarm-health", "loadswarm-swarm", 31, "Each agent"],
    ["run-comparison", "loadswarm-compare", 7, "By request"],
    ["endurance", "loadswarm-endurance", 14, "Agents"],
  ] as const) {
    const dashboard = DASHBOARDS[name]!();
    assert.equal(dashboard.uid, uid);
    assert.equal(panelsOf(dashboard).find(({ id }) => id === lastId)?.title, lastTitle);
  }
});

it("the first 1,000 pixels of the run overview have its answers", () => {
  // In Grafana 12.2.1 the header and two rows of controls take 185 pixels, and a row of the grid takes 38.
  const isOnScreen = ({ gridPos: { y, h } }) => 185 + 38 * (y + h) <= 1000;
  const titles = DASHBOARDS["run-overview"]()
    .panels.filter(isOnScreen)
    .map(({ title }) => title);
  for (const title of [
    "Verdict",
    "What happened",
    "Thresholds",
    "Load: iterations per second",
    "Request duration",
    "Responses by status",
  ])
    assert.ok(titles.includes(title), title);
});

it("every dashboard has a unique uid", () => {
  assert.equal(new Set(dashboards.map(([, { uid }]) => uid)).size, dashboards.length);
});
