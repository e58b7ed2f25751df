// Defines the API route that returns the headers and bodies of a run's examples.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { failureReportOf } from "../summary/failure-report.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { sendFile } from "./downloads.ts";
import { RUN_PARAMS } from "./runs.ts";

const HAR = { ending: ".har", type: "application/json" };

export function exchangesRoute(server: FastifyInstance, agent: () => Agent): void {
  const summary = "Get the masked headers and bodies of a run's examples; a read-only token is refused";
  const format = { type: "string", enum: ["har"], description: "Sends the examples as a HAR file instead" };
  const querystring = { type: "object", properties: { format } };
  server.get<{ Params: { run: string }; Querystring: { format?: "har" } }>(
    "/api/v1/runs/:run/exchanges",
    { schema: { summary, params: RUN_PARAMS, querystring }, config: NOT_FOR_READ_ONLY },
    async ({ params: { run }, query }, reply) => {
      if (query.format === undefined) return { exchanges: await agent().results.exchanges(run) };
      const { har } = await import("../summary/rendering/har.ts");
      const report = failureReportOf(await agent().results.summary(run), await agent().results.exchanges(run));
      return sendFile(reply, report.run, HAR, har(report));
    },
  );
}
