// Tests where a breakpoint search puts its limit, and when and how the limits of two searches are ranked.

import { possibleClues } from "../../node/summary/comparing/clues.ts";
import { commonUnitOf, measured } from "../../node/summary/comparing/search-loads.ts";
import { areOfSameTest, differentThresholds, thresholdOf } from "../../node/summary/comparing/search-terms.ts";
import { compareSearches } from "../../node/summary/comparing/two-searches.ts";
import { limitRangeOf } from "../../node/summary/search-range.ts";
import { cases } from "../support/cases.ts";

const step = (rate, passed, more) => ({
  rate,
  passed,
  achievedRate: rate,
  failedFraction: 0,
  p50: 5,
  p95: 10,
  p99: 20,
  ...more,
});

/** Returns a search in users that passed at `low` and failed at `high`. Without `high`, it passed its highest load. */
const search = (low, high, more) => ({
  plan: "shop",
  unit: "users",
  sustainedRate: low,
  firstFailingRate: high,
  range: [low, high],
  limitedBy: high === null ? "max-rate" : "target",
  steps: [...(low > 0 ? [step(low, true)] : []), ...(high === null ? [] : [step(high, false)])],
  ...more,
});

cases(
  "the range of a limit",
  (low, high, more = {}) => {
    const one = search(low, high);
    return limitRangeOf(
      one.steps.map((own) => ({ ...own, ...more })),
      one,
    );
  },
  [
    ["lies between steps that are over 5 % apart", 100, 106, [100, 106]],
    ["has a margin of 5 % around closer ones", 100, 105, [95.2, 110]],
    ["is rounded outwards to whole users", 100, 104, { unit: "users" }, [95, 110]],
    ["has an upper margin of 20 % on a busy machine", 100, 120, { sharedPauses: 0.1 }, [100, 144]],
    ["has none there if the steps are further apart", 100, 121, { sharedPauses: 0.1 }, [100, 121]],
    ["is open without a failure", 100, null, [100, null]],
  ],
);

const sending = (unit, perLoad) =>
  search(10, 20, {
    unit,
    steps: [step(10, true, { unit, requestsPerSecond: 10 * perLoad }), step(20, false, { unit, requestsPerSecond: 1 })],
  });

cases("the common unit", (...searches) => commonUnitOf(searches), [
  ["is users for users", sending("users", 1), sending("users", 5), "users"],
  ["is requests for iterations", sending(undefined, 1), sending(undefined, 1), "requests"],
  ["is iterations if one search has no requests", sending(undefined, 1), sending(undefined, 0), "rate"],
  ["is requests for different units", sending("users", 1), sending("factor", 1), "requests"],
  ["is the factor of loads that differ by a fifth", sending("factor", 5), sending("factor", 6), "factor"],
  ["is requests for loads that differ more", sending("factor", 6.1), sending("factor", 5), "requests"],
]);

const loads = (...all) => all.map((load) => ({ load }));
const SATURATING = [step(5, true, { unit: "users", requestsPerSecond: 20 }), ...sending("users", 3).steps];

cases("a measured search", measured, [
  [
    "is scaled by the requests of its sustained step",
    sending(undefined, 3),
    "requests",
    { sustained: 30, low: 30, high: 60, steps: loads(30, 60) },
  ],
  [
    "keeps the requests of users in the steps that passed",
    search(10, 20, { steps: SATURATING }),
    "requests",
    { steps: loads(20, 30, 60) },
  ],
  [
    "is not scaled by a higher step that passed by luck",
    search(10, 20, { steps: [...SATURATING, step(30, true, { unit: "users", requestsPerSecond: 30 })] }),
    "requests",
    { sustained: 30 },
  ],
  ["keeps its loads in its own unit", search(10, 20, { steps: SATURATING }), "users", { steps: loads(5, 10, 20) }],
  [
    "has its range with the margins",
    search(100, 104, { range: [95, 110] }),
    "users",
    { sustained: 100, low: 95, high: 110 },
  ],
  [
    "has no upper end or margin if the generator failed",
    search(100, 104, { range: [95, 110], limitedBy: "generator" }),
    "users",
    { low: 100, high: Infinity },
  ],
]);

const mix = (counts) => ({
  endpoints: Object.fromEntries(Object.entries(counts).map(([name, requests]) => [name, { requests }])),
});
const asking = (plan, counts, failed = {}) => ({
  plan,
  steps: [step(1, true, mix(counts)), step(2, false, mix(failed))],
});

