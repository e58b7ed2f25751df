// Says what a step takes for a success if it has no check of the status.

import type { Evaluation } from "../../../../engine/session/evaluation.ts";
import type { RequestStep, Scenario } from "../../../../plan/types.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { isRedirect } from "../../../../protocols/http/redirect.ts";

export type Expectation = Pick<Evaluation, "isExpected" | "notesCookies">;

const isNoError = ({ status }: Exchange): boolean => status < 400;
/** A redirect is not what was asked for. Most often it leads to a login, and comes much faster than the page would. */
const isServed = (exchange: Exchange): boolean =>
  exchange.status < 300 || (isNoError(exchange) && !isRedirect(exchange));

export function expectationOf(step: RequestStep, { http }: Pick<Scenario, "http">): Expectation {
  // Only a step that wants the redirect itself turns off what its scenario does, as Artillery's `followRedirect` does.
  const wantsRedirect = step.protocol === "http" && step.redirects === 0 && (http?.redirects ?? 0) > 0;
  return { isExpected: wantsRedirect ? isNoError : isServed, notesCookies: http?.cookies === undefined };
}
