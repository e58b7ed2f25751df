// Tests what takes back the answer to a comparison of two runs, and which figures its tables have.

import { compareRuns } from "../../node/summary/comparing/two-runs.ts";
import { cases } from "../support/cases.ts";
import { crossed } from "./healthy.ts";
import { runMaker } from "./noisy-runs.ts";

/** Returns a run of five steps without noise. `change` replaces fields of its summary. */
const runOf = ({ change, ...options }) => ({ ...runMaker(0)(options), thresholds: [], ...change });
const compared = (...sides) => compareRuns(sides.map(runOf));
const FAILED = { change: { thresholds: [crossed("checks", "rate==1")] } };
const atRate = (rate) => ({
  rate,
  change: {
    scenarios: {
      main: { executor: "constant-arrival-rate", loadId: `${rate}`, iterations: { scheduled: 100 * rate } },
    },
  },
});

cases("the answer", (...sides) => compared(...sides).answer, [
  ["does not mention a verdict that agrees with it", FAILED, { level: 0.5 }, { tone: "good", evidence: /endpoints$/ }],
  [
    "stays unclear under less load",
    atRate(200),
    atRate(100),
    { verdict: /^Not clearly different/, evidence: /the load fell/ },
  ],
  [
    "counts failures under another load",
    atRate(100),
    { ...atRate(200), failed: 500 },
    { evidence: /^failed requests rose/ },
  ],
  [
    "counts a lower rate under the same load",
    {},
    { change: { requests: { ...runOf({}).requests, rate: 50 } } },
    { tone: "bad" },
  ],
  [
    "does not add times that stayed the same to failures",
    {},
    { failed: 500 },
    { tone: "bad", evidence: /^failed requests rose [^,]*, in 1 of 5 endpoints$/ },
  ],
  [
    "counts only the endpoints that clearly moved",
    {},
    { level: 1.02, slower: 2, change: { metrics: runOf({ level: 2 }).metrics } },
    { evidence: /in 1 of 5 endpoints/ },
  ],
]);

const { steps: STEPS } = runOf({});

cases(
  "the tables",
  (...sides) => {
    const { tables, details, leftOut } = compared(...sides);
    const [endpoints, whole, others] = [...tables, details].map(({ rows }) => rows.map(({ cells }) => cells[0]));
    const all = [...endpoints, ...whole, ...others];
    return { endpoints, leftOut, repeated: all.length - new Set(all).size };
  },
  [
    ["have each figure once", {}, { slower: 2 }, { endpoints: [/search/], repeated: 0 }],
    ["show an endpoint's failures before its times", {}, { slower: 2, failed: 500 }, { endpoints: [/failures/] }],
    ["do not list an endpoint for a single failure", {}, { failed: 1 }, { endpoints: [] }],
    [
      "count the endpoints that only one run has",
      {},
      { change: { steps: { ...STEPS, extra: STEPS.home } } },
      { leftOut: "1 endpoint had no counterpart" },
    ],
  ],
);
