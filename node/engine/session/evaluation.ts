// The interface that runs a step's checks and captures on a response, whichever tool's syntax they are written in.

import type { CustomMetricType } from "../../plan/types.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";

/** This is the actual value of a check whose header or JSON member does not exist. */
export const NO_VALUE = "(absent)";

/** Receives the result of each check and capture by its position. A capture that found nothing has the value null. */
export interface EvaluationSink {
  /** The sender of the request. The checks of a plan's steps read their iteration's variables through it. */
  readonly caller?: object | null;
  onCheck(index: number, passed: boolean): void;
  /** `problem` explains a missing value. It is absent if the response simply does not contain the value. */
  onCapture(index: number, value: string | null, problem?: string | null): void;
  /** Receives the number of a capture that is also a metric. */
  onMetric?(metric: string, type: CustomMetricType, value: number): void;
  /** Returns the `cookie` header that the jar now has for the URL of the request. */
  storedCookies?(): string | null;
}

export interface CheckLabel {
  readonly name: string;
  /** True for a status check. If it fails, the request itself counts as failed. */
  readonly isOfStatus: boolean;
  /** The name of the header or JSON member that the check reads. It is used to detect credentials that need masking. */
  readonly field: string;
}

/** The checks and captures of one step. */
export interface Evaluation {
  readonly checks: readonly CheckLabel[];
  /** These are the names of the captured variables. */
  readonly captures: readonly string[];
  /** True if a check or capture reads the response body. */
  readonly needsBody: boolean;
  /** If true, `evaluate` is called even if there is no check and no capture. */
  readonly watchesOutcome?: boolean;
  /** If true, the reason of a failure says so if cookies may have caused it, because the test has not asked for them. */
  readonly notesCookies?: boolean;
  /** Returns true if a complete response counts as a success. */
  isExpected(exchange: Exchange): boolean;
  evaluate(exchange: Exchange, sink: EvaluationSink): void;
  /** Returns true if a message passes the step's `awaited` tests. Nothing is recorded. */
  matches?(exchange: Exchange, sink: EvaluationSink): boolean;
  /** Returns the value that a check found in a complete response. It parses the response again, so it is slow. */
  actualOf(check: number, exchange: Exchange): string;
  /** Says what a response has in place of what a capture did not find, or returns "". It is slow too. */
  nearestOf?(capture: number, exchange: Exchange): string;
}

/** The evaluation for a script's requests. It checks nothing, because a script checks its responses itself. */
export const NO_EVALUATION: Evaluation = {
  checks: [],
  captures: [],
  needsBody: false,
  isExpected: () => true,
  evaluate() {},
  actualOf: () => NO_VALUE,
};
