// Decides from the harm and the target's log whether a run should pass, and holds every output to that.

import { outcomeOf } from "../../node/summary/judging/outcome.ts";
import { bannerOf } from "../../node/summary/judging/verdict.ts";

/** The limit is 1 %. The log and the product count a visit at the edge of a loss differently, so near it either word is right. */
const [SURELY_SERVED, SURELY_MISSING] = [0.009, 0.02];

const WORD = /\b(?:PASSED|FAILED|INCOMPLETE)\b/g;
const saysPassed = (text) => text.match(WORD)?.includes("PASSED") ?? null;

/** Each returns whether an output says that the run has passed, or null if it has no verdict. */
const READERS = {
  text: saysPassed,
  markdown: saysPassed,
  html: (page) => saysPassed(page.match(/<div class="verdict.*/)?.[0] ?? ""),
  json: (text) => JSON.parse(text).outcome.result === "passed",
  junit: (xml) => (xml.includes("<testcase") ? !/<(?:failure|error)\b/.test(xml) : null),
  exitCode: (code) => code === 0,
  consolePage: (summary) => bannerOf(summary).word === "PASSED",
  consoleList: ({ text }) => /^(?:passed|finished)/.test(text),
};

/** Returns what the console shows for a summary, on the run's page and in the list of runs. */
export const consoleOf = (summary) => ({ consolePage: summary, consoleList: outcomeOf(summary) });

/** Returns what is wrong with a run's outputs, which have the names of `READERS`. */
export function faultsOf({ harm }, { planned, served }, outputs) {
  const missing = 1 - served / planned;
  const log = `the target served ${served} of ${planned} visits`;
  if (harm === null && missing > SURELY_SERVED) return [`nothing was harmed, but ${log}`];
  if (harm?.costsLoad && harm.where !== "swarm" && missing < SURELY_MISSING) return [`the harm did nothing: ${log}`];
  const said = Object.entries(outputs).map(([name, output]) => [name, READERS[name](output)]);
  // The log does not show results that were lost with their agent, so a harmed swarm may fail although all was served.
  const isOpen = harm?.where === "swarm" && missing < SURELY_MISSING;
  const shouldPass = isOpen ? said[0][1] : harm === null;
  return said
    .filter(([, hasPassed]) => hasPassed !== shouldPass)
    .map(
      ([name, hasPassed]) =>
        `${name} ${hasPassed === null ? "has no verdict" : hasPassed ? "passes" : "fails"}; ${log}`,
    );
}
