// The experimental modules read files in parts, parse CSV, and stream values.

import csv from "k6/experimental/csv";
import { open, SeekMode } from "k6/experimental/fs";
import { ReadableStream } from "k6/experimental/streams";
import http from "k6/http";
import { BASE, bytes, report } from "../lib/report.js";

const PATH = "../data/users.csv";
const file = await open(PATH);
const table = await csv.parse(await open(PATH), { asObjects: true });
const parser = new csv.Parser(await open(PATH), { skipFirstLine: true });
const excerpt = new csv.Parser(await open(PATH), { fromLine: 1, toLine: 2 });

async function linesOf(from) {
  const { done, value } = await from.next();
  return done ? [] : [value.join("|"), ...(await linesOf(from))];
}

export default async function () {
  const buffer = new Uint8Array(4);
  const { name, size } = await file.stat();
  report({
    name,
    size,
    start: [await file.read(buffer), bytes(buffer)],
    end: [await file.seek(-2, SeekMode.End), await file.read(buffer), await file.read(buffer)],
    outside: await file.seek(-1, SeekMode.Start).catch(() => "rejects"),
    late: await open(PATH).catch(() => "rejects"),
    table: [...table],
    lines: [await linesOf(parser), await linesOf(excerpt)],
  });
  let count = 0;
  const reader = new ReadableStream({
    pull(controller) {
      if (++count > 2) controller.close();
      else controller.enqueue(http.get(`${BASE}/status/20${count}`).status);
    },
  }).getReader();
  const values = [];
  for (let next = await reader.read(); !next.done; next = await reader.read()) values.push(next.value);
  report({ values });
}
