// Derives the types of the summary from its schema. Importing them does not load the validator.

import type { InferOutput } from "../common/summary-schema.ts";
import type * as schema from "../common/summary-schema.ts";

export type AddedDelay = InferOutput<typeof schema.ADDED_DELAY>;
export type Baseline = InferOutput<typeof schema.BASELINE>;
export type BrowserPage = InferOutput<typeof schema.BROWSER_PAGE>;
export type Change = InferOutput<typeof schema.CHANGE>;
export type Common = InferOutput<typeof schema.COMMON>;
export type Example = InferOutput<typeof schema.EXAMPLE>;
export type Contrast = InferOutput<typeof schema.CONTRAST>;
export type Failure = InferOutput<typeof schema.FAILURE>;
export type GeneratorVerdict = InferOutput<typeof schema.GENERATOR_VERDICT>;
export type Claim = InferOutput<typeof schema.CLAIM>;
export type Finding = InferOutput<typeof schema.FINDING>;
export type Histogram = InferOutput<typeof schema.HISTOGRAM>;
export type IterationCounts = InferOutput<typeof schema.ITERATION_COUNTS>;
export type LocustResults = InferOutput<typeof schema.LOCUST_RESULTS>;
export type Metric = InferOutput<typeof schema.METRIC>;
export type MovedSeries = InferOutput<typeof schema.MOVED_SERIES>;
export type ObservedSource = InferOutput<typeof schema.OBSERVED_SOURCE>;
export type Period = InferOutput<typeof schema.PERIOD>;
export type Outage = InferOutput<typeof schema.OUTAGE>;
export type Outcome = InferOutput<typeof schema.OUTCOME>;
export type Part = InferOutput<typeof schema.PART>;
export type PhaseSummary = InferOutput<typeof schema.PHASE_SUMMARY>;
export type Queued = InferOutput<typeof schema.QUEUED>;
export type Regression = InferOutput<typeof schema.REGRESSION>;
export type SeriesPoint = InferOutput<typeof schema.SERIES_POINT>;
export type SlowRequest = InferOutput<typeof schema.SLOW_REQUEST>;
export type Step = InferOutput<typeof schema.STEP>;
export type StoredSummary = InferOutput<typeof schema.STORED_SUMMARY>;
export type Summary = InferOutput<typeof schema.SUMMARY>;
export type ThresholdResult = InferOutput<typeof schema.THRESHOLD_RESULT>;
export type Trend = InferOutput<typeof schema.TREND>;
export type ZoneSummary = InferOutput<typeof schema.ZONE_SUMMARY>;
