// Describes the outages of the target, so that the progress, the verdict and the charts use the same words.

import { printable } from "../common/printable.ts";
import type { Outage, Summary } from "../core/summary-type.ts";
import { clipped, MIN_WORD_COLUMNS } from "./columns.ts";
import { onOneLine } from "./failures.ts";
import { counted, duration, firstNames } from "./format.ts";
import { hasEnded } from "./state.ts";

/** A text names this many endpoints, and counts the others. */
const MAX_NAMES = 3;

const time = (seconds: number): string => duration(1000 * Math.round(seconds));

/** Returns the outage that a headline names: one that is going on, or else the longest. */
export function mainOutage(summary: Summary): Outage | undefined {
  const rank = ({ ongoing }: Outage): number => Number(ongoing === true && !hasEnded(summary));
  return summary.outages?.toSorted((a, b) => rank(b) - rank(a) || b.seconds - a.seconds)[0];
}

export function outageText(outage: Outage, summary: Summary): string {
  const names = firstNames((outage.endpoints ?? []).map(onOneLine), MAX_NAMES);
  const end = outage.ongoing && hasEnded(summary) ? ", until the end" : "";
  const asked = outage.total && names !== "" ? `; all requests of that time went to ${names}` : "";
  return `${sentence(outage, summary, outage.total ? "" : names)}, starting ${time(outage.atSeconds)} into the run${end}${asked}`;
}

/** Returns the text for a line with little room. An endpoint's path stands for its URL. */
export function outageBrief(outage: Outage, summary: Summary, nameColumns = MIN_WORD_COLUMNS): string {
  const { endpoints = [], total } = outage;
  const path = (name: string): string => clipped(printable(name.replace(/^\w+:\/\/[^/]+(?=\/)/, "")), nameColumns);
  const name = endpoints.length > 1 ? counted(endpoints.length, "endpoint") : path(endpoints[0] ?? "");
  const waiting = total && name !== "" ? ` (waiting for ${name})` : "";
  return sentence(outage, summary, total ? "" : name) + startText(outage) + waiting;
}

/** Leaves the outage's start out of a headline, to make room for another reason. */
export function withoutOutageStart(headline: string, summary: Summary): string {
  const outage = mainOutage(summary);
  return outage === undefined ? headline : headline.replace(startText(outage), "");
}

function startText({ atSeconds }: Outage): string {
  return `, starting at ${time(atSeconds)}`;
}

function sentence({ seconds, ongoing }: Outage, summary: Summary, names: string): string {
  const verb = ongoing && !hasEnded(summary) ? "has not answered" : "did not answer";
  return `the target ${verb}${names && ` ${names}`} for ${time(seconds)}`;
}
