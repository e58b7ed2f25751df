// Colours the words of a report. Only a verdict or a threshold of a run that has ended is ever green.

import { MappingType, type ValueMapping } from "@grafana/grafana-foundation-sdk/dashboard";

/** Shows a text that matches `pattern` as its first group. */
const coloured = (color: string, pattern: string): ValueMapping => ({
  type: MappingType.RegexToText,
  options: { pattern: `^${pattern}$`, result: { color, text: "$1" } },
});

/** A verdict is followed by its tone (reports.ts). */
export const VERDICTS = [coloured("green", "(.+) good"), coloured("orange", "(.+) warn"), coloured("red", "(.+) bad")];

export const STATES = [
  coloured("red", "(.*no quorum)"),
  coloured("orange", "(last seen.*)"),
  coloured("blue", "(running.*)"),
];

export const THRESHOLD_RESULTS = [
  coloured("green", "(held)"),
  coloured("red", "(crossed.*)"),
  coloured("orange", "(warning.*|no data)"),
];

export const GENERATOR_VERDICTS = [coloured("orange", "(strained)"), coloured("red", "(bottleneck)")];
