// Offers the results of a run as files.

import type { VNode } from "preact";
import type { Summary } from "../../core/summary-type.ts";
import { hasExamples } from "../../summary/examples.ts";
import { hasEnded } from "../../summary/state.ts";
import { runPath, urlOf } from "../base/api.ts";
import { Notice } from "../base/parts.tsx";
import type { RunAccess } from "./examples.tsx";

const FORMATS = [
  ["html", "HTML report", "One page with charts, which needs no script and no network."],
  ["csv", "Requests as CSV", "One row for each endpoint, for a spreadsheet."],
  ["series-csv", "History as CSV", "One row for each point of the charts."],
  ["failures-csv", "Failures as CSV", "One row for each cause of failure."],
  ["json", "JSON summary", "Every figure. The commands report and compare read it."],
  ["junit", "JUnit XML", "Thresholds and checks as test cases, for a CI server."],
  ["markdown", "Markdown", "A short report for a pull request."],
] as const;

const HAR = [
  "exchanges?format=har",
  "Examples as HAR",
  "The failed and the slowest requests, with headers and bodies.",
];

export function Downloads({ run, isReadOnly, summary }: RunAccess & { summary: Summary }): VNode {
  const hasHar = !isReadOnly && (hasExamples(summary) || summary.slowestRequests !== undefined);
  const files = [
    ...FORMATS.map(([format, ...texts]) => [`download?format=${format}`, ...texts]),
    ...(hasHar ? [HAR] : []),
  ];
  return (
    <>
      {!hasEnded(summary) && <Notice>The run has not ended, so a download has the results so far.</Notice>}
      <ul class="downloads">
        {files.map(([path, name, purpose]) => (
          <li key={path} class="card">
            <a href={urlOf(`${runPath(run)}/${path}`)} download>
              {name}
            </a>
            <p class="faint">{purpose}</p>
          </li>
        ))}
      </ul>
    </>
  );
}
