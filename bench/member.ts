// Builds the member records of the benchmarks that run the core without a network.

import type { MemberRecord } from "../node/core/records.ts";

export function aliveMember(id: string, view: number, fromMs: number): MemberRecord {
  return {
    id,
    incarnation: 1,
    state: "alive",
    name: id,
    zone: "",
    addresses: [],
    api: "",
    weight: 1,
    view,
    fromMs,
    untilMs: Number.POSITIVE_INFINITY,
  };
}
