// Implements `npm run bench -- dashboards`, which measures the CPU time that Prometheus needs to load each dashboard.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import type { HistogramMode } from "../../node/outputs/remote-write/series-table.ts";
import { DashboardQueries, secondsOf } from "../../test/support/dashboard-queries.ts";
import { Prometheus, prometheusMissing } from "../../test/support/prometheus.ts";
import type { Result } from "../../test/support/query-api.ts";
import { sized } from "../options.ts";
import { usageOf } from "../swarm/usage.ts";
import { fill, PUSH_SECONDS, RUN_ID } from "./fill.ts";
import { type Sample, sampleAgents } from "./sample.ts";

/** Each dashboard is opened on this time range. Without a bound of its own, it must load before it refreshes. */
const PAGES = [
  { name: "runs", range: "15m", maxCpuSeconds: 3 },
  { name: "run-overview", range: "15m", maxCpuSeconds: 3 },
  { name: "swarm-health", range: "15m", maxCpuSeconds: 3 },
  { name: "endurance", range: "4h", maxCpuSeconds: 10 },
  { name: "run-comparison", range: "15m", maxCpuSeconds: Infinity },
  { name: "protocols", range: "15m", maxCpuSeconds: Infinity },
];
/** The first points of a graph read this far back before its range. */
const LOOKBACK_SECONDS = 300;
const CHOSEN = { run_id: RUN_ID, base: RUN_ID };

type Page = (typeof PAGES)[number] & { readonly dashboard: Dashboard };

interface Settings {
  readonly agents: number;
  readonly rounds: number;
  readonly showsPanels: boolean;
  readonly pages: readonly Page[];
}

const nameOf = ({ metric }: Result): string => metric["__name__"]!;
const namesIn = (queries: unknown): string[] => JSON.stringify(queries).match(/(loadswarm|process|nodejs)_\w+/g) ?? [];
const open = ({ dashboard, range }: Page, prometheus: Prometheus, toS: number): Promise<DashboardQueries> =>
  DashboardQueries.open(dashboard, prometheus, toS - secondsOf(range), toS, CHOSEN);

/**
 * Gives each metric as much history as the pages can read of it, and the others one sample, so that the index is
 * complete. The variables' metrics come first, because they decide which metrics the panels read.
 */
async function fillFor(prometheus: Prometheus, sample: Sample, kind: HistogramMode, settings: Settings, toS: number) {
  const filled = new Set<string>();
  const fillOnce = async (names: readonly string[], seconds: number): Promise<void> => {
    const isDue = (one: Result): boolean => names.includes(nameOf(one)) && !filled.has(nameOf(one));
    await fill(prometheus, sample[kind].filter(isDue), settings.agents, toS, seconds);
    await fill(prometheus, sample.merged.filter(isDue), 1, toS, seconds);
    for (const name of names) filled.add(name);
  };
  const historyOf = ({ range }: Page): number => secondsOf(range) + LOOKBACK_SECONDS;
  const pages = settings.pages.toSorted((a, b) => historyOf(b) - historyOf(a));
  await fillOnce(namesIn(pages.map(({ dashboard }) => dashboard.templating)), historyOf(pages[0]!));
  for (const page of pages) {
    const view = await open(page, prometheus, toS);
    const queries = [...view.annotations, ...view.openPanels].map((panel) =>
      panel.targets!.map((target) => view.prepare(panel, target)),
    );
    await fillOnce(namesIn(queries), historyOf(page));
  }
  await fillOnce([...sample[kind], ...sample.merged].map(nameOf), 0);
}

