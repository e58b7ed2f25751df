// Tells the requests and checks of a run's renewals from the others. They differ by one tag, as those of the warm-up do.

import { valueOf } from "./endpoints.ts";
import { sortSeries, union } from "./merge.ts";
import { CHECKS, INTERNAL_PREFIX, type Series } from "./series.ts";

const RENEWAL_TAG = `${INTERNAL_PREFIX}renewal`;

/** Marks a series that a renewal has recorded. A metric of the test's own stays as it is, because the test has chosen to add to it. */
export function ofRenewal(series: Series): Series {
  const { metric, tags, value } = series;
  if (value.type !== "requests" && metric !== CHECKS && !metric.startsWith(`${INTERNAL_PREFIX}http_req_`))
    return series;
  const tag = { name: RENEWAL_TAG, value: "true", isReserved: true };
  return { metric, tags: [...tags, tag].sort((a, b) => (a.name < b.name ? -1 : 1)), value };
}

export function isOfRenewal(series: Series): boolean {
  return valueOf(series, RENEWAL_TAG) !== undefined;
}

/** Returns the series without that mark. */
export function withRenewalsIncluded(all: readonly Series[]): readonly Series[] {
  const marked = all.filter(isOfRenewal);
  if (marked.length === 0) return all;
  const plain = marked.map((one) => ({ ...one, tags: one.tags.filter(({ name }) => name !== RENEWAL_TAG) }));
  return union(
    all.filter((one) => !isOfRenewal(one)),
    sortSeries(plain),
  );
}
