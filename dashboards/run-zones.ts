// Defines the row of the run overview that compares the zones from which the load comes.

import type { Row } from "./frame.ts";
import { line, stacked } from "./panels.ts";
import { FAILED, perSecond, REQUEST, REQUESTS } from "./run-queries.ts";

const requests = (more = ""): string => perSecond(REQUESTS, REQUEST + more, "zone");
const legend = "{{zone}}";

export const BY_ZONE: Row = {
  title: "By zone",
  id: 500,
  isCollapsed: true,
  panels: [
    stacked(
      {
        title: "Requests by zone",
        description:
          "Requests per second by the agents' --zone. A band that ends early is a zone that lost its agents.",
        unit: "reqps",
        width: 8,
      },
      { expr: requests(), legend },
    ),
    line(
      {
        title: "Failed requests by zone",
        description: "Fraction of each zone's requests that failed. One high line points to the network of that zone.",
        unit: "percentunit",
        limits: [[0.01, "red"]],
        width: 8,
      },
      { expr: `(${requests(FAILED)} or 0 * ${requests()}) / (${requests()} > 0)`, legend },
    ),
    line(
      {
        title: "Duration by zone (p95)",
        description: "Shows what users in each place see, from the merged histograms of the zone's agents.",
        unit: "s",
        width: 8,
      },
      { expr: `histogram_quantile(0.95, ${perSecond("${totals}_request_duration_seconds", REQUEST, "zone")})`, legend },
    ),
  ],
};
