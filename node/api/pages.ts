// Serves the HTML pages: the page that loads the console, and a report for each run.

import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import { printable } from "../common/printable.ts";
import { NO_QUORUM_ADVICE, TWO_SWARMS, TWO_SWARMS_ADVICE } from "../common/swarm-advice.ts";
import { withoutSamples } from "../summary/failures.ts";
import { percent } from "../summary/format.ts";
import { html, type Markup } from "../summary/markup.ts";
import { waitingText } from "../summary/queued.ts";
import { bad, table } from "../summary/rendering/page-parts.ts";
import { summaryPage } from "../summary/rendering/page.ts";
import { runName } from "../summary/run-name.ts";
import { select } from "../summary/selection.ts";
import { assets } from "./console/assets.ts";
import { RUN_PARAMS } from "./runs.ts";

const HTML = "text/html; charset=utf-8";

/** The report page reloads at this interval. Each reload queries the whole swarm, so a lower value would be costly. */
const REFRESH_S = 5;

/** Tables are cut off at this many rows, because rendering thousands would block the agent's main thread. */
const MAX_ROWS = 100;

const REPORT_QUERY = {
  type: "object",
  properties: { samples: { type: "string", enum: ["yes", "no"], description: "With no, failures have no samples" } },
} as const;

/** Security headers: the console may load only its own files, and cannot be framed or turn strings into HTML or code. */
const CONSOLE_HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "same-origin",
  "cache-control": "no-store",
};

const ICON =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='%232f81f7'%3E" +
  "%3Ccircle cx='12' cy='6' r='5'/%3E%3Ccircle cx='5' cy='18' r='5'/%3E%3Ccircle cx='19' cy='18' r='5'/%3E%3C/svg%3E";

const NO_QUORUM = "no quorum: this agent cannot reach a majority of the swarm";

export function pageRoutes(server: FastifyInstance, agent: () => Agent): void {
  const summary = "Show this agent and its swarm as plain text, or the console for browsers";
  server.get("/", { schema: { summary } }, async ({ headers }, reply) => {
    reply.header("vary", "accept");
    if (!headers.accept?.includes("text/html")) return reply.type("text/plain; charset=utf-8").send(frontText(agent()));
    // Start bundling the assets now. If that fails, the browser gets the error when it requests them.
    assets().catch(() => {});
    return reply.type(HTML).headers(CONSOLE_HEADERS).send(consolePage(agent()));
  });

  const report = "Show a run's summary as an HTML page that reloads while the run is active";
  server.get<{ Params: { run: string }; Querystring: { samples?: string } }>(
    "/api/v1/runs/:run/report.html",
    { schema: { summary: report, params: RUN_PARAMS, querystring: REPORT_QUERY } },
    async ({ params, query }, reply) => {
      const whole = await agent().results.summary(params.run);
      return reply.type(HTML).send(summaryPage(query.samples === "no" ? withoutSamples(whole) : whole, REFRESH_S));
    },
  );
}

function troublesOf(agent: Agent): string[] {
  return [
    ...(agent.hasQuorum() ? [] : [NO_QUORUM, NO_QUORUM_ADVICE]),
    ...(agent.otherSwarmRuns() === 0 ? [] : [`two swarms: ${TWO_SWARMS}`, TWO_SWARMS_ADVICE]),
  ];
}

function frontText(agent: Agent): string {
  const names = agent.members().map(({ name, state }) => (state === "unreachable" ? `${name} (unreachable)` : name));
  const lines = [
    `loadswarm agent ${agent.member}`,
    `swarm of ${names.length}: ${names.join(", ")}`,
    ...troublesOf(agent),
    "",
    "API: /api/v1/openapi.json",
  ];
  return lines.map((line) => `${printable(line)}\n`).join("");
}

/** The paths are relative, so that the console also works below a proxy's prefix. */
function consolePage(agent: Agent): string {
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>loadswarm</title><link rel="icon" href="${ICON}"><link rel="stylesheet" href="console/main.css">
<script type="module" src="console/main.js"></script></head>
<body><div id="console"></div><noscript><main>${overview(agent)}</main></noscript></body></html>
`.text;
}

/** Browsers without JavaScript show this overview in place of the console. */
function overview(agent: Agent): Markup[] {
  const members = agent.members();
  const runs = agent.results.runs();
  const self = members.find(({ id }) => id === agent.member)?.name ?? agent.member;
  const runRows = runs
    .slice(0, MAX_ROWS)
    .map(({ run, state, startsAt, ...rest }) => [
      html`<a href="/api/v1/runs/${encodeURIComponent(run)}/report.html">${run}</a>`,
      runName(rest),
      waitingText(rest) ?? state,
      startsAt ?? "-",
    ]);
  // Unreachable members come first, so that a long table cannot cut them off.
  const sorted = members.toSorted((a, b) => Number(b.state === "unreachable") - Number(a.state === "unreachable"));
  const { shown, leftOut } = select(sorted, MAX_ROWS);
  const memberRows = shown.map(({ name, zone, state, share }) => [
    name,
    zone || "-",
    state === "unreachable" ? bad(state) : state,
    percent(share),
  ]);
  return [
    html`<h1>loadswarm</h1><p class="faint">a swarm of ${members.length}, as ${self} sees it</p>`,
    ...troublesOf(agent).map((text) => html`<p class="bad">${text}</p>`),
    ...(runs.length === 0
      ? [html`<p>There are no runs yet. Publish a plan: <code>loadswarm run PLAN --to URL</code></p>`]
      : []),
    ...table("Runs", ["run", "name", "state", "starts"], runRows),
    ...table("Agents", ["name", "zone", "state", "share of the rate"], memberRows),
    ...(leftOut > 0 ? [html`<p class="faint">and ${leftOut} more</p>`] : []),
  ];
}
