// Translates the errors of the Kafka library, which wraps the cause of a failure in several layers.

import { CLOSED, type ErrorDetail, errorDetail, PLAIN_TO_TLS } from "../../metrics/errors/error-details.ts";
import { RequestError, errorOf } from "../../metrics/errors/outcome.ts";
import { refusal } from "../broker/message.ts";

type Layer = Error & { readonly code?: string; readonly apiId?: string };

function layersOf(error: unknown): Layer[] {
  if (!(error instanceof Error)) return [];
  return [error, ...layersOf(error instanceof AggregateError ? error.errors[0] : error.cause)];
}

/** Returns the name of the error code with which a broker answered, such as `NOT_LEADER_OR_FOLLOWER`. */
export function codeOf(error: unknown): string | undefined {
  return layersOf(error).find(({ apiId }) => apiId !== undefined)?.apiId;
}

export function kafkaErrorOf(error: unknown): ErrorDetail {
  if (error instanceof RequestError) return error;
  const layers = layersOf(error);
  const cause = layers.at(-1);
  if (cause === undefined) return CLOSED;
  if (cause.apiId !== undefined) return refusal(cause.apiId, cause.message);
  if (cause.code?.startsWith("PLT_KFK_") !== true) return errorOf(cause);
  if (/timed out/.test(cause.message)) return errorDetail("timeout", "timed out waiting for the broker");
  if (cause.message === "Broker requires TLS.") return PLAIN_TO_TLS;
  if (cause.code === "PLT_KFK_NETWORK") return CLOSED;
  if (cause.code === "PLT_KFK_AUTHENTICATION") return refusal("SASL_AUTHENTICATION_FAILED", cause.message);
  return errorDetail("protocol", "malformed Kafka response");
}
