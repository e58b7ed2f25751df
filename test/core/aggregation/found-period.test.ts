// Tests what the detectors of the timeline share: how spans compare, which names and successes a time has, and chains.

import { chainsOf, timesOf } from "../../../node/core/aggregation/chains.ts";
import * as found from "../../../node/core/aggregation/found-period.ts";
import { LAST_INTERVAL } from "../../../node/metrics/results.ts";
import { OTHER } from "../../../node/metrics/series/series.ts";
import { cases } from "../../support/cases.ts";
import { inputOf, span, where } from "./recorded.ts";

cases(
  "a span, beside one from 10 s to 20 s, overlaps it, for how long, and lies mostly in it",
  (one) => [found.overlap, found.overlapMs, found.isMostlyIn].map((compare) => compare(one, span(10, 20))),
  [
    ["one that ends at its start does not", span(5, 10), [false, 0, false]],
    ["one that begins at its end does not", span(20, 25), [false, 0, false]],
    ["a distant one has no negative overlap", span(30, 35), [false, 0, false]],
    ["half is not most", span(8, 12), [true, 2000, false]],
    ["over half is most", span(8, 12.5), [true, 2500, true]],
  ],
);

cases("a period is ongoing", (untilMs, isFinal) => found.isOngoing(untilMs, { elapsedMs: 60_000, isFinal }), [
  ["if it reaches the last second of a run that has ended", 59_000, true, true],
  ["but not if it ends before that", 58_999, true, false],
  ["if it was seen 3 s ago in an active run", 57_000, false, true],
  ["but not if that is longer ago", 56_999, false, false],
]);

cases("the parts of a period", (gaps) => found.partsAround({ ...span(0, 30), ongoing: true }, gaps), [
  [
    "lie around its gaps, and only the last goes on",
    [span(5, 10)],
    [
      { ...span(0, 5), ongoing: false },
      { ...span(10, 30), ongoing: true },
    ],
  ],
  ["do not begin again after a gap within another", [span(5, 20), span(8, 9)], [span(0, 5), span(20, 8), span(20, 30)]],
]);

cases(
  "the names around the time from 10 s to 20 s",
  (all) => found.namesAround(span(10, 20), inputOf(all.map((one) => where("m", ...one))), "m", "k"),
  [
    [
      "are in order",
      [
        ["k", "b", 10, 20],
        ["k", "a", 0, 60],
      ],
      ["a", "b"],
    ],
    [
      "include those within a second of it",
      [
        ["k", "a", 0, 9.1],
        ["k", "b", 20.9, 30],
      ],
      ["a", "b"],
    ],
    [
      "leave out those a second away",
      [
        ["k", "a", 0, 9],
        ["k", "b", 21, 30],
      ],
      [],
    ],
    [
      "leave out those of another key",
      [
        ["k", "a", 10, 20],
        ["j", "b", 10, 20],
      ],
      ["a"],
    ],
    [
      "are unknown if some were not recorded",
      [
        ["k", "a", 10, 20],
        ["k", OTHER, 10, 20],
      ],
      [],
    ],
  ],
);

cases(
  "the successes of each second",
  (intervals, elapsedMs, slots) =>
    found.successesOf({ merged: { intervals }, widthMs: 2000, elapsedMs }, new Map(slots.map((slot) => [slot, 1]))),
  [
    ["are spread over their interval", [{ index: 1, requests: 12, failed: 2 }], 5000, [], [0, 0, 5, 5, 0]],
    ["end with the run", [{ index: 1, requests: 10, failed: 0 }], 3000, [], [0, 0, 10]],
    [
      "fall into the last second if they came after the end",
      [{ index: 5, requests: 10, failed: 0 }],
      2000,
      [3],
      [0, 0, 0, 10],
    ],
  ],
);

cases(
  "the last interval",
  (seconds) => {
    const merged = { intervals: [{ index: LAST_INTERVAL, requests: 12, failed: 0 }] };
    return found
      .successesOf({ merged, widthMs: 1000, elapsedMs: 1000 * (LAST_INTERVAL + seconds) }, new Map())
      .slice(-4);
  },
  [["lasts until the end of the run", 3, [0, 4, 4, 4]]],
);

const counted = (fromS, untilS, count) => ({ ...span(fromS, untilS), count });

cases("concurrent periods", (all) => found.concurrent(all).map((group) => group.map(({ count }) => count)), [
  ["share over half of the longer one, and the largest leads", [counted(0, 10, 1), counted(4, 10, 2)], [[2, 1]]],
  ["are apart if they share half of it", [counted(0, 10, 1), counted(5, 10, 2)], [[2], [1]]],
]);

cases(
  "the count of a span",
  (one) =>
    found.countIn(
      new Map([
        [1, 1],
        [2, 10],
        [3, 100],
        [4, 1000],
      ]),
      one,
    ),
  [
    ["leaves out the second at which it ends", span(2, 4), 110],
    ["includes the seconds that it touches", span(1.9, 3.1), 111],
  ],
);

cases("chains", (slots) => chainsOf(new Map(slots.map((slot) => [slot, 1]))), [
  ["bridge two seconds without a sign", [3, 6], [span(3, 7)]],
  ["break at three", [3, 7], [span(3, 4), span(7, 8)]],
]);

cases("the times of a chain", (one) => timesOf(one, inputOf()), [
  ["end at the present", span(50, 62), { ...span(50, 60), ongoing: true }],
  ["never end before they begin", span(61, 62), span(61, 61)],
]);
