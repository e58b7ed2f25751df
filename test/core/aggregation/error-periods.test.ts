// Tests which failures make a period of errors, which of them are one, and how far such a period reaches.

import { errorPeriodsOf } from "../../../node/core/aggregation/error-periods.ts";
import { cases } from "../../support/cases.ts";
import { allFailing, failures, inputOf, span } from "./recorded.ts";

const periodsOf = (series, options) => errorPeriodsOf(inputOf(series, options));
const BURST = failures("status 503", 10, 20, 25);
const OF_BURST = { detail: "status 503", ...span(10, 20) };

cases("a burst", periodsOf, [
  ["needs failures", [], []],
  [
    "has its cause, count, share and endpoint",
    [BURST],
    [{ ...OF_BURST, kind: "errors", count: 250, share: 0.2, names: ["/a"], ongoing: false, otherDetails: undefined }],
  ],
  ["goes on if it reaches the end", [failures("reset", 50, 60, 25)], [{ ongoing: true }]],
  ["is not a steady share of a status", [failures("status 503", 0, 60, 25)], []],
  ["is a steady share of timeouts", [failures("timeout", 0, 60, 25)], [span(0, 60)]],
  ["of one cause makes none of a steady cause", [failures("status 404", 0, 60, 10), BURST], [OF_BURST]],
  ["comes before a later and larger one", [BURST, failures("reset", 30, 40, 50)], [OF_BURST, span(30, 40)]],
]);

const neverServed = (name) => allFailing(name, 10, 20, { succeeded: 0 });

cases(
  "an endpoint that only ever fails",
  (cause) => periodsOf([failures(cause, 10, 20, 25), neverServed("/a")]).length,
  [
    ...[400, 401, 404, 422].map((status) => [`with ${status} is a wrong request`, `status ${status}`, 0]),
    ...[302, 429, 500, 503].map((status) => [`with ${status} has a period`, `status ${status}`, 1]),
    ["without a response has a period", "refused", 1],
  ],
);

cases("status 404 makes a period", (series) => periodsOf(series).length, [
  [
    "if the endpoint had one success",
    [failures("status 404", 10, 20, 25), allFailing("/a", 10, 20, { succeeded: 1 })],
    1,
  ],
  ["if another of its endpoints works", [failures("status 404", 10, 20, 25, ["/a", "/b"]), neverServed("/a")], 1],
  [
    "but not for a wrong request beside another endpoint that fails",
    [failures("status 404", 10, 20, 25), neverServed("/a"), allFailing("/b", 30, 40)],
    0,
  ],
  ["if its endpoints are unknown", [failures("status 404", 10, 20, 25, []), neverServed("/a")], 1],
]);

cases(
  "resets beside 250 failures from 10 s to 20 s",
  (atS, count) => periodsOf([BURST, failures("reset", atS, atS + 1, count)]).some(({ detail }) => detail === "reset"),
  [
    ["are a side effect if they are under a fifth", 15, 49, false],
    ["are a period if they are a fifth", 15, 50, true],
    ["are a side effect in the second before", 9, 49, false],
    ["are a period before that", 8, 49, true],
    ["are a side effect in the second after", 20, 49, false],
    ["are a period after that", 21, 49, true],
  ],
);

const FIVE = { endpoints: ["/a", "/b", "/c", "/d", "/e"] };

cases("causes at the same time", (series) => periodsOf(series, FIVE), [
  [
    "are one period if they share an endpoint, and the most frequent names it",
    [BURST, failures("status 502", 10, 22, 50, ["/a", "/b"])],
    [
      {
        ...span(10, 22),
        detail: "status 502",
        otherDetails: ["status 503"],
        count: 850,
        share: 850 / 2050,
        names: ["/a", "/b"],
      },
    ],
  ],
  ["are two periods on different endpoints", [BURST, failures("reset", 11, 20, 25, ["/b"])], [OF_BURST, span(11, 20)]],
  ["go on if one of them does", [failures("reset", 40, 55, 50), failures("dns", 40, 60, 25)], [{ ongoing: true }]],
]);

/** One failure a second is under 2 % of all requests, and so no burst. */
const RARE = failures("status 500", 10, 20, 1, ["/b"]);
const rare = (name, outcomes) => allFailing(name, 10, 20, { count: 10, succeeded: 500, ...outcomes });