/** Loads a page's variables, annotations and open panels, and returns the mean CPU seconds of each. */
async function load(page: Page, prometheus: Prometheus, toS: number, rounds: number): Promise<Map<string, number>> {
  const costs = new Map<string, number>();
  let before = usageOf(prometheus.pid).cpuSeconds;
  const charge = (title: string): void => {
    const now = usageOf(prometheus.pid).cpuSeconds;
    costs.set(title, (costs.get(title) ?? 0) + (now - before) / rounds);
    before = now;
  };
  for (let round = 0; round < rounds; round++) {
    const view = await open(page, prometheus, toS);
    charge("variables");
    for (const panel of [...view.annotations, ...view.openPanels]) {
      for (const target of panel.targets!) await view.query(panel, target);
      charge(view.annotations.includes(panel) ? "annotations" : panel.title);
    }
  }
  return costs;
}

async function measure(sample: Sample, kind: HistogramMode, settings: Settings): Promise<boolean> {
  const series = settings.agents * sample[kind].length + sample.merged.length;
  const [all, perMinute] = [series, (series * 60) / PUSH_SECONDS].map((count) => count.toLocaleString("en-US"));
  console.log(`${kind} histograms: ${all} series (${sample[kind].length} an agent), ${perMinute} samples a minute`);
  // With such long blocks, Prometheus accepts the series one after another, and does not compact while it is measured.
  const prometheus = await Prometheus.start({ flags: ["--storage.tsdb.min-block-duration=24h"] });
  try {
    const toS = Math.floor(Date.now() / 1000);
    await fillFor(prometheus, sample, kind, settings, toS);
    // The garbage of the filling is collected first, so that no page is charged for it.
    await (await fetch(`${prometheus.url}/debug/pprof/heap?gc=1`)).arrayBuffer();
    await sleep(1000);
    let isMet = true;
    for (const page of settings.pages) {
      const costs = await load(page, prometheus, toS, settings.rounds);
      const cpuSeconds = [...costs.values()].reduce((sum, cost) => sum + cost, 0);
      const bound = Math.min(page.maxCpuSeconds, secondsOf(page.dashboard.refresh!));
      const verdict = cpuSeconds <= bound ? "ok" : "MISSED";
      console.log(
        `  ${`${page.name}, ${page.range}`.padEnd(20)} ${cpuSeconds.toFixed(2)} CPU-s of ${bound}  ${verdict}`,
      );
      if (settings.showsPanels) for (const [title, cost] of costs) console.log(`      ${cost.toFixed(2)}  ${title}`);
      isMet &&= cpuSeconds <= bound;
    }
    return isMet;
  } finally {
    await prometheus.kill();
    await prometheus.stop();
  }
}

export async function run(args: string[]): Promise<boolean> {
  if (prometheusMissing !== null) throw new Error(prometheusMissing);
  const options = {
    agents: { type: "string", default: sized("200", "2") },
    rounds: { type: "string", default: sized("3", "1") },
    only: { type: "string", default: PAGES.map(({ name }) => name).join() },
    histograms: { type: "string", default: "native,classic" },
    from: { type: "string", default: fileURLToPath(new URL("../../dashboards/json", import.meta.url)) },
    panels: { type: "boolean", default: false },
  } as const;
  const { values } = parseArgs({ args, options });
  const [agents, rounds] = [Number(values.agents), Number(values.rounds)];
  if (![agents, rounds].every((count) => Number.isInteger(count) && count > 0))
    throw new Error("--agents and --rounds take a whole number above 0");
  const kinds = values.histograms.split(",").map((kind) => {
    if (kind !== "native" && kind !== "classic") throw new Error("--histograms takes native, classic or both");
    return kind;
  });
  const pages = values.only.split(",").map((name) => {
    const page = PAGES.find((one) => one.name === name);
    if (page === undefined) throw new Error(`--only takes some of ${options.only.default}`);
    return { ...page, dashboard: JSON.parse(readFileSync(join(values.from, `${name}.json`), "utf8")) as Dashboard };
  });
  const sample = await sampleAgents();
  const results: boolean[] = [];
  for (const kind of kinds)
    results.push(await measure(sample, kind, { agents, rounds, showsPanels: values.panels, pages }));
  return !results.includes(false);
}
