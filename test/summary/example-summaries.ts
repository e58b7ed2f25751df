// Provides a summary whose failures have examples, and the exchanges of those examples.

import type { Exchanges } from "../../node/common/exchange-schema.ts";
import type { Example, Failure, Summary } from "../../node/core/summary-type.ts";
import { fullSummary } from "./summaries.ts";

export const ROW = { file: "users.csv", line: 39 };

export function exampleOf(second: number, change: Partial<Example> = {}): Example {
  return {
    id: `e${second}`,
    at: `2027-01-09T12:42:${String(second).padStart(2, "0")}.250Z`,
    agent: "b",
    vu: 3,
    iteration: second,
    method: "POST",
    url: `http://shop.test/orders?of=u${second}`,
    status: 401,
    durationMs: 12.5,
    address: "10.0.3.7:80",
    requestId: `req-${second}`,
    rows: [ROW],
    ...change,
  };
}

export const REVOKED: Failure = {
  name: "orders",
  status: 401,
  kind: "status",
  reason: "Unauthorized",
  count: 4,
  sample: "revoked",
  firstAt: exampleOf(9).at,
  lastAt: exampleOf(13).at,
  examples: [exampleOf(9), exampleOf(10)],
  common: { count: 4, row: ROW },
};

export const SLOW = { name: "search", ...exampleOf(20, { method: "GET", status: 200, durationMs: 1500 }) };

export const EXCHANGES: Exchanges = {
  e9: {
    protocol: "http",
    httpVersion: "HTTP/1.1",
    request: {
      headers: [
        ["authorization", "Bearer ***"],
        ["content-type", "application/json"],
      ],
      body: { bytes: 10, text: '{"item":7}' },
    },
    response: { headers: [["x-shard", "seven"]], body: { bytes: 18_000, text: "revoked\nask an admin", isCut: true } },
  },
  e20: {
    protocol: "http",
    request: { headers: [] },
    response: { headers: [], body: { bytes: 2000, omitted: "binary" } },
  },
};

export function summaryWithExamples(change: Partial<Summary> = {}): Summary {
  return fullSummary({ failures: [REVOKED], slowestRequests: [SLOW], ...change });
}
