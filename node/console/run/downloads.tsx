// Offers the results of a run as files.

import type { VNode } from "preact";
import type { Summary } from "../../core/summary-type.ts";
import { hasEnded } from "../../summary/state.ts";
import { runPath, urlOf } from "../base/api.ts";
import { Notice } from "../base/parts.tsx";

const FORMATS = [
  ["html", "HTML report", "One page with charts, which needs no script and no network."],
  ["csv", "Requests as CSV", "One row for each endpoint, for a spreadsheet."],
  ["series-csv", "History as CSV", "One row for each point of the charts."],
  ["failures-csv", "Failures as CSV", "One row for each cause of failure."],
  ["json", "JSON summary", "Every figure. The commands report and compare read it."],
  ["junit", "JUnit XML", "Thresholds and checks as test cases, for a CI server."],
  ["markdown", "Markdown", "A short report for a pull request."],
] as const;

export function Downloads({ run, summary }: { run: string; summary: Summary }): VNode {
  return (
    <>
      {!hasEnded(summary) && <Notice>The run has not ended, so a download has the results so far.</Notice>}
      <ul class="downloads">
        {FORMATS.map(([format, name, purpose]) => (
          <li key={format} class="card">
            <a href={urlOf(`${runPath(run)}/download?format=${format}`)} download>
              {name}
            </a>
            <p class="faint">{purpose}</p>
          </li>
        ))}
      </ul>
    </>
  );
}
