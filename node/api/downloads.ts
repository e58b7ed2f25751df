// Defines the route that sends a run's summary as a file, in one of the formats that the command line writes.

import type { FastifyInstance, FastifyReply } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { RENDERERS } from "../summary/rendering/renderers.ts";
import { RUN_PARAMS } from "./runs.ts";

const FILES = {
  html: { ending: ".html", type: "text/html" },
  json: { ending: ".json", type: "application/json" },
  csv: { ending: "-requests.csv", type: "text/csv" },
  "series-csv": { ending: "-series.csv", type: "text/csv" },
  "failures-csv": { ending: "-failures.csv", type: "text/csv" },
  junit: { ending: ".xml", type: "application/xml" },
  markdown: { ending: ".md", type: "text/markdown" },
};

export function downloadRoute(server: FastifyInstance, agent: () => Agent): void {
  const format = { type: "string", enum: Object.keys(FILES) };
  const querystring = { type: "object", properties: { format }, required: ["format"] };
  server.get<{ Params: { run: string }; Querystring: { format: keyof typeof FILES } }>(
    "/api/v1/runs/:run/download",
    { schema: { summary: "Get a run's summary as a file", params: RUN_PARAMS, querystring } },
    async ({ params, query }, reply) => {
      const summary = await agent().results.summary(params.run);
      const text =
        query.format === "json" ? `${JSON.stringify(summary)}\n` : await RENDERERS[query.format](summary, true);
      return sendFile(reply, summary.run, FILES[query.format], text);
    },
  );
}

/** Sends a text that a browser saves under the run's name. */
export function sendFile(
  reply: FastifyReply,
  run: string,
  { ending, type }: typeof FILES.json,
  text: string,
): FastifyReply {
  const name = run.replace(/[^\w.-]/g, "_") + ending;
  return reply
    .type(`${type}; charset=utf-8`)
    .headers({ "content-disposition": `attachment; filename="${name}"`, "x-content-type-options": "nosniff" })
    .send(text);
}
