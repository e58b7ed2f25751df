// Sends a dashboard's queries to Prometheus, for the benchmark and the tests that have no Grafana. It evaluates the
// variables and gives each query its step and its windows, by the rules of pkg/promlib/models/query.go in Grafana.
// What a page shows is judged in Grafana itself (test/dashboards/judge).

import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import type { QueryApi, Result } from "./query-api.ts";

export interface Target {
  readonly expr: string;
  readonly interval?: string;
  readonly instant?: boolean;
  readonly legendFormat?: string;
}

export interface Panel {
  readonly title: string;
  readonly interval?: string;
  readonly maxDataPoints?: number;
  readonly gridPos?: { readonly w: number };
  readonly targets?: readonly Target[];
}

interface Variable {
  readonly name: string;
  readonly type: string;
  readonly query: string | { readonly query: string };
  readonly regex?: string;
  readonly sort?: number;
  readonly includeAll?: boolean;
  readonly allValue?: string;
}

/** A graph gets one point for each pixel of its width on a screen of this width. */
const SCREEN_PX = 1920;
const GRID_COLUMNS = 24;
/** Grafana assumes this scrape interval for a query that names none. */
const DEFAULT_SCRAPE_S = 15;
/** Grafana rounds a step to the nearest of these. */
const STEPS_S = [1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 900, 1200, 1800, 3600];
const UNITS_S: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600 };

export const secondsOf = (duration: string): number => parseFloat(duration) * UNITS_S[duration.at(-1)!]!;

export function interpolate(text: string, values: Readonly<Record<string, string>>): string {
  return text.replace(/\$(?:\{(\w+)(?::regex)?\}|(\w+))/g, (all, braced, bare) => values[braced ?? bare] ?? all);
}

export class DashboardQueries {
  readonly values: Record<string, string>;
  /** These are the choices of each variable that has a query, in the order of its menu. */
  readonly choices: Record<string, string[]> = {};
  /** The panels of collapsed rows are not among these. */
  readonly openPanels: readonly Panel[];
  /** Each annotation is queried like a graph as wide as the screen. */
  readonly annotations: readonly Panel[];
  readonly #prometheus: QueryApi;
  readonly #fromS: number;
  readonly #toS: number;

  private constructor(dashboard: Dashboard, prometheus: QueryApi, fromS: number, toS: number) {
    this.#prometheus = prometheus;
    this.#fromS = fromS;
    this.#toS = toS;
    const seconds = Math.round(toS - fromS);
    this.values = { __range: `${seconds}s`, __range_s: String(seconds), __from: String(Math.round(1000 * fromS)) };
    this.openPanels = ((dashboard.panels ?? []) as unknown as Panel[]).filter(({ targets }) => targets !== undefined);
    this.annotations = (dashboard.annotations.list ?? []).flatMap(({ name, expr, step }) =>
      expr === undefined ? [] : { title: name, targets: [{ expr, interval: step ?? "" }] },
    );
  }

  /** Each variable takes its first choice or all, unless `chosen` has a value for it. Times are in seconds since the epoch. */
  static async open(
    dashboard: Dashboard,
    prometheus: QueryApi,
    fromS: number,
    toS: number,
    chosen: Readonly<Record<string, string>> = {},
  ): Promise<DashboardQueries> {
    const view = new DashboardQueries(dashboard, prometheus, fromS, toS);
    for (const variable of (dashboard.templating.list ?? []) as unknown as Variable[]) {
      const { name, type } = variable;
      if (type === "query") view.choices[name] = await view.#choicesOf(variable);
      const choices = view.choices[name] ?? [];
      const selected = variable.includeAll && choices.length > 1 ? `(${choices.join("|")})` : (choices[0] ?? "");
      view.values[name] = chosen[name] ?? variable.allValue ?? selected;
    }
    return view;
  }

  /** Returns the step of a query, and its text with all variables replaced. */
  prepare(panel: Panel, { expr, interval = "" }: Target): { expr: string; stepS: number } {
    const seconds = (text = ""): number | null => (text === "" ? null : secondsOf(interpolate(text, this.values)));
    const points = panel.maxDataPoints ?? (SCREEN_PX * (panel.gridPos?.w ?? GRID_COLUMNS)) / GRID_COLUMNS;
    const exactS = (this.#toS - this.#fromS) / points;
    const roundedS = STEPS_S.find((step, i) => exactS <= (step + (STEPS_S[i + 1] ?? Infinity)) / 2)!;
    const panelStepS = Math.max(roundedS, seconds(panel.interval) ?? 0);
    const scrapeS = seconds(interval) ?? DEFAULT_SCRAPE_S;
    const __rate_interval = `${Math.max(panelStepS + scrapeS, 4 * scrapeS)}s`;
    const stepS = Math.max(roundedS, seconds(interval) ?? seconds(panel.interval) ?? DEFAULT_SCRAPE_S);
    const steps = { __rate_interval, __interval: `${stepS}s`, __interval_ms: String(1000 * stepS) };
    return { expr: interpolate(expr, { ...this.values, ...steps }), stepS };
  }

  query(panel: Panel, target: Target): Promise<Result[]> {
    const { expr, stepS } = this.prepare(panel, target);
    if (target.instant) return this.#prometheus.query(expr, this.#toS);
    const aligned = (atS: number): number => Math.floor(atS / stepS) * stepS;
    return this.#prometheus.range(expr, aligned(this.#fromS), aligned(this.#toS), stepS);
  }

  /** Returns a table's rows by the names of its columns, with numbers as numbers. Series with equal labels share a row. */
  async rows(panel: Panel): Promise<Record<string, string | number>[]> {
    const rows: Record<string, string | number>[] = [];
    for (const target of panel.targets!) {
      for (const { metric, value } of await this.query(panel, target)) {
        const fits = (row: (typeof rows)[number]) =>
          Object.entries(metric).every(([name, text]) => (row[name] ?? text) === text);
        const row = rows.find(fits) ?? rows[rows.push({}) - 1]!;
        Object.assign(row, metric, { [target.legendFormat || "value"]: Number(value![1]) });
      }
    }
    return rows;
  }

  async #choicesOf({ query, regex = "", sort = 0 }: Variable): Promise<string[]> {
    const texts = await this.#textsOf(interpolate(typeof query === "string" ? query : query.query, this.values));
    const pattern = new RegExp(regex.slice(1, -1) || "(.*)");
    const matches = texts.map((text) => pattern.exec(text));
    const choices = [...new Set(matches.flatMap((match) => match?.groups?.["value"] ?? match?.[1] ?? []))];
    return sort === 0 ? choices : sort === 1 ? choices.sort() : choices.sort().reverse();
  }

  async #textsOf(query: string): Promise<string[]> {
    const [, selector, label] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? [];
    if (label !== undefined) return this.#prometheus.labelValues(label, selector!, this.#fromS, this.#toS);
    const results = await this.#prometheus.query(/^query_result\((.+)\)$/.exec(query)![1]!, this.#toS);
    return results.map(({ metric: { __name__ = "", ...labels }, value }) => {
      const pairs = Object.entries(labels).map(([name, text]) => `${name}="${text}"`);
      return `${__name__}{${pairs.join(",")}} ${value![1]} ${value![0] * 1000}`;
    });
  }
}
