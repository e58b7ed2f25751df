// Holds a summary to the causes that were planted: each must be named with its side and its start, and nothing else.

import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { periodsOf } from "../../node/summary/periods.ts";
import { SECONDS } from "./draw.ts";

const START_SLACK_S = 1;
/** The end of a cause shows only in the next request, and both ends may be off. */
const LENGTH_SLACK_S = 2;

const EXPECTED = {
  freezes: { side: "target", kind: "no_answer", isOutage: true },
  dies: { side: "target", kind: "errors", detail: /^(refused|status 502)$/, isOutage: true },
  502: { side: "target", kind: "errors", detail: /^status 502$/ },
  429: { side: "target", kind: "errors", detail: /^status 429$/ },
  slow: { side: "target", kind: "slow", names: /^[^,]*\/orders$/ },
  "mostly slow": { side: "target", kind: "slow", names: /^[^,]*\/orders$/ },
  pauses: { side: "target", kind: "slow" },
  // A rise has no sharp start, and the first of some lost packets may come late.
  slowing: { side: "target", kind: "slowing", names: /^[^,]*\/orders$/, slackS: 8 },
  "loses packets": { side: "generator", kind: "unreachable" },
  "loses some packets": { side: "generator", kind: "unreachable", slackS: 3 },
  rejected: { side: "generator", kind: "unreachable", detail: /^refused$/ },
  "never reaches": { side: "generator", kind: "unreachable" },
  killed: { side: "generator", kind: "agent_lost" },
  "cut off": { side: "generator", kind: "no_quorum" },
  paused: { side: "generator", kind: "overloaded" },
  "short of CPU": { side: "generator", kind: "overloaded" },
  "lacks VUs": { side: "test", kind: "vu_limit" },
};

/** Returns what is wrong with the summary. A cause that has hit an agent has its `name`. */
export function faultsOf(causes, summary) {
  const unmatched = new Set(periodsOf(summary));
  const faults = [];
  for (const cause of causes) {
    const { side, kind, slackS = START_SLACK_S } = EXPECTED[cause.what];
    const isNear = (one) => Math.abs(one.atSeconds - cause.atS) <= slackS;
    const period = [...unmatched].find((one) => one.side === side && one.kind === kind && isNear(one));
    unmatched.delete(period);
    const wrong = period === undefined ? ["is not named"] : wrongIn(period, cause, summary);
    faults.push(...wrong.map((text) => `"${cause.what}" at ${cause.atS.toFixed(1)} s ${text}`));
  }
  faults.push(...[...unmatched].map(({ kind, atSeconds }) => `${kind} at ${atSeconds} s was not planted`));
  return [...faults, ...wrongInVerdict(causes, summary)];
}

function wrongIn(period, { what, atS, forS, name }, { outages = [] }) {
  const { side, kind, detail, names, isOutage, slackS = LENGTH_SLACK_S } = EXPECTED[what];
  const trueS = Math.min(forS, SECONDS - atS);
  // A target that fails until the end is also seen to do so during the graceful stop.
  const offS = trueS < forS ? Math.max(0, trueS - period.seconds - 4) : Math.abs(period.seconds - trueS);
  return [
    side === "target" && offS > slackS && `lasted ${trueS.toFixed(1)} s, not ${period.seconds} s`,
    detail && !detail.test(period.detail) && `has the detail ${period.detail}`,
    names && !names.test(period.names?.join()) && `names ${period.names}`,
    name && period.names && period.names.join() !== name && `names ${period.names}, not ${name}`,
    kind === "unreachable" && period.names === undefined && "names no agent",
    isOutage && !outages.some((one) => one.atSeconds === period.atSeconds) && "is no outage",
  ].filter(Boolean);
}

/** The words of the verdict may blame only a side that had a cause, and its first line must tell of one. */
function wrongInVerdict(causes, summary) {
  const { headline, reasons } = verdictOf(summary);
  // The advice on maxVUs names an exception, and blames nobody. Nor is the target blamed if an agent cannot reach it.
  const said = [headline, ...reasons].join("\n").replaceAll(/unless the target hung|reach(ing)? the target/g, "");
  const has = (side) => causes.some(({ what }) => EXPECTED[what].side === side);
  return [
    causes.length > 0 && !/ at \d+s/.test(headline) && "the first line has no time",
    /unexplained|not known/.test(said) && "the verdict has load that it cannot explain",
    !has("generator") && /generator|agent|CPU/.test(said) && "the verdict blames the generator",
    !has("target") && /the target/.test(said) && "the verdict blames the target",
  ].filter(Boolean);
}

export function described(run, summary) {
  const { word, headline } = verdictOf(summary);
  return [JSON.stringify(run), `${word}: ${headline}`, ...periodsOf(summary).map((one) => JSON.stringify(one))].join(
    "\n",
  );
}