cases("two searches ran the same test", (...searches) => areOfSameTest(searches), [
  ["by name if one has no endpoints", asking("x", {}), asking("x", { a: 1 }), true],
  ["by name if the other has none", asking("x", { a: 1 }), asking("x", {}), true],
  ["not with another name then", asking("x", { a: 1 }), asking("y", {}), false],
  [
    "with its name and most endpoints of the smaller one",
    asking("x", { a: 1, b: 1, c: 9 }),
    asking("x", { a: 1, b: 1, d: 9, e: 9 }),
    true,
  ],
  ["not with half of them", asking("x", { a: 9, b: 1 }), asking("x", { a: 9, c: 1 }), false],
  ["with another name and 85 % of the requests", asking("x", { a: 85, b: 15 }), asking("y", { a: 1 }), true],
  ["not with fewer", asking("x", { a: 84, b: 16 }), asking("y", { a: 1 }), false],
  ["whatever the failed steps asked", asking("x", { a: 1 }, { b: 99 }), asking("y", { a: 1 }), true],
]);

const thresholds = (texts) =>
  texts.map((text) => ({ metric: text.split(" ")[0], expression: text.replace(/^\S+ /, "") }));
const under = (...texts) => ({ steps: [step(1, true, { thresholds: thresholds(texts) })] });
const crossedOld = (expression) => ({ steps: [step(1, false, { reason: `http_req_duration ${expression} is 900` })] });
const P95 = "http_req_duration p(95)<100";

cases("the thresholds of two searches", (...searches) => differentThresholds(searches), [
  ["agree whatever their spaces", under(P95), under("http_req_duration p(95) < 100"), null],
  ["agree if one spells out the default", under(P95), under(P95, "http_req_failed rate<0.01"), null],
  ["differ by what only one has", under(P95), under(P95, "checks rate==1"), ["", "checks rate==1"]],
  ["differ by the reason of an old step", crossedOld("p(95)<200"), under(P95), ["p95 under 200ms", "p95 under 100ms"]],
  ["agree with that reason", crossedOld("p(95)<100"), under(P95, "checks rate==1"), null],
  ["agree if only the old search tells", crossedOld("p(95)<100"), under(), null],
  ["agree if an old search does not tell", search(1, 2), under(P95), null],
]);

cases("the threshold that a chart draws", (...texts) => thresholdOf(under(...texts)), [
  ["is that on p(95) first", "http_req_duration med<5", P95, { field: "p95", ms: 100 }],
  ["may be that on the median", "http_req_duration max<9", "http_req_duration med<5", { field: "p50" }],
  ["is not one of another metric", "iteration_duration p(95)<9", undefined],
]);

const ranked = (tone, evidence) => ({ tone, evidence: new RegExp(`^it sustains ${evidence} \\(`) });

cases("the later search", (...searches) => compareSearches(searches).answer, [
  [
    "is better if its range begins where the other ends",
    search(100, 112),
    search(112, 120),
    ranked("good", "1.12 times as much"),
  ],
  ["is worse the other way round", search(112, 120), search(100, 112), ranked("bad", "89% as much")],
  [
    "is not clearly different if the ranges overlap",
    search(100, 112),
    search(111, 120),
    { tone: "", verdict: /^Not clearly different/ },
  ],
  ["has one decimal from 1.5 times on", search(100, 120), search(156, 160), ranked("good", "1.6 times as much")],
  [
    "has only a bound if the lower range is wider than a fifth",
    search(100, 121),
    search(200, 210),
    ranked("good", "at least 1.6 times as much"),
  ],
  [
    "has a bound that is rounded up if it is worse",
    search(300, null),
    search(100, 103),
    ranked("bad", "at most 35% as much"),
  ],
  ["sustains only more if wide ranges touch", search(100, 200), search(200, 400), ranked("good", "more")],
  ["sustains only less the other way round", search(200, 400), search(100, 200), ranked("bad", "less")],
  [
    "is not ranked if the earlier one has no upper end",
    search(100, null),
    search(200, 210),
    { tone: "warn", verdict: /^It is not known/ },
  ],
  [
    "is not ranked if it has none itself",
    search(200, 210),
    search(100, null),
    { tone: "warn", verdict: /^It is not known/ },
  ],
  ["is not ranked if neither sustained anything", search(0, 10), search(0, 10), { tone: "warn", verdict: /^Neither/ }],
  [
    "has no known limit if the generator failed at once",
    search(0, 10),
    search(0, 10, { limitedBy: "generator" }),
    { verdict: /^It is not known/ },
  ],
  ["is better if only the earlier one sustained nothing", search(0, 10), search(20, 22), { tone: "good" }],
  [
    "is not ranked for another test",
    search(1, 2),
    search(8, 9, { plan: "other" }),
    { tone: "warn", verdict: /another test/ },
  ],
  [
    "is not ranked under other thresholds",
    search(1, 2, under()),
    search(8, 9, under(P95)),
    { tone: "warn", verdict: /other thresholds/ },
  ],
]);

