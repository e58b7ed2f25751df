// Provides a name that is full of control characters, and the patterns that tell whether it was shown safely.

/** This name colours the text, rings, returns the cursor, starts a line, sends CSI as a C1 control and reverses text. */
export const HOSTILE = "a\x1b[31m\x07\r\nFORGED\x9b2J\u202e\u2066z";

/** This is how text output shows that name. */
export const SHOWN = String.raw`a\u001b[31m\u0007\u000d\u000aFORGED\u009b2J\u202e\u2066z`;

/** This matches any control character except the line feed, and the line that the name's own line feed would start. */
export const RAW_CONTROL = /[\0-\t\v-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]|\n *FORGED/;
