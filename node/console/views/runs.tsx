// Lists the swarm's runs with their verdicts, and lets the user choose two to compare.

import { h, type VNode } from "preact";
import { useState } from "preact/hooks";
import { printable } from "../../common/printable.ts";
import type { Queued } from "../../core/summary-type.ts";
import { duration, percent } from "../../summary/format.ts";
import type { Outcome } from "../../summary/judging/outcome.ts";
import { waitingText } from "../../summary/queued.ts";
import { drawGrafanaLink } from "../../summary/rendering/grafana.ts";
import { runName, testName } from "../../summary/run-name.ts";
import { clock, dateText } from "../../summary/words.ts";
import { linkTo, useTitle } from "../base/browser.ts";
import { Badge, Empty, Problems } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { type Column, figures, Table } from "../base/table.tsx";

/** An entry of GET /api/v1/runs. The optional fields are those of a run that has ended. */
export interface RunEntry {
  readonly run: string;
  readonly plan: string;
  readonly state: string;
  readonly startsAt: string | null;
  readonly factor: number;
  readonly owner?: string;
  readonly queued?: Queued;
  readonly awaitsUpgradeOf?: string[];
  readonly target?: string;
  readonly request?: string;
  readonly label?: string;
  readonly outcome?: Outcome;
  readonly durationSeconds?: number;
  readonly requests?: number;
  readonly failed?: number;
  readonly p95?: number;
}

/** The list first shows `FIRST_RUNS` runs. `MAX_RUNS` is the most that an agent returns. */
const [FIRST_RUNS, MAX_RUNS] = [100, 5000];

export const isActive = ({ state }: RunEntry): boolean => state === "scheduled" || state === "running";

const outcomeText = (entry: RunEntry): string =>
  isActive(entry) && entry.factor === 0 ? "paused" : (entry.outcome?.text ?? waitingText(entry) ?? entry.state);

export function RunLink({ run, name }: { run: string; name: string }): VNode {
  return (
    <>
      <div>{printable(name)}</div>
      <a href={linkTo("runs", run)}>
        <small>{run}</small>
      </a>
    </>
  );
}

const COLUMNS: Column<RunEntry>[] = [
  {
    title: "Run",
    kind: "wide",
    value: (entry) => `${runName(entry)} ${entry.run}`,
    cell: (entry) => <RunLink run={entry.run} name={runName(entry)} />,
  },
  {
    title: "Verdict",
    kind: "text",
    value: outcomeText,
    cell: (entry) => <Badge text={outcomeText(entry)} tone={isActive(entry) ? "live" : (entry.outcome?.tone ?? "")} />,
  },
  {
    title: "Started",
    value: ({ startsAt }) => startsAt,
    cell: ({ startsAt }) => startsAt && dateText(startsAt),
  },
  figures("Duration", ({ durationSeconds }) => durationSeconds ?? null, clock),
  { title: "Requests", value: ({ requests }) => requests ?? null },
  figures("Failures", ({ requests, failed = 0 }) => (requests ? failed / requests : null), percent),
  figures("p95", ({ p95 }) => p95 || null, duration),
  { title: "Target", kind: "text", value: ({ target }) => target ?? null },
  { title: "Owner", kind: "text", value: ({ owner }) => owner ?? null },
];

function TrendLinks({ runs }: { runs: readonly RunEntry[] }): VNode | null {
  const ended = runs.filter((entry) => !isActive(entry));
  const tests = [...Map.groupBy(ended, testName)].filter(([, all]) => all.length > 1);
  if (tests.length === 0) return null;
  return (
    <p class="controls">
      <span class="faint">Trend of</span>
      {tests.map(([test]) => (
        <a key={test} href={linkTo("trend", test)}>
          {test}
        </a>
      ))}
    </p>
  );
}

export function Runs({ grafanaHome }: { grafanaHome: string | undefined }): VNode {
  const [limit, setLimit] = useState(FIRST_RUNS);
  const { value, error } = usePoll<{ runs: RunEntry[] }>(`runs?limit=${limit}`, 3000);
  const [chosen, setChosen] = useState<readonly string[]>([]);
  useTitle("Runs");
  if (value === null) return error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />;
  const { runs } = value;
  const toggle = (run: string) =>
    setChosen(chosen.includes(run) ? chosen.filter((one) => one !== run) : [...chosen.slice(-1), run]);
  const choice: Column<RunEntry> = {
    title: "Compare",
    kind: "text",
    value: ({ run }) => Number(!chosen.includes(run)),
    cell: ({ run }) => (
      <input
        type="checkbox"
        aria-label={`Compare ${run}`}
        checked={chosen.includes(run)}
        onChange={() => toggle(run)}
      />
    ),
  };
  // The list has the newest run first, and the older one is the baseline.
  const pair = runs.flatMap(({ run }) => (chosen.includes(run) ? [run] : [])).reverse();
  return (
    <>
      <div class="heading">
        <h1>Runs</h1>
        {drawGrafanaLink<VNode>(h, grafanaHome)}
        {runs.length > 1 && (
          <div class="controls">
            {pair.length < 2 && <span class="faint">Tick two runs to compare them.</span>}
            <button
              type="button"
              disabled={pair.length < 2}
              onClick={() => (location.hash = linkTo("compare", ...pair))}
            >
              Compare
            </button>
          </div>
        )}
      </div>
      {runs.length === 0 && (
        <Empty>
          There are no runs yet. <a href={linkTo("new")}>Start one</a>.
        </Empty>
      )}
      <TrendLinks runs={runs} />
      <Table
        title="Newest first"
        rows={runs}
        keyOf={({ run }) => run}
        columns={[runs.length > 1 && choice, ...COLUMNS]}
      />
      {runs.length >= limit && limit < MAX_RUNS && (
        <button type="button" onClick={() => setLimit(MAX_RUNS)}>
          Load older runs
        </button>
      )}
    </>
  );
}
