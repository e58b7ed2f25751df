// Describes the result of a breakpoint search (`loadswarm.breakpoint/1`) as any release has written it.

import * as v from "valibot";
import { MOVED_SERIES } from "../common/summary-schema.ts";

const optional = v.exactOptional;
const amount = v.pipe(v.number(), v.finite(), v.minValue(0));
const unit = optional(v.picklist(["users", "factor"]));

/** If the plan has no threshold on failures, a step fails when at least this fraction of its requests fail. */
export const MAX_FAILED_FRACTION = 0.01;

/** What has ended a search. `whole-users` means that no load between its bounds keeps the test's mix. */
const ENDINGS = ["precision", "max-steps", "max-load", "min-load", "whole-users", "interrupted", "error"] as const;
export type Ending = (typeof ENDINGS)[number];

const STEP = v.object({
  rate: v.pipe(amount, v.gtValue(0)),
  unit,
  passed: v.boolean(),
  limitedBy: optional(v.picklist(["target", "generator", "max-vus"])),
  reason: optional(v.string()),
  run: v.string(),
  agents: amount,
  achievedRate: amount,
  servedRate: amount,
  requests: amount,
  /** Releases before 0.7 did not store this. */
  requestsPerSecond: optional(amount),
  failedFraction: amount,
  sharedPauses: optional(amount),
  p50: amount,
  p95: amount,
  p99: amount,
  endpoints: optional(v.record(v.string(), v.object({ requests: amount, failed: amount, p95: amount }))),
  thresholds: optional(v.array(v.object({ metric: v.string(), expression: v.string() }))),
});

const FIELDS = v.object({
  schema: v.literal("loadswarm.breakpoint/1"),
  plan: v.string(),
  label: optional(v.string()),
  unit,
  sustainedRate: amount,
  firstFailingRate: v.nullable(amount),
  limitedBy: v.nullable(v.picklist(["target", "generator", "max-vus", "max-rate"])),
  endedBy: optional(v.picklist(ENDINGS)),
  confirmed: optional(v.boolean()),
  range: optional(v.tuple([amount, v.nullable(amount)])),
  requestsPerSecond: optional(amount),
  firstToFail: optional(v.nullable(v.string())),
  moved: optional(v.array(MOVED_SERIES)),
  maxRate: amount,
  ceiling: optional(v.string()),
  agentsNeeded: optional(amount),
  partial: optional(v.literal(true)),
  steps: v.pipe(v.array(STEP), v.minLength(1)),
});

export const SEARCH_SCHEMA = FIELDS.entries.schema.literal;

/** Reports look up the step of each load that the answer names. */
export const SEARCH = v.pipe(
  FIELDS,
  v.forward(
    v.check(({ sustainedRate, firstFailingRate, steps }) =>
      [sustainedRate, firstFailingRate].every((load) => !load || steps.some(({ rate }) => rate === load)),
    ),
    ["steps"],
  ),
);

type Stored = v.InferOutput<typeof FIELDS>;
export type Search = Stored & Required<Pick<Stored, "confirmed" | "range" | "firstToFail">>;
export type SearchStep = Search["steps"][number];
