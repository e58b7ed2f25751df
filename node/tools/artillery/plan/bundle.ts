// Defines the bundle name that distinguishes the plan document of an Artillery file from that of a k6 script.

/** This entry of `files` holds the flows of the Artillery file and its compiled processor. */
export const ARTILLERY_BUNDLE = "(Artillery test)";
