// Tests that a place in a path with ever new values becomes one row of the summary, and that real routes keep theirs.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { byRow } from "../../node/core/aggregation/endpoint-rows.ts";
import { SeriesTable } from "../../node/core/aggregation/series-table.ts";
import { UrlNames } from "../../node/engine/recording/url-names.ts";
import { ENDPOINT } from "../../node/metrics/series/endpoints.ts";
import { forSeeds } from "../support/random.ts";

const LETTERS = "abcdefghijklmnopqrstuvwxyz";
const ALPHABETS = [
  LETTERS,
  `${LETTERS}0123456789`,
  `${LETTERS}${LETTERS.toUpperCase()}0123456789_-`,
  LETTERS.toUpperCase(),
];

/** Records the paths as a load thread does. */
function seriesOf(paths) {
  const names = new UrlNames();
  const series = new Map();
  for (const path of paths) {
    const endpoint = names.endpointOf(path);
    const name = endpoint === path ? path : names.nameOf(path, endpoint);
    const tags = Object.entries({ name, ...(endpoint !== path && { [ENDPOINT]: endpoint }) });
    series.getOrInsert(`${name} ${endpoint}`, {
      metric: "",
      tags: tags.map(([name, value]) => ({ name, value })),
      count: 0,
    }).count++;
  }
  return [...series.values()];
}

const rowsOf = (paths) => [...byRow(seriesOf(paths)).keys()].sort();

describe("a place in a path", () => {
  it("that gets random ids becomes one endpoint, beside a route that is requested often", () =>
    forSeeds(60, (random) => {
      const [alphabet, length] = [[...random.pick(ALPHABETS)], random.pick([6, 8, 15, 21])];
      const rest = random.pick(["", "/items", ".png", "?expand"]);
      const idOf = () => Array.from({ length }, () => random.pick(alphabet)).join("");
      const paths = Array.from({ length: random.pick([30, 90, 300, 1500]) }, () => [
        `/orders/${idOf()}${rest}`,
        "/orders/search",
      ]);
      const rows = rowsOf(paths.flat());
      assert.deepEqual(
        rows.map((row) => row.replace(/[{*].*/, "ID")).sort(),
        ["/orders/ID", "/orders/search"],
        rows.join(),
      );
    }));

  it("that has become one endpoint is selected by a threshold on its row", () =>
    forSeeds(20, (random) => {
      const alphabet = [...random.pick(ALPHABETS)];
      const idOf = () => Array.from({ length: 15 }, () => random.pick(alphabet)).join("");
      const table = new SeriesTable(seriesOf(Array.from({ length: 40 }, () => `/orders/${idOf()}`)));
      assert.equal(table.select({ name: "/orders/{id}" }).length, table.all.length);
    }));

  it("that has words or codes keeps them, also beside numbers", () => {
    const words = Array.from({ length: 60 }, (_, i) => `/pages/${LETTERS.slice(i % 13, (i % 13) + 4 + (i % 7))}`);
    const codes = [...LETTERS].map((letter) => `/languages/d${letter}`);
    const numbers = Array.from({ length: 300 }, (_, i) => `/orders/${100_000 + i}`);
    const rows = rowsOf([...words, ...codes, ...numbers, "/orders/export"]);
    assert.deepEqual(rows, [...words, ...codes, "/orders/export", "/orders/{id}"].sort());
  });
});
