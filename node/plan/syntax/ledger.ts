// Names the metrics that a run's publishers and subscribers record about the messages between them.

/** The size of the ASCII header (stamp) that lets subscribers time and count a message. Shorter payloads get none. */
export const STAMP_BYTES = 32;

/** A placeholder in a message. At sending, it is replaced with the stamp that lets subscribers time and count it. */
export const STAMP_MARKER = "$STAMP";

/** A plan with a `subscribe` step has these metrics. */
export const LEDGER_METRICS = {
  messages_received: "counter",
  messages_missing: "counter",
  messages_duplicated: "counter",
  message_e2e_latency: "trend",
  message_e2e_error: "gauge",
} as const;

/** The summary derives this gauge. It bounds the error that the agents' clocks add to `message_e2e_latency`. */
export const E2E_ERROR = "message_e2e_error";

/** Internal series from which the summary is computed. They are not shown. Times count from the start of the run. */
export const LEDGER_SERIES = {
  /** A trend of the times of the successful publishes that subscribers can track. */
  published: "loadswarm.published_at",
  /** These two trends record the times at which subscribers started and stopped listening. */
  joined: "loadswarm.joined_at",
  left: "loadswarm.left_at",
  /** Counts the trackable (stamped) messages that a subscriber received for the first time. */
  distinct: "loadswarm.distinct",
  /** Counts the received messages that were published by another run. */
  foreign: "loadswarm.foreign",
  clockError: "loadswarm.clock_error",
} as const;
