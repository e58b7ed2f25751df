// Shows the examples of failures and the slowest requests. A click opens the headers, the bodies and a curl command.

import { h, type VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Exchanges, RecordedExchange } from "../../common/exchange-schema.ts";
import { printable } from "../../common/printable.ts";
import type { Example, Summary } from "../../core/summary-type.ts";
import { exchangeLines, exchangeOf } from "../../summary/exchanges.ts";
import { duration } from "../../summary/format.ts";
import { curlOf } from "../../summary/rendering/curl.ts";
import { drawExample } from "../../summary/rendering/example.ts";
import { rowName } from "../../summary/selection.ts";
import { fetchText, problemsOf, runPath } from "../base/api.ts";
import { Problems } from "../base/parts.tsx";
import { figures, Table } from "../base/table.tsx";

/** `run` is the run's id in the API. */
export interface RunAccess {
  readonly run: string;
  readonly isReadOnly: boolean;
}

export function OpenableExample({ example, access }: { example: Example; access: RunAccess }): VNode {
  const [isOpen, setOpen] = useState(false);
  const facts = drawExample<VNode>(h, example);
  if (example.url === undefined) return facts;
  const forbidden = <p class="faint">A read-only token may not see headers and bodies.</p>;
  return (
    <details class="exchange" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{facts}</summary>
      {isOpen && (access.isReadOnly ? forbidden : <FetchedExchange example={example} run={access.run} />)}
    </details>
  );
}

function FetchedExchange({ example, run }: { example: Example; run: string }): VNode {
  const [result, setResult] = useState<{ exchanges: Exchanges } | { error: unknown } | null>(null);
  useEffect(() => {
    // The curl command needs the control characters that `parsed` escapes. Whatever shows a text escapes it itself.
    fetchText(`${runPath(run)}/exchanges`)
      .then((text) => JSON.parse(text))
      .then(setResult, (error: unknown) => setResult({ error }));
  }, [run]);
  if (result === null) return <p class="faint">Loading…</p>;
  if ("error" in result) return <Problems problems={problemsOf(result.error)} />;
  const exchange = exchangeOf(example, result.exchanges);
  if (exchange !== undefined) return <Exchange example={example} exchange={exchange} />;
  return <p class="faint">Its headers and bodies were not kept, as with --no-samples.</p>;
}

function Exchange({ example, exchange }: { example: Example; exchange: RecordedExchange }): VNode {
  const [request, response] = exchangeLines(example, exchange);
  const { command, notes } = curlOf(example, exchange);
  return (
    <>
      <pre>{request.join("\n")}</pre>
      <pre>{response.join("\n")}</pre>
      {command !== null && <p>To repeat it:</p>}
      {command !== null && <pre class="command">{command}</pre>}
      {notes.map((note) => (
        <p key={note} class="faint">
          Note: {printable(note)}.
        </p>
      ))}
    </>
  );
}

type Slow = NonNullable<Summary["slowestRequests"]>[number];

export function SlowestRequests({ summary, access }: { summary: Summary; access: RunAccess }): VNode {
  return (
    <Table<Slow>
      title="Slowest requests"
      rows={summary.slowestRequests ?? []}
      keyOf={({ id }) => id}
      columns={[
        figures("Duration", ({ durationMs }) => durationMs ?? null, duration),
        {
          title: "Name",
          kind: "text",
          value: ({ name }) => name,
          cell: ({ name }) => <span class="name">{rowName(name, summary)}</span>,
        },
        {
          title: "Request",
          kind: "wide",
          value: ({ url }) => url ?? null,
          cell: (example) => <OpenableExample example={example} access={access} />,
        },
      ]}
    />
  );
}
