// Defines the bundle name that distinguishes the plan document of an Artillery file from that of a k6 script.

/** The key in a plan's `files` under which the Artillery file's flows and compiled processor are stored. */
export const ARTILLERY_BUNDLE = "(Artillery test)";
