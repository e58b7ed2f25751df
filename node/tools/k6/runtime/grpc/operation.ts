// Records the metrics of a script's gRPC calls. Calls with the same tags are recorded by one `Operation`.

import { NO_EVALUATION } from "../../../../engine/session/evaluation.ts";
import { reservedTags } from "../../../../engine/session/keys.ts";
import { Operation, type OperationBase } from "../../../../engine/session/operation.ts";
import { GRPC_CODES, numberOfCode } from "../../../../plan/schema/grpc-codes.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../../../../protocols/contract/driver.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";

/** A script's gRPC request. Its `carrier` sends it on the connection of the client that made the call. */
export interface ScriptRequest extends PreparedRequest {
  readonly carrier: { carry(request: PreparedRequest, sink: Sink, nowMs?: number): Call };
}

const DRIVER: Driver = {
  send: (request, sink, nowMs) => (request as ScriptRequest).carrier.carry(request, sink, nowMs),
  close() {},
};

/** Returns the gRPC status code. A call that failed locally has none, and the script sees it as UNAVAILABLE. */
export function codeOf(exchange: Exchange): number {
  const code = Number(exchange.header("grpc-status") ?? Number.NaN);
  return code < GRPC_CODES.length && (code > 0 || exchange.error === null) ? code : numberOfCode("UNAVAILABLE");
}

/** OK and CANCELLED count as success. CANCELLED is the normal result when a script closes a client to end a stream. */
const EVALUATION = {
  ...NO_EVALUATION,
  isExpected: (exchange: Exchange) => codeOf(exchange) <= numberOfCode("CANCELLED"),
};

/**
 * Records gRPC calls. As in plans, the `status` tag holds the equivalent HTTP status, and `grpc_status` the gRPC status
 * code that k6 reports.
 */
export class CallOperation extends Operation {
  override readonly ifUnread = "fail";
  readonly #base: OperationBase;
  readonly #byCode: Operation[] = [];

  constructor(scope: Scope, set: TagSet) {
    const base = scope.baseOf(set, "grpc", DRIVER, EVALUATION);
    const own = set.tags.filter(({ name }) => !/^(?:protocol|(?:grpc_)?status|expected_response)$/.test(name));
    super(base, [...own, ...reservedTags({ protocol: "grpc" })]);
    this.#base = base;
  }

  override record(request: PreparedRequest, exchange: Exchange, intendedMs: number): boolean {
    const code = codeOf(exchange);
    this.#byCode[code] ??= new Operation(this.#base, [...this.tags, ...reservedTags({ grpc_status: String(code) })]);
    return this.#byCode[code].record(request, exchange, intendedMs);
  }
}

/**
 * Records the bytes that `connect` and server reflection transfer. A failure throws, and is no failed request. A silent
 * target and a limit of the agent are also listed as errors, because the verdict depends on them.
 */
export class ConnectOperation extends Operation {
  override readonly isTraced = false;
  override readonly ifUnread = "fail";

  constructor(scope: Scope, set: TagSet) {
    super(scope.baseOf(set, "grpc", DRIVER, EVALUATION), [...set.tags, ...reservedTags({ protocol: "grpc" })]);
  }

  override record(request: PreparedRequest, exchange: Exchange): boolean {
    const { bytesSent, bytesReceived, error } = exchange;
    if (error === "timeout" || error === "generator") this.failures.request(request, exchange);
    this.recordUnanswered(bytesSent, bytesReceived);
    return error !== null;
  }

  override recordUnanswered(bytesSent: number, bytesReceived: number): void {
    if (bytesSent + bytesReceived > 0) this.series.traffic(bytesSent, bytesReceived);
  }
}
