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
import { LEDGER_METRICS } from "../../node/plan/syntax/ledger.ts";
import { GRPC_METRICS, LLM_METRICS, SSE_METRICS, WS_METRICS } from "../../node/plan/syntax/thresholds.ts";
import { secondsOf } from "../support/dashboard-queries.ts";
import { annotationsOf, panelsOf, parse, queriesOf, resolve } from "./queries.ts";

/** These values of the dashboard variables only need to make the queries syntactically valid. */
const VARIABLES = {
  run_id: "r",
  base: "b",
  counter: "c",
  gauge: "g",
  rate: "r",
  trend: "t",
  shift: "60",
  window: "1h",
  step: "1m",
  __rate_interval: "20s",
  __range: "5m",
};

/** The metrics of drivers are exported like custom ones. The first four are those that the variables choose. */
const CUSTOM = Object.entries({
  c: "counter",
  g: "gauge",
  r: "rate",
  t: "trend",
  ...LEDGER_METRICS,
  ...WS_METRICS,
  ...SSE_METRICS,
  ...Object.fromEntries(LLM_METRICS),
  ...GRPC_METRICS,
} as const).map(([metric, type]) => customMeter(metric, type));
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
    const drawn = panels.filter(({ type }) => type !== "row");
    const queries = [...queriesOf(dashboard), ...annotationsOf(dashboard)];

    it("the committed file is current (npm run dashboards)", () => {
      assert.equal(readFileSync(fileOf(name), "utf8"), textOf(dashboard));
    });

    it("the links and the switches of the marks are in view, and each switch names its colour", () => {
      for (const one of [...dashboard.links, ...dashboard.annotations.list]) assert.ok(!one.placement && !one.hide);
      for (const { name: label, iconColor } of dashboard.annotations.list) assert.ok(label.endsWith(`(${iconColor})`));
    });

    it("every query is valid PromQL and uses only known variables", () => {
      for (const { panel, expr } of queries) {
        const resolved = resolve(expr, VARIABLES);
        assert.doesNotMatch(resolved, /\$/, panel);
        assert.deepEqual(parse(resolved).errors, [], `${panel}: ${resolved}`);
      }
    });

    it("every query uses only metrics and labels from the catalogue", () => {
      const prefixes = [{}, { totals: "loadswarm", latency: "loadswarm" }, { latency: "loadswarm_merged" }];
      for (const { panel, expr, more } of queries.flatMap((query) => prefixes.map((more) => ({ ...query, more })))) {
        const { selectors, grouping } = parse(resolve(expr, { ...VARIABLES, ...more }));
        const meters = selectors.map(({ metric }) => METER.get(metric));
        selectors.forEach(({ metric, labels }, i) => {
          const meter = meters[i];
          assert.ok(meter !== undefined, `${panel}: ${metric}`);
          for (const label of labels)
            assert.ok([...COMMON_LABELS, ...meter.labels, "vmrange"].includes(label), `${panel}: ${metric}{${label}}`);
        });
        const known = [...COMMON_LABELS, "vmrange", ...meters.flatMap((meter) => meter!.labels)];
        for (const label of grouping) assert.ok(known.includes(label), `${panel}: by(${label})`);
      }
    });

    it("the latest value of a gauge is at most three pushes old, so that a crashed agent disappears after that time", () => {
      for (const { panel, expr } of queriesOf(dashboard)) {
        // Maxima, means and sums over a window are about the past, in which a crashed agent has its place.
        const latest = expr.replace(/(max|avg|sum|count)_over_time\([^()]*\](?: @ end\(\))?\)/g, "vector(1)");
        for (const { metric, window } of parse(resolve(latest, VARIABLES)).selectors)
          // The time of publication only selects the agents of such a window.
          if (METER.get(metric)!.type === "gauge" && metric !== "loadswarm_run_publish_time_seconds")
            assert.equal(window, "15s", `${panel}: ${metric}`);
      }
    });

    it("run metrics are filtered by run_id, except on the swarm health dashboard", () => {
      if (name === "swarm-health") return;
      for (const { panel, expr } of queries) {
        for (const { metric, labels } of parse(resolve(expr, VARIABLES)).selectors) {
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
        for (const { interval } of targets) assert.match(resolve(interval, VARIABLES), /^(5s|1m)$/, title);
    });

    it("every panel has thresholds, because Grafana's default is red from 80", () => {
      for (const { title, fieldConfig } of drawn)
        assert.equal(fieldConfig.defaults.thresholds?.steps[0].value, null, title);
    });

    it("in a large swarm, no open graph reads a series for each request or thread of each agent", () => {
      const large = { ...VARIABLES, named: "none", latency: "loadswarm_merged" };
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

    it("no table has a column named Value", () => {
      for (const { title, targets, transformations } of drawn.filter(({ type }) => type === "table")) {
        const { renameByName } = transformations.find(({ id }) => id === "organize").options;
        for (const { refId } of targets)
          assert.ok(renameByName[targets.length > 1 ? `Value #${refId}` : "Value"], title);
      }
    });

    it("no graph has a line for each of 3,000 agents", () => {
      for (const { title, targets = [] } of drawn)
        for (const { expr, legendFormat = "" } of targets)
          if (/\{\{(instance|node)\}\}/.test(legendFormat)) assert.match(expr, / and topk\(10, .* @ end\(\)/, title);
    });

    it("every number and table follows the time range, or says in its title that it does not", () => {
      for (const { title, targets } of drawn) {
        for (const { expr, legendFormat } of targets.filter(({ instant }) => instant)) {
          if (/\((latest|since start)\)$/.test(title) || legendFormat.endsWith("(since start)")) continue;
          assert.match(expr, /\[\$__range[\]:]/, title);
          // The value of a counter includes what happened before the range, unless that is subtracted.
          for (const [, counter] of expr.matchAll(/(?:last|max)_over_time\(([\w${}]+_total)\{/g))
            assert.ok(
              expr.split(counter).some((rest) => /^\{[^\]]*\] offset \$__range/.test(rest)),
              title,
            );
        }
      }
    });

    it("no number is abbreviated with the unit short", () => assert.doesNotMatch(textOf(dashboard), /"short"/));

    it("selects the default data source, and links to the others with the run and the time range", () => {
      const variables = new Map(dashboard.templating.list.map((one) => [one.name, one]));
      assert.deepEqual(variables.get("datasource").current, { text: "default", value: "default" });
      assert.equal(variables.get("run_id").skipUrlSync, false);
      for (const { name, hide, skipUrlSync } of variables.values())
        assert.ok(!hide || skipUrlSync || name === "run_id");
      assert.deepEqual(
        new Set(dashboard.links.filter((link) => link.keepTime && link.includeVars).map(({ url }) => url)),
        new Set(dashboards.filter(([other]) => other !== name).map(([, { uid }]) => `/d/${uid}`)),
      );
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
    ["swarm-health", "loadswarm-swarm", 31, "Agents (latest)"],
    ["run-comparison", "loadswarm-compare", 7, "Both runs"],
    ["endurance", "loadswarm-endurance", 14, "Agents"],
  ] as const) {
    const dashboard = DASHBOARDS[name]!();
    assert.equal(dashboard.uid, uid);
    assert.equal(panelsOf(dashboard).find(({ id }) => id === lastId)?.title, lastTitle);
  }
});

it("the first 1,000 pixels of the run overview show load, latency, failures and agents, and the endpoints follow", () => {
  // Grafana's header and variables take about 150 pixels, and a row of its grid takes 38.
  const isOnScreen = ({ gridPos: { y, h } }) => 150 + 38 * (y + h) <= 1000;
  const { panels } = DASHBOARDS["run-overview"]();
  const graphs = panels.filter((one) => isOnScreen(one) && one.type === "timeseries").map(({ title }) => title);
  for (const title of [
    "Iterations per second: planned and started",
    "Request duration",
    "Failed requests",
    "Agents in the run",
  ])
    assert.ok(graphs.includes(title), title);
  assert.equal(panels.find((one) => !isOnScreen(one)).title, "Endpoints");
});

it("every dashboard has a unique uid", () => {
  assert.equal(new Set(dashboards.map(([, { uid }]) => uid)).size, dashboards.length);
});
