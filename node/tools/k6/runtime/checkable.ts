// Lets a failed `check` of a script find the request behind a result that is no HTTP response.

import type { Operation } from "../../../engine/session/operation.ts";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";

/** Its fields are private, because a script sees the result's public ones, and may print them. */
export class Checkable {
  readonly #operation: Operation;
  readonly #request: PreparedRequest;
  readonly #exchange: Exchange;

  constructor(operation: Operation, request: PreparedRequest, exchange: Exchange) {
    this.#operation = operation;
    this.#request = request;
    this.#exchange = exchange;
  }

  /** Returns false if `value` is no such result. */
  static explainFailedCheck(value: unknown, name: string): boolean {
    if (typeof value !== "object" || value === null || !(#exchange in value)) return false;
    value.#operation.explainFailedCheck(name, value.#request, value.#exchange);
    return true;
  }

  static exchangeOf(value: unknown): Exchange | null {
    return typeof value === "object" && value !== null && #exchange in value ? value.#exchange : null;
  }
}
