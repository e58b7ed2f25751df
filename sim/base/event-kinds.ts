// Lists the kinds of events in virtual time. They are numbers because the queue holds millions of events.

export const KIND = {
  /** A frame arrives. The subject is the sending link end, and the payload is the frame. */
  frame: 0,
  /** A timer fires. The subject is the agent that set the timer. */
  wake: 1,
  /** Unacknowledged frames are retransmitted. The subject is the sending link end. */
  retry: 2,
  /** A state machine receives an input. The subject is the agent, and the payload is the input. */
  input: 3,
  /**
   * A function (the payload) runs on the main thread of an agent (the subject) as soon as that thread is not stalled.
   */
  turn: 4,
  /** A function (the payload) runs regardless of whether any agent is stalled. */
  call: 5,
} as const;
