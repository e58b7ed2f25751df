// Finds out why an encoder refused a request. The encoders only say that it is invalid, which keeps them fast.

import { REASON } from "../../common/reasons.ts";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { HEADER_VALUE_PATTERN, UNSENDABLE_HEADERS } from "../../plan/syntax/headers.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import { sizeOf } from "../contract/request-body.ts";
import { IS_PATH, IS_TOKEN, listOf } from "./grammar.ts";

export function unsendable(request: PreparedRequest, isHttp2: boolean): ErrorDetail {
  return errorDetail("other", `not sent: ${flawOf(request, isHttp2)}`);
}

/** Returns true if `passesHeaders` lets the request set this header, which is normally reserved for the client. */
export function passesHeader({ http }: PreparedRequest, name: string): boolean {
  return http?.passesHeaders === true && /^(?:upgrade|expect|http2-settings)$/i.test(name);
}

function flawOf(request: PreparedRequest, isHttp2: boolean): string {
  const { method, path, headers, body } = request;
  if (!IS_TOKEN.test(method)) return `the method ${REASON.forbiddenCharacter}`;
  if (!IS_PATH.test(path)) return `the path ${REASON.forbiddenCharacter}`;
  for (let i = 0; i + 1 < headers.length; i += 2) {
    const name = headers[i]!.toLowerCase();
    const value = headers[i + 1]!;
    if (!IS_TOKEN.test(name)) return `a header name ${REASON.forbiddenCharacter}`;
    if (!HEADER_VALUE_PATTERN.test(value)) return `header ${name} ${REASON.forbiddenCharacter}`;
    if (passesHeader(request, name) || (request.http?.passesHeaders === true && /^(?:te|connection)$/.test(name)))
      continue;
    if (UNSENDABLE_HEADERS.has(name)) return `header ${name} is reserved for the client`;
    if (name === "te" && isHttp2 && value.toLowerCase() !== "trailers") return "HTTP/2 allows only te: trailers";
    if (name === "connection" && listOf(value).some((option) => option !== "close" && option !== "keep-alive")) {
      return "header connection must be close or keep-alive";
    }
    if (name === "content-length" && (!/^\d+$/.test(value) || +value !== sizeOf(body))) {
      return "header content-length does not match the body";
    }
  }
  return "the request is not valid HTTP";
}