cases("a caveat", (more) => compareSearches([search(1, 2), search(8, 9, more)]).caveats, [
  ["is absent if the target was the limit", {}, []],
  ["says that an interrupted search is rough", { partial: true }, [/was interrupted, so its limit is rough/]],
  [
    "says that the limit may be higher otherwise",
    { limitedBy: "max-vus", partial: true, endedBy: "error" },
    [/an error and ran out of VUs, so its limit may be higher/],
  ],
]);

const endpoint = (p95, requests = 100, failed = 0) => ({ p95, requests, failed });
const stepping = (...steps) =>
  search(1, 2, { steps: steps.map(([rate, passed, endpoints]) => step(rate, passed, { endpoints })) });
const USUAL = Object.fromEntries(["a", "b", "c", "d"].map((name) => [name, endpoint(100)]));
const SLOWER = { ...USUAL, a: endpoint(200) };

cases(
  "the endpoints that changed",
  (changed) =>
    compareSearches([stepping([9, true, USUAL]), stepping([9, true, { ...USUAL, ...changed }])]).tables[0]?.rows.map(
      ({ cells }) => cells[0],
    ),
  [
    ["did so by over a tenth", { a: endpoint(109), b: endpoint(111) }, ["b"]],
    ["have 20 requests", { a: endpoint(200, 19), b: endpoint(200, 20) }, ["b"]],
    [
      "are three, with failures first",
      { a: endpoint(200), b: endpoint(400), c: endpoint(25.1), d: endpoint(100, 100, 1) },
      ["d", "b", "c"],
    ],
    ["have a time", { a: endpoint(0) }, undefined],
    ["may be none", {}, undefined],
  ],
);

cases(
  "endpoints are compared",
  (...all) => {
    const [before, after] = all.map((steps, i) => stepping(...steps.map((one) => [...one, i === 0 ? USUAL : SLOWER])));
    return /, at (.*) users$/.exec(compareSearches([before, after]).tables[0]?.title)?.[1];
  },
  [
    [
      "at the highest load that one target sustains",
      [
        [10, true],
        [20, false],
        [30, false],
      ],
      [
        [10, true],
        [20, true],
        [30, false],
      ],
      "20",
    ],
    [
      "at the lowest if neither sustains any",
      [
        [20, false],
        [10, false],
      ],
      [
        [20, false],
        [10, false],
      ],
      "10",
    ],
    ["at loads that are under 2 % apart", [[100, true]], [[101, true]], "100 and 101"],
    ["not at loads that are further apart", [[100, true]], [[103, true]], undefined],
    ["at up to a tenth apart if only the higher one passed", [[100, false]], [[109, true]], "100 and 109"],
    ["not beyond that", [[100, false]], [[111, true]], undefined],
    ["not if both failed", [[100, false]], [[109, false]], undefined],
  ],
);

const GC = ["go_gc_duration_seconds_sum", 'go_gc_duration_seconds{quantile="1"}', "go_memstats_alloc_bytes"];

cases(
  "the observed series that can explain a change",
  (names, mean, url = "http://shop.test/metrics") =>
    possibleClues({ url, series: [...names.map((name) => ({ name, mean })), { name: "queue", mean: 1 }] }).map(
      ({ name }) => name,
    ),
  [
    [
      "leave out those of the scrapes",
      ["promhttp_requests", "scrape_duration_seconds", 'hits{path="/metrics"}'],
      1,
      ["queue"],
    ],
    ["keep the root although it is scraped", ['hits{path="/"}'], 1, "http://shop.test/", ['hits{path="/"}', "queue"]],
    ["leave out a collector that takes under 5 % of the time", GC, 0.049, ["queue"]],
    ["keep one that takes 5 %, without its quantiles", GC, 0.05, [GC[0], GC[2], "queue"]],
  ],
);
