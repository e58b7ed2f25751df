// Defines what a rule of the verdict finds.

import { printable } from "../../common/printable.ts";
import { clipped } from "../columns.ts";

/** A name that is longer than a whole line would hide the words of the headline around it. */
export const MAX_NAME_COLUMNS = 80;

/** `brief` is the text without its details. `fraction` is the part of the load that was not sent, if that is known. */
export interface Reason {
  readonly text: string;
  readonly brief: string;
  readonly fraction?: number;
}

export const plain = (text: string): Reason[] => [{ text, brief: text }];

/** Returns a reason that says what to do. A headline leaves that out if it has no room. */
export const advised = (brief: string, advice: string): Reason[] => [{ text: `${brief}; ${advice}`, brief }];

export const briefName = (name: string): string => clipped(printable(name), MAX_NAME_COLUMNS);