cases("an endpoint with few requests", periodsOf, [
  ["has no period if only some fail", [RARE], []],
  [
    "has an outage if all fail",
    [RARE, rare("/b")],
    [{ ...span(10, 20), detail: "status 500", names: ["/b"], count: 10, share: 10 / 1110, outage: true }],
  ],
  ["has none if nearly all fail at other times too", [RARE, rare("/b", { failed: 510, succeeded: 50 })], []],
  ["has one if it fails at no other time, with few successes", [RARE, rare("/b", { succeeded: 20 })], [{ count: 10 }]],
  ["is not a request without a name", [failures("dns", 10, 20, 1, [""]), rare("")], []],
  ["has none if no cause is known for it", [RARE, rare("/a")], []],
  ["gets its most frequent cause", [failures("dns", 10, 13, 1, ["/b"]), RARE, rare("/b")], [{ detail: "status 500" }]],
  ["does not get the cause of another endpoint", [BURST, RARE, rare("/b")], [OF_BURST, { detail: "status 500" }]],
  [
    "joins the burst of its cause on another endpoint",
    [BURST, failures("status 503", 10, 20, 1, ["/c"]), rare("/c"), allFailing("/a", 10, 20)],
    { endpoints: ["/a", "/b", "/c"] },
    [{ count: 260, names: ["/a", "/c"], outage: true }],
  ],
  [
    "is one period with another that has the same cause",
    [failures("status 500", 10, 20, 1, ["/a", "/b"]), rare("/a"), rare("/b")],
    FIVE,
    [{ count: 20, names: ["/a", "/b"] }],
  ],
  [
    "has its period beside its own burst at another time",
    [RARE, rare("/b"), failures("reset", 30, 40, 25, ["/b"])],
    [span(10, 20), span(30, 40)],
  ],
]);

const TOTAL = { total: true, outage: true, share: 1, names: [] };
const PARTIAL = { total: undefined, outage: undefined };
const on = (count) => failures("status 503", 10, 20, 25, FIVE.endpoints.slice(0, count));

cases("the extent of a period", periodsOf, [
  ["is total if the intervals had no success", [BURST], { down: [10, 20] }, [TOTAL]],
  ["is total whatever its outer intervals had", [BURST], { down: [11, 19] }, [TOTAL]],
  ["is partial if one inner interval had a success", [BURST], { down: [11, 18] }, [PARTIAL]],
  ["is not told by intervals of 2 s", [BURST], { down: [10, 20], widthMs: 2000 }, [PARTIAL]],
  ["is not told by intervals if none lies inside", [failures("reset", 10, 12, 50)], [PARTIAL]],
  ["is total if the threads had no success", [BURST, allFailing("", 10, 20)], [TOTAL]],
  ["is total if they had none for all but 1.5 s", [BURST, allFailing("", 11.5, 20)], [TOTAL]],
  ["is partial if they had none for less", [BURST, allFailing("", 11.6, 20)], [PARTIAL]],
  ["is an outage from 3 s on", [failures("reset", 10, 13, 50), allFailing("", 10, 13)], [TOTAL]],
  ["is no outage in 2 s", [failures("reset", 10, 12, 50), allFailing("", 10, 13)], [{ total: true, outage: false }]],
  ["needs half of a short period to be total", [failures("reset", 10, 12, 50), allFailing("", 11.1, 15)], [PARTIAL]],
  [
    "is an outage of an endpoint that failed all",
    [BURST, allFailing("/a", 10, 20)],
    [{ count: 250, outage: true, total: undefined, names: ["/a"] }],
  ],
  ["is none of an endpoint in 2 s", [failures("reset", 10, 12, 50), allFailing("/a", 10, 13)], [PARTIAL]],
  ["is none if one of its endpoints had successes", [on(2), allFailing("/a", 10, 20)], FIVE, [PARTIAL]],
  ["is none if its endpoints are unknown", [on(0)], [PARTIAL]],
  ["names three endpoints", [on(3)], FIVE, [{ names: ["/a", "/b", "/c"] }]],
  ["does not name four", [on(4)], FIVE, [{ names: [] }]],
  ["does not name all endpoints of the run", [on(2)], [{ names: [] }]],
]);
