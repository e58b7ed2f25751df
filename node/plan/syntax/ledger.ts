// Names what the publishers and subscribers of a run record about the messages that pass between them.

/** A stamp has this many ASCII characters. A smaller generated payload carries none. */
export const STAMP_BYTES = 32;

/** A stamp replaces this text in a message. */
export const STAMP_MARKER = "$STAMP";

/** A plan with a `subscribe` step has these metrics. */
export const LEDGER_METRICS = {
  messages_received: "counter",
  messages_missing: "counter",
  messages_duplicated: "counter",
  message_e2e_latency: "trend",
} as const;
