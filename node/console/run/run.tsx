// Shows one run: its state, controls, key figures and warnings, and a tab for each kind of detail.

import { h, type VNode } from "preact";
import { useMemo, useRef } from "preact/hooks";
import type { Status } from "../../common/console-api.ts";
import type { Summary } from "../../core/summary-type.ts";
import { commonClause } from "../../summary/examples.ts";
import { causeOf, mainRequestFailure, otherFailuresOf } from "../../summary/failures.ts";
import { outcomeOf } from "../../summary/judging/outcome.ts";
import { partTables } from "../../summary/judging/outliers.ts";
import { bannerOf } from "../../summary/judging/verdict.ts";
import { followsK6 } from "../../summary/k6-conventions.ts";
import { withPointsOf } from "../../summary/live-series.ts";
import { tablesAtOf, withTablesOf } from "../../summary/live-tables.ts";
import { currentPeriod, periodBrief } from "../../summary/periods.ts";
import { endlessWarning, waitingText } from "../../summary/queued.ts";
import { drawGrafanaLink } from "../../summary/rendering/grafana.ts";
import { drawHappenings, drawNotes } from "../../summary/rendering/notes.ts";
import { factsOf } from "../../summary/rendering/subject.ts";
import { tilesOf } from "../../summary/rendering/tiles.ts";
import { selectZones } from "../../summary/rendering/zones.ts";
import { runName } from "../../summary/run-name.ts";
import { rowName } from "../../summary/selection.ts";
import { withSameCause } from "../../summary/shared-causes.ts";
import { hasEnded, hasSequence, isFailing } from "../../summary/state.ts";
import { clock, dateText, heading, number, sentence } from "../../summary/words.ts";
import { runPath } from "../base/api.ts";
import { linkTo, useTitle } from "../base/browser.ts";
import { Badge, Empty, Notice, Problems, Tabs, Tile } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { joinedRuns } from "../base/start.ts";
import { Changes } from "./changes.tsx";
import { Charts } from "./charts.tsx";
import { Accept, Controls, isPaused, RunAgain } from "./controls.tsx";
import { Checks, Failures, Metrics, Slowest, Thresholds } from "./details.tsx";
import { Downloads } from "./downloads.tsx";
import { Logs } from "./logs.tsx";
import { Outliers } from "./outliers.tsx";
import { Statistics, useEarlier } from "./statistics.tsx";
import { Vitals } from "./vitals.tsx";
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
  useTitle(summary === null ? run : `${runName(summary)}: ${outcomeOf(summary).text}`);
  if (summary === null) return error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />;
  const failuresLink = tab === "failures" ? null : linkTo("runs", run, "failures");
  const account = <Account summary={summary} failuresLink={failuresLink} />;
  const { baseline, targets = [] } = summary;
  const access = { run, isReadOnly: status.readOnly };
  const unmet = Object.values(summary.checks).filter(({ fails }) => fails > 0).length;
  const troubled = selectZones(summary).shown.filter(({ problems }) => problems[0]?.tone === "bad").length;
  const parts = partTables(summary).flatMap(({ rows }) => rows);
  const uneven = parts.filter(({ finding }) => finding !== null).length;
  const views: [name: string, view: VNode | undefined, alerts?: number | string][] = [
    ["Charts", <Charts summary={summary} account={account} />],
    ["Statistics", <Statistics summary={whole.current!} earlier={earlier} isOlder={whole.current !== value} />],
    ["Pages", summary.browser?.pages.length ? <Vitals summary={summary} /> : undefined],
    ["Thresholds", summary.thresholds[0] && <Thresholds summary={summary} />, crossedIn(summary)],
    ["Baseline", baseline?.changes && <Changes {...baseline} targets={targets} />, baseline?.worse.length ?? 0],
    ["Zones", summary.zones && <Zones summary={summary} />, troubled],
    ["Instances", parts.length > 0 ? <Outliers summary={summary} /> : undefined, uneven],
    ["Failures", <Failures summary={summary} access={access} />, failureCountText(summary)],
    ["Traces", summary.slowest && <Slowest summary={summary} />],
    ["Checks", <Checks summary={summary} />, unmet],
    ["Metrics", <Metrics summary={summary} />],
    ["Logs", summary.hasCode || followsK6(summary) ? <Logs run={run} /> : undefined],
    ["Download", <Downloads {...access} summary={summary} />],
  ];
  const offered = views.filter(([, view]) => view !== undefined);
  const [current, view] = offered.find(([name]) => name.toLowerCase() === tab) ?? offered[0]!;
  const tabs = offered.map(([name, , alerts]) => ({
    name,
    link: linkTo("runs", run, name.toLowerCase()),
    isCurrent: name === current,
    alerts: !alerts ? null : typeof alerts === "string" ? alerts : number(alerts),
  }));
  return (
    <>
      {hasEnded(summary) && <Verdict summary={summary} />}
      <CurrentPeriod summary={summary} />
      <div class="heading">
        <Title summary={summary} isKnown={error?.status !== 404} />
        {drawGrafanaLink<VNode>(h, summary.grafanaLink)}
        {!hasEnded(summary) && !status.readOnly && <Controls summary={summary} changed={refresh} />}
        {!status.readOnly && <Accept run={run} summary={summary} changed={refresh} />}
        {hasEnded(summary) && !status.readOnly && !status.asksOperators && <RunAgain run={run} />}
      </div>
      {!hasEnded(summary) && <progress aria-label="Progress of the run" value={progressOf(summary)} />}
      <Notices run={run} summary={summary} />
      {error !== null && <Notice tone="warn">These figures are not current: {error.message}.</Notice>}
      <dl class="tiles">
        {tilesOf(summary).map((tile) => (
          <Tile key={tile.name} {...tile} />
        ))}
      </dl>
      <Tabs label="Details of the run" tabs={tabs} />
      {view}
      {current !== "Charts" && account}
    </>
  );
}

