// Defines what a rule of the verdict finds.

/** A headline quotes an error up to this length. A longer one is given in full below it. */
export const MAX_QUOTED_CHARS = 240;

/** The headline of a run that has not passed names a cause or a period only if it is about the same as a deciding finding. */
export type Subject = "failures" | "checks" | "times" | "load" | "unknown";

/** `brief` is the text without its details. `fraction` is the part of the load that was not sent, if that is known. */
export interface Reason {
  readonly text: string;
  readonly brief: string;
  /** Replaces `brief` in the headline of a passed run. */
  readonly clause?: string;
  readonly fraction?: number;
  readonly about?: readonly Subject[];
  /** These replace the exit code and the label of the rule. */
  readonly exitCode?: number;
  readonly label?: string | undefined;
}

export const plain = (text: string): Reason[] => [{ text, brief: text }];

/** Returns a reason that says what to do. A headline leaves that out. */
export const advised = (brief: string, advice: string): Reason[] => [{ text: `${brief}; ${advice}`, brief }];
