// Tests the periods in which a renewal was overdue, and which errors and waits belong to them.

import { renewalPeriodsOf } from "../../../node/core/aggregation/renewal-periods.ts";
import { cases } from "../../support/cases.ts";
import { failures, inputOf, inState, period, span } from "./recorded.ts";

const OVERDUE = inState("overdue", 10, 20);
const errors = (detail, fromS, untilS, share = 0.5) => period("errors", fromS, untilS, { detail, share });
const found = (series, ofTarget = [], absent = [], plan = {}) =>
  renewalPeriodsOf(inputOf(series, { plan }), ofTarget, absent);

cases(
  "a renewal that was overdue from 10 s to 20 s explains",
  (one, plan) => found([OVERDUE], [one], [], plan).explained.length,
  [
    ["status 401", errors("status 401", 10, 20), 1],
    ["status 403", errors("status 403", 10, 20), 1],
    ["no other status", errors("status 500", 10, 20), 0],
    ["errors that begin 1.5 s before", errors("status 401", 8.5, 20), 1],
    ["none that begin earlier", errors("status 401", 8.4, 20), 0],
    ["errors that end within 2 s after it", errors("status 401", 10, 21.9), 1],
    ["none that end later", errors("status 401", 10, 22), 0],
    ["errors that last until the next renewal", errors("status 401", 21.9, 31.9), { renewEveryMs: 10_000 }, 1],
    ["none that outlast the next renewal", errors("status 401", 10, 32), { renewEveryMs: 10_000 }, 0],
    ["none that begin 2 s after it", errors("status 401", 22, 25), { renewEveryMs: 10_000 }, 0],
  ],
);

cases("a period of renewal", (...all) => found(...all).renewals, [
  ["needs an overdue renewal", [failures("status 401", 10, 20, 5)], []],
  [
    "lingers for a second if it did no harm",
    [OVERDUE],
    [period("renewal", 10, 21, { share: 0, count: undefined, wait: undefined })],
  ],
  [
    "is one for each of several harmless delays",
    [inState("overdue", 10, 11), inState("overdue", 12, 13), inState("overdue", 30, 31)],
    [span(10, 12), span(12, 14), span(30, 32)],
  ],
  [
    "counts the refusals until 2 s after it",
    [OVERDUE, failures("status 401", 0, 60, 1)],
    [{ ...span(10, 22), detail: "status 401", count: 12 }],
  ],
  ["counts a single refusal", [OVERDUE, failures("status 403", 15, 16, 1)], [{ count: 1 }]],
  [
    "has the more frequent status",
    [OVERDUE, failures("status 401", 10, 20, 1), failures("status 403", 10, 20, 2)],
    [{ detail: "status 403", count: 20 }],
  ],
  [
    "lasts as long as its errors, and has their share of its time",
    [OVERDUE, failures("status 401", 20, 30, 5)],
    [errors("status 401", 20, 30)],
    [],
    { renewEveryMs: 10_000 },
    [{ ...span(10, 30), count: 50, share: 0.25 }],
  ],
  [
    "has at most all requests",
    [OVERDUE, failures("status 401", 10, 20, 5)],
    [errors("status 401", 10, 20, 1), errors("status 403", 10, 20, 1)],
    [{ share: 1 }],
  ],
]);

cases("load waits for a renewal from 10 s to 21 s", (one) => found([OVERDUE], [], [one]).renewals[0].wait, [
  ["for at most 5 s after the quorum is back", period("no_quorum", 0, 12), { ...span(12, 17), after: span(0, 12) }],
  ["until the renewal succeeds", period("no_quorum", 0, 19), span(19, 21)],
  ["if the quorum came back 1.5 s before", period("no_quorum", 0, 8.5), span(8.5, 13.5)],
  ["but not if it came back earlier", period("no_quorum", 0, 8.4), undefined],
  ["nor if it came back only at the end", period("no_quorum", 0, 21), undefined],
  ["nor after the loss of an agent", period("agent_lost", 0, 12), undefined],
]);