const crossedIn = ({ thresholds }: Summary): number => thresholds.filter(isFailing).length;

function Verdict({ summary }: { summary: Summary }): VNode {
  const { word, tone, headline } = bannerOf(summary);
  return (
    <div class={`verdict ${tone}`} role="status">
      <p>
        <strong>{word}</strong>: {headline}
      </p>
    </div>
  );
}

/** Stands where the verdict will. A period that is over is only listed below the charts. */
function CurrentPeriod({ summary }: { summary: Summary }): VNode | null {
  const period = currentPeriod(summary);
  return period === undefined ? null : (
    <div class="verdict bad" role="status">
      <p>{sentence(periodBrief(period, summary))}</p>
    </div>
  );
}

function Notices({ run, summary }: { run: string; summary: Summary }): VNode {
  const [waiting, warning] = [waitingText(summary), endlessWarning(summary.queued)];
  const losesTime = !hasEnded(summary) && isPaused(summary) && summary.plannedSeconds !== undefined;
  return (
    <>
      {joinedRuns.has(run) && (
        <Notice tone="warn">No new run was started, because this plan already had this one.</Notice>
      )}
      {waiting && <Notice>The run is {waiting}.</Notice>}
      {waiting && warning !== null && <Notice tone="warn">{sentence(warning)}</Notice>}
      {losesTime && <Notice tone="warn">The run's time goes on, and the load of the pause is not sent later.</Notice>}
    </>
  );
}

function progressOf({ scenarios }: Summary): number {
  const all = Object.values(scenarios);
  const fractions = all.map(({ progress }) => progress);
  // A scenario that waits for others has no progress of its own, although the run has.
  return hasSequence(scenarios) ? fractions.reduce((sum, one) => sum + one) / all.length : Math.min(1, ...fractions);
}

/** `isKnown` is false if the agents have restarted without the run, which is then no longer going on. */
function Title({ summary, isKnown }: { summary: Summary; isKnown: boolean }): VNode {
  const { text, tone } =
    isKnown || hasEnded(summary) ? outcomeOf(summary) : ({ text: "interrupted", tone: "bad" } as const);
  const isLive = !hasEnded(summary) && tone === "";
  return (
    <h1>
      {runName(summary)}{" "}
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

/** Says in words how the run went, and what it tested. */
function Account({ summary, failuresLink }: { summary: Summary; failuresLink: string | null }): VNode {
  const failure = failuresLink === null ? undefined : (mainRequestFailure(summary) ?? summary.failures?.[0]);
  return (
    <>
      {drawHappenings<VNode>(h, summary)}
      {drawNotes<VNode>(h, summary, "load changed")}
      {failure !== undefined && (
        <Notice tone="warn">
          Most failures: <a href={failuresLink!}>{causeOf(failure)}</a> at {rowName(failure.name, summary)}
          {commonClause(withSameCause(failure, summary.failures))}
        </Notice>
      )}
      <Facts summary={summary} />
    </>
  );
}

/** Gives the same numbers as the tile of failures. */
function failureCountText(summary: Summary): string {
  return [summary.requests.failed, otherFailuresOf(summary)]
    .filter((count) => count > 0)
    .map(number)
    .join(" + ");
}
