// Tests how the examples of all agents reach the summary, and whose headers and bodies are kept.

import { evidenceIn, exchangesOf } from "../../../node/core/aggregation/examples.ts";
import { failuresOf } from "../../../node/core/aggregation/failures.ts";
import { slowestOf } from "../../../node/core/aggregation/slowest.ts";
import { cases } from "../../support/cases.ts";
import { constantVus, inputOf, seriesOf } from "./recorded.ts";

const MEMBERS = { nameOf: (member) => member.toUpperCase() };
const ROW = { file: "users.csv", line: 39 };
const example = (id, more) => ({ id, atMs: 1500, member: "b", status: 500, name: "pay", exchange: "{}", ...more });
const failed = (scenario, more) =>
  seriesOf(
    "failures",
    { name: "pay", kind: "status", status: "500", scenario },
    { type: "failures", count: 2, sample: "", ...more },
  );
const spread = (firstMs, lastMs) => ({
  firstMs,
  lastMs,
  iterations: 2,
  tallies: [{ kind: "row", name: ROW.file, number: ROW.line, count: 2, share: 0.02, requests: 0 }],
});

function listed(...series) {
  const scenarios = [{ scenario: { name: "a", executor: constantVus(50), startTimeMs: 0 } }];
  const merged = { ...inputOf(series).merged, scenarios };
  return failuresOf(merged, evidenceIn(merged, MEMBERS, { startAtMs: 0, widthMs: 1000 }));
}

cases("a listed failure", listed, [
  [
    "has no evidence if none was recorded",
    failed("a"),
    [{ count: 2, sample: undefined, firstAt: undefined, examples: undefined, common: undefined }],
  ],
  ["is left out if it never happened", failed("a", { count: 0 }), []],
  ["keeps its sample and its trace", failed("a", { sample: "oops", traceId: "t" }), [{ sample: "oops", traceId: "t" }]],
  [
    "shows an example with its time, agent and rows, and without its exchange",
    failed("a", { examples: [example("e", { rows: [ROW] })] }),
    [
      {
        examples: [
          {
            id: "e",
            at: "1970-01-01T00:00:01.500Z",
            agent: "B",
            status: 500,
            rows: [ROW],
            exchange: undefined,
            member: undefined,
            name: undefined,
          },
        ],
      },
    ],
  ],
  ["shares nothing if it is too rare to tell", failed("a", { spread: spread(0, 0) }), [{ common: undefined }]],
  [
    "sums its scenarios, with their outer times and what they share",
    failed("a", { spread: spread(2000, 4000) }),
    failed("b", { spread: spread(1000, 3000) }),
    [
      {
        count: 4,
        firstAt: "1970-01-01T00:00:01.000Z",
        lastAt: "1970-01-01T00:00:04.000Z",
        common: { count: 4, row: ROW },
      },
    ],
  ],
]);

const slowest = (...examples) => seriesOf("slowest", {}, { type: "slowest", examples });

cases("the slowest requests", (series) => slowestOf({}, MEMBERS, inputOf(series).merged), [
  ["are absent if none was recorded", [], {}],
  [
    "begin with the slowest, and have their step",
    [slowest(example("a", { durationMs: 5 })), slowest(example("b", { durationMs: 9 }))],
    { slowestRequests: [{ id: "b", name: "pay", agent: "B" }, { id: "a" }] },
  ],
]);

const ids = (...all) => all.map((id) => ({ id }));
const SUMMARY = {
  slowestRequests: ids("slow"),
  failures: [{ examples: ids("a1", "a2") }, {}, { examples: ids("b1") }],
};

cases(
  "the kept exchanges",
  (lengths) => {
    const reports = Object.entries(lengths).map(([id, length]) => [
      slowest(example(id, { exchange: length && "x".repeat(length) })),
    ]);
    return Object.keys(exchangesOf(SUMMARY, reports));
  },
  [
    [
      "are those of the slowest requests, and then each failure's first",
      { a1: 1, a2: 1, b1: 1, slow: 1 },
      ["slow", "a1", "b1", "a2"],
    ],
    ["are only those that the summary lists and a report has", { a1: 1, a2: undefined, other: 1 }, ["a1"]],
    ["have up to a million characters", { slow: 999_998, a1: 1, a2: 1, b1: 1 }, ["slow", "a1", "b1"]],
  ],
);
