// Says how long before its start a run must reach the load threads, so that they can load its client libraries.

import type { Plan } from "../../../plan/types.ts";

/** The Kafka library has hundreds of modules. With less time, the first arrivals of a run are dropped as late. */
const KAFKA_LEAD_MS = 1500;
const LIBRARY_LEAD_MS = 300;

/** The clients of these targets are built in or small. */
const WITHOUT_LIBRARY = /^(?:http|tcp|tls|udp|mqtt|ws)/;

export function libraryLeadMs({ targets }: Plan): number {
  if (targets.some((target) => target.startsWith("kafka"))) return KAFKA_LEAD_MS;
  return targets.every((target) => WITHOUT_LIBRARY.test(target)) ? 0 : LIBRARY_LEAD_MS;
}
