// An observer sees every request, response and check of a VU. Only `loadswarm debug` uses one, to print them.

import type { ErrorKind } from "../../metrics/results.ts";
import type { Protocol } from "../../plan/types.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { siteUrlOf } from "../../protocols/http/virtual-host.ts";

export interface ObservedStep {
  readonly name: string;
  readonly protocol: Protocol;
}

/** Receives unmasked data. For each step, the methods are called in the order in which they are declared here. */
export interface Observer {
  /** The headers of `request` include cookies and signatures, but not automatic headers such as `host`. */
  onRequest(step: ObservedStep, request: PreparedRequest): void;
  /** With redirects or cookies, this reports each request that the driver has made for the step, including the last. */
  onHop?(request: PreparedRequest, exchange: Exchange): void;
  /** This is called instead of `onRequest` and `onResponse` if the request cannot or must not be sent. */
  onUnsent(step: ObservedStep, kind: ErrorKind, reason: string): void;
  /** The exchange has its headers, its body and its timings. It is also reported if it ended with an error. */
  onResponse(step: ObservedStep, exchange: Exchange, isFailed: boolean): void;
  /** `actual` is the value that was checked, or null if no complete response arrived. A script gives what it `checked`, if known. */
  onCheck(name: string, passed: boolean, actual: string | null, checked?: Exchange | null): void;
  /** The value is null if the capture found nothing, and `nearest` may then say what the response has instead. */
  onCapture(variable: string, value: string | null, problem?: string | null, nearest?: string): void;
  /** Called when a call that the test times with `measure` has ended. */
  onCall?(name: string, durationMs: number, error: string | null): void;
  onThink(durationMs: number): void;
  /** Called when an iteration of a plan's steps has failed and ended at `step`. */
  onFailed?(step: string, reason: string): void;
}

/** Returns the request with the headers that the driver will add: cookies, signatures and `traceparent`. */
export function withCredentials(request: PreparedRequest): PreparedRequest {
  const cookie = request.cookies?.headerFor(siteUrlOf(request)) ?? null;
  const added = [
    ...(cookie === null ? [] : ["cookie", cookie]),
    ...(request.traceparent === undefined ? [] : ["traceparent", request.traceparent]),
  ];
  const unsigned = added.length === 0 ? request : { ...request, headers: [...request.headers, ...added] };
  return request.signer?.sign(unsigned) ?? unsigned;
}
