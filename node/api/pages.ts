// Serves the HTML pages: an overview of the swarm and its runs, and a report for each run.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { printable } from "../common/printable.ts";
import { withoutSamples } from "../summary/failures.ts";
import { percent } from "../summary/format.ts";
import { html } from "../summary/markup.ts";
import { bad, pageOf, table } from "../summary/page-parts.ts";
import { summaryPage } from "../summary/page.ts";
import { RUN_PARAMS } from "./runs.ts";

const HTML = "text/html; charset=utf-8";

/** Pages reload at this interval. Each reload of a report queries the whole swarm, so a shorter one would cost more. */
const REFRESH_S = 5;

/** Tables are cut off at this many rows. Rendering thousands would block the main thread and delay lease renewals. */
const MAX_ROWS = 100;

const REPORT_QUERY = {
  type: "object",
  properties: { samples: { type: "string", enum: ["yes", "no"], description: "With no, failures have no samples" } },
} as const;

const NO_QUORUM = "no quorum: this agent cannot reach a majority of the swarm";

export function pageRoutes(server: FastifyInstance, agent: () => Agent): void {
  const summary = "Show this agent, its swarm and its runs, as plain text or as HTML for browsers";
  server.get("/", { schema: { summary } }, async ({ headers }, reply) => {
    if (headers.accept?.includes("text/html")) return reply.type(HTML).send(frontPage(agent()));
    return reply.type("text/plain; charset=utf-8").send(frontText(agent()));
  });

  const report = "Show a run's summary as an HTML page that reloads while the run is active";
  server.get<{ Params: { run: string }; Querystring: { samples?: string } }>(
    "/api/v1/runs/:run/report.html",
    { schema: { summary: report, params: RUN_PARAMS, querystring: REPORT_QUERY } },
    async ({ params, query }, reply) => {
      const whole = await agent().summary(params.run);
      return reply.type(HTML).send(summaryPage(query.samples === "no" ? withoutSamples(whole) : whole, REFRESH_S));
    },
  );
}

function frontText(agent: Agent): string {
  const names = agent.members().map(({ name, state }) => (state === "unreachable" ? `${name} (unreachable)` : name));
  const lines = [
    `loadswarm agent ${agent.member}`,
    `swarm of ${names.length}: ${names.join(", ")}`,
    ...(agent.hasQuorum() ? [] : [NO_QUORUM]),
    "",
    "API: /api/v1/openapi.json",
  ];
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function frontPage(agent: Agent): string {
  const members = agent.members();
  const runs = agent.runs();
  const self = members.find(({ id }) => id === agent.member)?.name ?? agent.member;
  const runRows = runs
    .slice(0, MAX_ROWS)
    .map(({ run, plan, state, startsAt }) => [
      html`<a href="/api/v1/runs/${encodeURIComponent(run)}/report.html">${run}</a>`,
      plan,
      state,
      startsAt ?? "-",
    ]);
  // Unreachable members come first, so that a long table cannot cut them off.
  const memberRows = members
    .toSorted((a, b) => Number(b.state === "unreachable") - Number(a.state === "unreachable"))
    .slice(0, MAX_ROWS)
    .map(({ name, zone, state, share }) => [
      name,
      zone || "-",
      state === "unreachable" ? bad(state) : state,
      percent(share),
    ]);
  const hidden = members.length - memberRows.length;
  return pageOf(`loadswarm: ${self}`, REFRESH_S, [
    html`<h1>loadswarm</h1><p class="run">a swarm of ${members.length}, as ${self} sees it</p>`,
    ...(agent.hasQuorum() ? [] : [html`<p class="bad">${NO_QUORUM}</p>`]),
    ...(runs.length === 0
      ? [html`<p>There are no runs yet. Publish a plan: <code>loadswarm publish PLAN --to URL</code></p>`]
      : []),
    ...table("Runs", ["run", "plan", "state", "starts"], runRows),
    ...table("Agents", ["name", "zone", "state", "share of the rate"], memberRows),
    ...(hidden > 0 ? [html`<p class="run">and ${hidden} more</p>`] : []),
  ]);
}
