// Defines the route that sends a run's summary as a file, in one of the formats that the command line writes.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import type { Summary } from "../core/summary-type.ts";
import { RUN_PARAMS } from "./runs.ts";

interface Format {
  readonly ending: string;
  readonly type: string;
  render(summary: Summary): Promise<string>;
}

const FORMATS: Readonly<Record<string, Format>> = {
  html: {
    ending: ".html",
    type: "text/html",
    render: async (summary) => (await import("../summary/page.ts")).summaryPage(summary, null, true),
  },
  json: { ending: ".json", type: "application/json", render: async (summary) => `${JSON.stringify(summary)}\n` },
  csv: csvFormat("-requests.csv", "csv"),
  "series-csv": csvFormat("-series.csv", "seriesCsv"),
  "failures-csv": csvFormat("-failures.csv", "failuresCsv"),
  junit: {
    ending: ".xml",
    type: "application/xml",
    render: async (summary) => (await import("../summary/junit.ts")).junit(summary),
  },
  markdown: {
    ending: ".md",
    type: "text/markdown",
    render: async (summary) => (await import("../summary/markdown.ts")).markdown(summary),
  },
};

function csvFormat(ending: string, name: "csv" | "seriesCsv" | "failuresCsv"): Format {
  return { ending, type: "text/csv", render: async (summary) => (await import("../summary/csv.ts"))[name](summary) };
}

export function downloadRoute(server: FastifyInstance, agent: () => Agent): void {
  const format = { type: "string", enum: Object.keys(FORMATS) };
  const querystring = { type: "object", properties: { format }, required: ["format"] };
  server.get<{ Params: { run: string }; Querystring: { format: string } }>(
    "/api/v1/runs/:run/download",
    { schema: { summary: "Get a run's summary as a file", params: RUN_PARAMS, querystring } },
    async ({ params, query }, reply) => {
      const { ending, type, render } = FORMATS[query.format]!;
      const summary = await agent().summary(params.run);
      const name = summary.run.replace(/[^\w.-]/g, "_") + ending;
      return reply
        .type(`${type}; charset=utf-8`)
        .headers({ "content-disposition": `attachment; filename="${name}"`, "x-content-type-options": "nosniff" })
        .send(await render(summary));
    },
  );
}
