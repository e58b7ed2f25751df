// Defines the API routes that list current and stored runs, return the plan of a run, and store its verdict.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { MAX_HISTORY_RUNS } from "../agent/config/config.ts";
import type { Judgement } from "../agent/history/stored-run.ts";
import { usageError } from "../common/errors.ts";
import { NOT_FOR_READ_ONLY } from "./access/authentication.ts";
import { RUN_PARAMS } from "./runs.ts";

const LIST_QUERY = {
  type: "object",
  properties: {
    limit: {
      type: "integer",
      minimum: 1,
      maximum: MAX_HISTORY_RUNS,
      default: 100,
      description: "Stored runs are added until the list has this length",
    },
    stored: { type: "boolean", default: true, description: "With false, the list has no stored runs and no verdicts" },
  },
} as const;

export function historyRoutes(server: FastifyInstance, agent: () => Agent): void {
  const list = "List the runs that the swarm remembers and its stored runs, the latest start first";
  server.get<{ Querystring: { limit: number; stored: boolean } }>(
    "/api/v1/runs",
    { schema: { summary: list, querystring: LIST_QUERY } },
    async ({ query }) => ({
      runs: await (query.stored ? agent().results.runsWithHistory(query.limit) : agent().results.gatheredRuns()),
    }),
  );
  const plan = "Get a run's plan with its credentials masked; one may be overlooked, so a read-only token is refused";
  server.get<{ Params: { run: string } }>(
    "/api/v1/runs/:run/plan",
    { schema: { summary: plan, params: RUN_PARAMS }, config: NOT_FOR_READ_ONLY },
    async ({ params }) => ({ plan: await agent().results.plan(params.run) }),
  );
  const verdict = "Store a command's verdict with a run that has ended; a run keeps its first verdict";
  server.put<{ Params: { run: string } }>(
    "/api/v1/runs/:run/verdict",
    { schema: { summary: verdict, params: RUN_PARAMS } },
    async ({ params, body }) => {
      const { run, outcome, baseline } = await agent().results.judge(params.run, await verdictIn(String(body ?? "")));
      return { run, outcome, baseline };
    },
  );
  server.post<{ Params: { run: string } }>(
    "/api/v1/runs/:run/accept",
    { schema: { summary: "Make a run the first baseline of a new level", params: RUN_PARAMS } },
    async ({ params }) => ({ run: (await agent().results.judge(params.run, { accepted: true })).run, accepted: true }),
  );
}

/** Throws USAGE unless the body has an `outcome`, and at most `baseline` and `observed` besides. */
async function verdictIn(body: string): Promise<Judgement> {
  const [v, { BASELINE, GIVEN_OUTCOME, OBSERVED }] = await Promise.all([
    import("valibot"),
    import("../common/summary-schema.ts"),
  ]);
  const verdict = v.strictObject({
    outcome: GIVEN_OUTCOME,
    baseline: v.exactOptional(BASELINE),
    observed: v.exactOptional(OBSERVED),
  });
  const read = v.safeParse(v.pipe(v.string(), v.parseJson(), verdict), body);
  if (read.success) return read.output;
  const message = `the body is no verdict: ${v.getDotPath(read.issues[0]) ?? "its JSON"} is missing or invalid`;
  throw usageError(message, 'send the fields "outcome" and "baseline" of a summary');
}
