// Holds the statuses of calls and of health checks. As in k6, each is one object, which is its name in a text and its
// number in JSON and in arithmetic.

import { GRPC_CODES } from "../../../../plan/schema/grpc-codes.ts";

export class Status extends Number {
  readonly #name: string;

  constructor(code: number, name: string) {
    super(code);
    this.#name = name;
    Object.freeze(this);
  }

  override toString(): string {
    return this.#name;
  }

  string(): string {
    return this.#name;
  }
}

/** The names are spelt as in Go's gRPC library. */
export const STATUSES = GRPC_CODES.map(([name], code) => new Status(code, goNameOf(name)));

export const HEALTH_STATUSES = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"].map(
  (name, code) => new Status(code, name),
);

export function statusOf(code: number): Status {
  return STATUSES[code] ?? new Status(code, `Code(${code})`);
}

function goNameOf(code: string): string {
  if (code === "OK" || code === "CANCELLED") return code === "OK" ? code : "Canceled";
  return code.toLowerCase().replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase());
}
