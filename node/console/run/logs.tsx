// Shows what a run's script has logged on all agents.

import type { VNode } from "preact";
import { runPath } from "../base/api.ts";
import { Empty } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { Table } from "../base/table.tsx";

interface Line {
  readonly atMs: number;
  readonly agent: string;
  readonly level: string;
  readonly text: string;
}

export function Logs({ run }: { run: string }): VNode {
  const { value, error } = usePoll<{ lines: Line[] }>(`${runPath(run)}/logs`, 2000, () => true);
  if (error?.status === 404) return <Empty>The log of a run is not kept when the agents restart.</Empty>;
  if (value === null) return <Empty>Loading…</Empty>;
  if (value.lines.length === 0) return <Empty>The script has logged nothing.</Empty>;
  return (
    <Table
      title="Log, newest first"
      rows={value.lines.map((line, index) => ({ ...line, index })).reverse()}
      keyOf={({ index }) => String(index)}
      columns={[
        { title: "Time", value: ({ atMs }) => atMs, cell: ({ atMs }) => new Date(atMs).toLocaleTimeString() },
        { title: "Agent", kind: "text", value: ({ agent }) => agent },
        { title: "Level", kind: "text", value: ({ level }) => level },
        { title: "Message", kind: "wide", value: ({ text }) => text, cell: ({ text }) => <code>{text}</code> },
      ]}
    />
  );
}
