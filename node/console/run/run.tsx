// Shows one run: its state, controls, key figures and warnings, and a tab for each kind of detail.

import type { VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import type { Status } from "../../common/console-api.ts";
import type { Summary } from "../../core/summary-type.ts";
import { causeOf } from "../../summary/failures.ts";
import { warningText } from "../../summary/judging/findings.ts";
import { outcomeOf } from "../../summary/judging/outcome.ts";
import { partTables } from "../../summary/judging/outliers.ts";
import { bannerOf } from "../../summary/judging/verdict.ts";
import { followsK6 } from "../../summary/k6-conventions.ts";
import { withPointsOf } from "../../summary/live-series.ts";
import { tablesAtOf, withTablesOf } from "../../summary/live-tables.ts";
import { mainOutage, outageText } from "../../summary/outages.ts";
import { factsOf } from "../../summary/rendering/subject.ts";
import { tilesOf } from "../../summary/rendering/tiles.ts";
import { selectZones } from "../../summary/rendering/zones.ts";
import { hasEnded, hasSequence, isFailing } from "../../summary/state.ts";
import { clock, dateText, heading, number, sentence } from "../../summary/words.ts";
import { runPath } from "../base/api.ts";
import { linkTo, useTitle } from "../base/browser.ts";
import { Badge, Empty, Notice, Problems, Tabs, Tile } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { Changes } from "./changes.tsx";
import { Charts } from "./charts.tsx";
import { Accept, Controls, isPaused, RunAgain } from "./controls.tsx";
import { Checks, Failures, Metrics, Slowest, Thresholds } from "./details.tsx";
import { Downloads } from "./downloads.tsx";
import { Logs } from "./logs.tsx";
import { Outliers } from "./outliers.tsx";
import { Statistics, useEarlier } from "./statistics.tsx";
import { Zones } from "./zones.tsx";

/** `run` may differ from the id in the summary, because a stored run whose id was used again has a suffix. */
export function Run({ run, tab = "charts", status }: { run: string; tab?: string | undefined; status: Status }) {
  const { value, error, refresh } = usePoll<Summary>(
    runPath(run),
    1000,
    hasEnded,
    (one) => `?tablesAt=${tablesAtOf(one)}&seriesAfter=${one.seriesCursor ?? ""}`,
    withPointsOf,
  );
  // The rates by endpoint need tables and totals of the same instant.
  const whole = useRef(value);
  if (value?.tablesAtSeconds === undefined) whole.current = value;
  const summary = useMemo(() => value && withTablesOf(whole.current, value), [value]);
  const earlier = useEarlier(whole.current);
  useTitle(summary === null ? run : `${summary.plan}: ${outcomeOf(summary).text}`);
  if (summary === null) return error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />;
  const failed = (summary.failures ?? []).reduce((sum, { count }) => sum + count, 0);
  const crossed = summary.thresholds.filter(isFailing).length;
  const unmet = Object.values(summary.checks).filter(({ fails }) => fails > 0).length;
  const troubled = selectZones(summary).shown.filter(({ problems }) => problems[0]?.tone === "bad").length;
  const parts = partTables(summary).flatMap(({ rows }) => rows);
  const uneven = parts.filter(({ finding }) => finding !== null).length;
  const views: [name: string, view: VNode | undefined, alerts?: number][] = [
    ["Charts", <Charts summary={summary} />],
    ["Statistics", <Statistics summary={whole.current!} earlier={earlier} isOlder={whole.current !== value} />],
    ["Thresholds", summary.thresholds.length > 0 ? <Thresholds summary={summary} /> : undefined, crossed],
    ["Baseline", summary.baseline?.changes && <Changes {...summary.baseline} />, summary.baseline?.worse.length ?? 0],
    ["Zones", summary.zones && <Zones summary={summary} />, troubled],
    ["Instances", parts.length > 0 ? <Outliers summary={summary} /> : undefined, uneven],
    ["Failures", <Failures summary={summary} />, failed],
    ["Traces", summary.slowest && <Slowest summary={summary} />],
    ["Checks", <Checks summary={summary} />, unmet],
    ["Metrics", <Metrics summary={summary} />],
    ["Logs", summary.hasCode || followsK6(summary) ? <Logs run={run} /> : undefined],
    ["Download", <Downloads run={run} summary={summary} />],
  ];
  const offered = views.filter(([, view]) => view !== undefined);
  const [current, view] = offered.find(([name]) => name.toLowerCase() === tab) ?? offered[0]!;
  const tabs = offered.map(([name, , alerts]) => ({
    name,
    link: linkTo("runs", run, name.toLowerCase()),
    isCurrent: name === current,
    alerts: alerts ? number(alerts) : null,
  }));
  return (
    <>
      {hasEnded(summary) && <Verdict summary={summary} />}
      {!hasEnded(summary) && <Outage summary={summary} />}
      <div class="heading">
        <Title summary={summary} />
        {!hasEnded(summary) && !status.readOnly && <Controls summary={summary} changed={refresh} />}
        {!status.readOnly && <Accept run={run} summary={summary} changed={refresh} />}
        {hasEnded(summary) && !status.readOnly && !status.asksOperators && <RunAgain run={run} />}
      </div>
      <Facts summary={summary} />
      {!hasEnded(summary) && <progress aria-label="Progress of the run" value={progressOf(summary)} />}
      {error !== null && <Notice tone="warn">These figures are not current: {error.message}.</Notice>}
      <dl class="tiles">
        {tilesOf(summary).map((tile) => (
          <Tile key={tile.name} {...tile} />
        ))}
      </dl>
      <Warnings summary={summary} failuresLink={current === "Failures" ? null : linkTo("runs", run, "failures")} />
      <Tabs label="Details of the run" tabs={tabs} />
      {view}
    </>
  );
}

function Verdict({ summary }: { summary: Summary }): VNode {
  const { word, tone, headline, reasons } = bannerOf(summary);
  return (
    <div class={`verdict ${tone}`} role="status">
      <p>
        <strong>{word}</strong>: {headline}
      </p>
      {reasons.length > 0 && (
        <ul>
          {reasons.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </div>
  );
}

/** Stands where the verdict will, which then names the outage itself. */
function Outage({ summary }: { summary: Summary }): VNode | null {
  const outage = mainOutage(summary);
  return outage === undefined ? null : (
    <div class={`verdict ${outage.ongoing ? "bad" : "warn"}`} role="status">
      <p>{sentence(outageText(outage, summary))}</p>
    </div>
  );
}

function progressOf({ scenarios }: Summary): number {
  const all = Object.values(scenarios);
  const fractions = all.map(({ progress }) => progress);
  // A scenario that waits for others has no progress of its own, although the run has.
  return hasSequence(scenarios) ? fractions.reduce((sum, one) => sum + one) / all.length : Math.min(1, ...fractions);
}

function Title({ summary }: { summary: Summary }): VNode {
  const { text, tone } = outcomeOf(summary);
  const isLive = !hasEnded(summary) && tone === "";
  return (
    <h1>
      {summary.plan}{" "}
      {isLive && isPaused(summary) ? (
        <Badge text="paused" tone="warn" />
      ) : (
        <Badge text={text} tone={isLive ? "live" : tone} />
      )}
    </h1>
  );
}

function Facts({ summary }: { summary: Summary }): VNode {
  const { startedAt, durationSeconds, plannedSeconds } = summary;
  const length = plannedSeconds === undefined || hasEnded(summary) ? "" : ` of ${clock(plannedSeconds)}`;
  const time = `${clock(durationSeconds)}${length}${startedAt === null ? "" : ` from ${dateText(startedAt)}`}`;
  return (
    <dl class="facts">
      {factsOf(summary).map(([label, entries]) => (
        <div key={label}>
          <dt class="faint">{heading(label)}</dt>
          {(label === "time" ? [time] : entries).map((text) => (
            <dd key={text}>{text}</dd>
          ))}
        </div>
      ))}
    </dl>
  );
}

/** Shows the run's warnings, except for load changes, which the charts already mark, and the outage at the top. */
function Warnings({ summary, failuresLink }: { summary: Summary; failuresLink: string | null }): VNode | null {
  const outage = hasEnded(summary) ? undefined : mainOutage(summary);
  const shown = outage && outageText(outage, summary);
  const warnings = bannerOf(summary).warnings.filter(({ topic, text }) => topic !== "load changed" && text !== shown);
  const failure = failuresLink === null ? undefined : summary.failures?.[0];
  if (warnings.length === 0 && failure === undefined) return null;
  return (
    <ul class="notice problems warn">
      {warnings.map((warning) => (
        <li key={warningText(warning)}>{sentence(warningText(warning))}</li>
      ))}
      {failure !== undefined && (
        <li>
          Most failures: <a href={failuresLink!}>{causeOf(failure)}</a> at {failure.name}
        </li>
      )}
    </ul>
  );
}
