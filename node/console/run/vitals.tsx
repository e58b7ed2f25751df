// Shows the Web Vitals of each page.

import type { VNode } from "preact";
import type { BrowserPage, Summary } from "../../core/summary-type.ts";
import { VITALS } from "../../metrics/series/vitals.ts";
import { pageName, selectPages, vitalCell, VITALS_NOTE, VITALS_TITLE } from "../../summary/rendering/vitals.ts";
import { type Column, Table } from "../base/table.tsx";

export function Vitals({ summary }: { summary: Summary }): VNode {
  const figures = VITALS.map((vital): Column<BrowserPage> => ({
    title: vital.toUpperCase(),
    value: (page) => page[vital]?.["p(75)"] ?? null,
    cell(page) {
      const { text, tone } = vitalCell(page, vital);
      return <span class={tone ?? ""}>{text}</span>;
    },
  }));
  return (
    <>
      <Table<BrowserPage>
        title={VITALS_TITLE}
        rows={selectPages(summary).shown}
        keyOf={({ name }) => name}
        columns={[
          { title: "Page", kind: "wide", value: (page) => pageName(page, summary) },
          { title: "Views", value: ({ views }) => views },
          ...figures,
        ]}
      />
      <p class="faint table-note">{VITALS_NOTE}</p>
    </>
  );
}
