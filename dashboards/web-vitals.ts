// Defines the row of the protocols dashboard that shows the Web Vitals of each page beside the load.

import { type Vital, VITAL_FACTS, VITAL_PREFIX, VITALS } from "../node/metrics/series/vitals.ts";
import type { Row } from "./frame.ts";
import { type Limits, line, topRates } from "./panels.ts";
import { F, perSecond } from "./run-queries.ts";
import { rows } from "./tables.ts";

const noValue = "The run has no browser";

const p75 = (vital: Vital) => (window: string) =>
  `histogram_quantile(0.75, sum by(tag_name) (rate(loadswarm_trend_${VITAL_PREFIX}${vital}{${F}}${window})))`;

function lookOf(vital: Vital): { unit: string; decimals?: number; limits: Limits } {
  const [good, poor] = VITAL_FACTS[vital].limits;
  const limits: Limits = [
    [good, "orange"],
    [poor, "red"],
  ];
  return vital === "cls" ? { unit: "none", decimals: 3, limits } : { unit: "ms", limits };
}

export const WEB_VITALS: Row = {
  title: "Web Vitals",
  id: 100,
  isCollapsed: true,
  panels: [
    rows(
      {
        title: "Pages (p75)",
        description: "Covers the time range. Orange needs improvement and red is poor, by Google's limits.",
        noValue,
        sortBy: "LCP",
      },
      { name: "page", label: "tag_name" },
      ...VITALS.map((vital) => ({ name: vital.toUpperCase(), expr: p75(vital)("[$__range]"), ...lookOf(vital) })),
    ),
    line(
      {
        title: "HTTP requests per second",
        description: "The load beside the browsers, without the requests of their pages.",
        noValue: "The run has no other requests",
        unit: "reqps",
        width: 8,
      },
      { expr: perSecond("loadswarm_requests_total"), legend: "requests" },
    ),
    ...VITALS.map((vital) =>
      line(
        {
          title: `${VITAL_FACTS[vital].name} (p75)`,
          description: "Shows the ten worst pages. A value counts when its page is left or closed.",
          noValue,
          ...lookOf(vital),
          width: 8,
        },
        { expr: topRates(p75(vital)), legend: "{{tag_name}}" },
      ),
    ),
  ],
};
