// Reads the entries of JMeter's log, in the format of java/log4j2.xml.

import type { LogLine } from "../../../engine/resources.ts";

/** This many frames of each exception are shown. The others are mostly JMeter's own. */
const MAX_FRAMES = 4;
const FRAMES = new RegExp(String.raw`((?:\n\tat .*){${MAX_FRAMES}})(?:\n\t(?:at|\.\.\.) .*)+`, "g");

export function lineOf(printed: string): LogLine {
  const [, name, rest = printed] = /^(FATAL|ERROR|WARN|INFO|DEBUG|TRACE) (.*)/s.exec(printed) ?? [];
  const level = name === "WARN" ? "warn" : name === "ERROR" || name === "FATAL" ? "error" : "info";
  let text = rest;
  try {
    if (name !== undefined && rest.startsWith('"')) text = JSON.parse(rest) as string;
  } catch {
    // A script has printed this line itself.
  }
  return { level, text: text.replace(FRAMES, "$1\n\t…").replaceAll("\t", "  ").trimEnd() };
}
