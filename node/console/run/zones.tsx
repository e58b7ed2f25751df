// Shows the results of a run by zone.

import type { VNode } from "preact";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { selectZones, zoneColumns, type ZoneRow } from "../../summary/rendering/zones.ts";
import { heading } from "../../summary/words.ts";
import { Bar } from "../base/parts.tsx";
import { type Column, Table } from "../base/table.tsx";

export function Zones({ summary }: { summary: Summary }): VNode {
  const named = ({ label, problems }: ZoneRow) => (
    <>
      {printable(label)}
      {problems.map(({ tone, text }, i) => (
        <p key={i}>
          <span class={tone}>{printable(text)}</span>
        </p>
      ))}
    </>
  );
  const figures = zoneColumns(summary, ["med", "p(95)", "p(99)", "max"]).map(
    ({ title, value, text }): Column<ZoneRow> => {
      if (title === "count") return { title: "Count", value };
      const bar = (row: ZoneRow) => (
        <Bar fraction={row.relativeP95} text={text(row)} tone={row.problems[0]?.tone ?? ""} />
      );
      return {
        title: heading(title),
        value,
        cell: title === "p(95)" ? bar : text,
      };
    },
  );
  return (
    <Table<ZoneRow>
      title="Zones"
      rows={selectZones(summary).shown}
      keyOf={({ name }) => name}
      columns={[{ title: "Zone", kind: "wide", value: ({ label }) => label, cell: named }, ...figures]}
    />
  );
}
