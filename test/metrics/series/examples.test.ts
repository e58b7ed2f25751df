// Tests which examples and tallies a merge and a report keep, and how examples are masked afterwards.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { earliest, ofMember, slowest } from "../../../node/metrics/series/example.ts";
import * as examples from "../../../node/metrics/series/examples.ts";
import { keptTallies, mergeSpreads } from "../../../node/metrics/series/spread.ts";

const seriesOf = (type, list) => ({ metric: "m", tags: [], value: { type, examples: list } });
const failures = (...list) => seriesOf("failures", list);
const example = (id, atMs, length) => ({ id, atMs, ...(length && { exchange: "x".repeat(length) }) });
const idsOf = (list) => list.map(({ id }) => id).join("");

it("a merge keeps the five earliest failures and the five slowest requests, in whatever order they come", () => {
  const all = Object.entries({ a: 5, b: 1, c: 9, d: 5, e: 3, f: 7, g: 2 }).map(([id, ms]) => ({
    id,
    atMs: ms,
    durationMs: ms,
  }));
  for (const list of [all, all.toReversed()])
    assert.deepEqual([idsOf(earliest(list)), idsOf(slowest(list))], ["bgead", "cfade"]);
});

it("an example's id begins with the end of its agent's", () => {
  assert.deepEqual(ofMember({ id: "1-2" }, "0123456789"), { id: "4567891-2", member: "0123456789" });
});

// A capital letter is an example that keeps its exchange.
for (const [name, list, expected] of [
  ["a million characters of exchanges fit", [failures(example("a", 1, 500_000), example("b", 2, 500_000))], "AB"],
  ["one more does not fit", [failures(example("a", 1, 500_000), example("b", 2, 500_001))], "Ab"],
  [
    "a later cause's first exchange comes before an earlier one's second",
    [failures(example("a", 1, 500_000), example("b", 2, 9)), failures(example("c", 3, 500_000))],
    "Ab C",
  ],
  ["the earlier cause comes first", [failures(example("a", 2, 600_000)), failures(example("b", 1, 600_000))], "a B"],
  [
    "the slowest requests do not count",
    [seriesOf("slowest", [example("a", 1, 600_000)]), failures(example("b", 2, 600_000), example("c", 3, 600_000))],
    "A Bc",
  ],
])
  it(`in a report, ${name}`, () => {
    const letterOf = ({ id, exchange }) => (exchange ? id.toUpperCase() : id);
    const kept = examples.withBoundedExamples(list).map((one) => examples.examplesIn(one).map(letterOf).join(""));
    assert.equal(kept.join(" "), expected);
  });

for (const [causes, each, expected] of [
  [500, 2, { 2: 500 }],
  [501, 2, { 2: 499, 1: 2 }],
  [1001, 1, { 1: 1000, 0: 1 }],
])
  it(`a report shares 1,000 examples among ${causes} causes that have ${each} each`, () => {
    const list = Array.from({ length: causes }, () => failures(...[example("a", 1), example("b", 2)].slice(0, each)));
    const counts = {};
    for (const { length } of examples.withBoundedExamples(list).map(examples.examplesIn))
      counts[length] = (counts[length] ?? 0) + 1;
    assert.deepEqual(counts, expected);
  });

it("examples differ by their number, their ids and their exchanges", () => {
  const [a, b] = [example("a", 1, 5), example("b", 1, 5)];
  const others = [[{ ...a }], [a, b], [b], [example("a", 1)]];
  assert.deepEqual(
    others.map((list) => examples.areSameExamples([a], list)),
    [true, false, false, false],
  );
});

it("exchanges can be left out of failures and of the slowest requests, and other series stay as they are", () => {
  const counter = { metric: "m", tags: [], value: { type: "counter", sum: 1 } };
  const listOf = (one) => [failures(one), seriesOf("slowest", [one]), counter];
  assert.deepEqual(examples.withoutExchanges(listOf(example("a", 1, 5))), listOf(example("a", 1)));
});

it("a credential that is learnt later is masked everywhere but in the id, also where JSON has escaped it", () => {
  const listOf = (text) => [
    failures({
      id: 'p"w',
      status: 500,
      url: `/${text}`,
      name: text,
      exchange: JSON.stringify({ headers: [["a", text]] }),
    }),
  ];
  assert.deepEqual(
    examples.withMaskedExamples(listOf('p"w'), (text) => text.replaceAll('p"w', "***")),
    listOf("***"),
  );
});

it("a later mask does not lengthen a URL or a request's id beyond 512 characters", () => {
  const list = [failures({ id: "a", url: "k".repeat(200), requestId: "k".repeat(200) })];
  const [{ url, requestId }] = examples.withMaskedExamples(list, (text) => text.replaceAll("k", "***"))[0].value
    .examples;
  assert.deepEqual([url.length, requestId.length], [512, 512]);
});

const tally = (more) => ({ kind: "vu", name: "", number: 1, count: 1, share: 0, requests: 0, ...more });

it("a merge spans the times of both sides, and adds their counts", () => {
  const spread = (firstMs, lastMs, n) => ({
    firstMs,
    lastMs,
    iterations: n,
    tallies: [tally({ count: n, requests: 10 * n })],
  });
  assert.deepEqual(mergeSpreads(spread(10, 20, 2), spread(15, 30, 3)), spread(10, 30, 5));
});

for (const [name, first, second, expected] of [
  ["are weighted by their counts", 0.25, 0.5, 0.4],
  ["ignore a first one that is unknown", 0, 0.5, 0.5],
  ["ignore a second one that is unknown", 0.25, 0, 0.25],
])
  it(`the shares of a merge ${name}`, () => {
    assert.equal(
      keptTallies([tally({ count: 2, share: first }), tally({ count: 3, share: second })])[0].share,
      expected,
    );
  });

it("a merge keeps the eight most frequent values of each kind, in whatever order they come", () => {
  const vus = [1, 2, 3, 4, 5, 6, 7, 8, 9].map((number) => tally({ number, count: Math.max(2, number) }));
  const all = [...vus, tally({ kind: "row", name: "a" }), tally({ kind: "row", name: "b" })];
  for (const list of [all, all.toReversed()])
    assert.equal(
      keptTallies(list)
        .map(({ name, number }) => name + number)
        .join(" "),
      "a1 b1 9 8 7 6 5 4 3 1",
    );
});
