// Converts the examples of requests, and the spread of a cause's failures, to and from their wire form.

import { type Example, MAX_EXCHANGE_LENGTH, MAX_TEXT_LENGTH } from "../metrics/series/example.ts";
import { MAX_KEY_TEXT_LENGTH } from "../metrics/series/series.ts";
import { keptTallies, type Spread, TALLY_KINDS } from "../metrics/series/spread.ts";
import { choice, count, type Loose, messages, number, text, timeMs } from "./check.ts";

const TEXTS = ["method", "url", "address", "instance", "requestId", "traceId", "screenshot"] as const;

/** A number that may be absent is sent increased by 1, because 0 is a valid value. */
const increased = (value: number | undefined): number => (value === undefined ? 0 : value + 1);

export function exampleToWire(example: Example): Loose {
  const { name, vu, iteration, durationMs } = example;
  return {
    ...example,
    name: name?.slice(0, MAX_KEY_TEXT_LENGTH).toWellFormed(),
    vu: increased(vu),
    iteration: increased(iteration),
    durationUs: increased(durationMs && Math.round(1000 * durationMs)),
  };
}

export function exampleFromWire(wire: Loose): Example {
  const texts = [
    ...TEXTS.map((field) => [field, text(wire, field, MAX_TEXT_LENGTH)]),
    ["name", text(wire, "name", MAX_KEY_TEXT_LENGTH)],
    ["exchange", text(wire, "exchange", MAX_EXCHANGE_LENGTH)],
  ];
  const [vu, iteration, durationUs] = [count(wire, "vu"), count(wire, "iteration"), count(wire, "durationUs")];
  const rows = messages(wire, "rows").map((row) => ({
    file: text(row, "file", MAX_TEXT_LENGTH),
    line: count(row, "line"),
  }));
  return {
    id: text(wire, "id"),
    atMs: timeMs(wire, "atMs"),
    member: text(wire, "member"),
    status: count(wire, "status"),
    ...(vu > 0 && { vu: vu - 1 }),
    ...(iteration > 0 && { iteration: iteration - 1 }),
    ...(durationUs > 0 && { durationMs: (durationUs - 1) / 1000 }),
    ...(rows.length > 0 && { rows }),
    ...Object.fromEntries(texts.filter(([, value]) => value !== "")),
  };
}

export function spreadToWire(spread: Spread): Loose {
  return { ...spread, tallies: spread.tallies.map((tally) => ({ ...tally, kind: TALLY_KINDS.indexOf(tally.kind) })) };
}

export function spreadFromWire(wire: Loose): Spread {
  const tallies = messages(wire, "tallies").map((tally) => ({
    kind: choice(tally, "kind", TALLY_KINDS),
    name: text(tally, "name", MAX_TEXT_LENGTH),
    number: count(tally, "number"),
    count: count(tally, "count"),
    share: number(tally, "share", 0, 1),
    requests: count(tally, "requests"),
  }));
  return {
    firstMs: timeMs(wire, "firstMs"),
    lastMs: timeMs(wire, "lastMs"),
    iterations: count(wire, "iterations"),
    tallies: keptTallies(tallies),
  };
}
