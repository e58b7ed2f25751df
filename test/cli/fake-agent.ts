// Implements a fake agent on node:http, which serves the HTTP API from values that a test sets.

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Summary } from "../../node/core/summary-type.ts";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { fullSummary } from "../summary/summaries.ts";

export interface Received {
  readonly method: string;
  readonly path: string;
  readonly body: string;
  readonly headers: NodeJS.Dict<string | string[]>;
}

export class FakeAgent {
  readonly received: Received[] = [];
  /** Returns the run's summary for the n-th summary request, counted from 0. */
  summaryOf: (asked: number) => Summary = () => fullSummary();
  peers: FakeAgent[] = [this];
  /** If this is set, every request gets this response. */
  override: { status: number; body: unknown } | null = null;
  /** If this is true, the agent keeps connections open but never responds. */
  silent = false;
  /** Summary responses are delayed by this long. */
  gatherMs = 0;
  /** The run has these further fields in the list. */
  listed: object = {};
  stopped = false;
  /** This is the bound URL, which stays set after the agent has died. */
  url = "";
  #asked = 0;
  readonly #server: Server;

  constructor() {
    this.#server = createServer(async (request, response) => {
      let body = "";
      for await (const chunk of request) body += String(chunk);
      const { method = "", headers } = request;
      // Like an agent of the last release, this one always sends the tables.
      const url = request.url!.replace(/\?(tablesAt|seriesAfter)=.*/, "");
      this.received.push({ method, path: url, body, headers });
      if (this.silent) return;
      if (url === "/api/v1/runs/r1") await sleep(this.gatherMs);
      const { status, body: result } = this.override ?? this.#route(method, url);
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(result));
    });
  }

  async start(t: TestContext, port = 0): Promise<this> {
    this.#server.listen(port, "127.0.0.1");
    await once(this.#server, "listening");
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    t.after(() => this.die());
    return this;
  }

  die(): void {
    if (!this.#server.listening) return;
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #route(method: string, url: string): { status: number; body: unknown } {
    switch (`${method} ${url}`) {
      case "POST /api/v1/runs":
        return {
          status: 201,
          body: { run: "r1", plan: "p", startsAt: "2026-01-01T00:00:00Z", members: 2, acceptedBy: "a", created: true },
        };
      case "GET /api/v1/checks":
        return { status: 200, body: { problems: [], ceilings: [], withOtherCeilings: [], unchecked: [] } };
      case "GET /livez":
        return { status: 200, body: { ok: true } };
      case "GET /api/v1/runs":
        return {
          status: 200,
          body: {
            runs: [{ run: "r1", plan: "movies", state: "running", startsAt: null, factor: 0.5, ...this.listed }],
          },
        };
      case "GET /api/v1/runs/r1":
        return { status: 200, body: this.summaryOf(this.#asked++) };
      case "PATCH /api/v1/runs/r1":
        return {
          status: 200,
          body: { run: "r1", from: "2026-01-01T00:00:01.000Z", ...JSON.parse(this.received.at(-1)!.body) },
        };
      case "POST /api/v1/runs/r1/stop":
        this.stopped = true;
        return { status: 200, body: { stopped: ["r1"], unreached: [] } };
      case "PUT /api/v1/runs/r1/verdict":
        return { status: 200, body: { run: "r1" } };
      case "POST /api/v1/stop":
        return { status: 200, body: { stopped: ["r1", "r2"], unreached: [] } };
      case "GET /api/v1/members":
        return { status: 200, body: { self: "m0", view: {}, members: this.peers.map((peer, i) => memberOf(peer, i)) } };
    }
    return { status: 404, body: { error: `there is no run called "${url.split("/").pop()}"`, hint: "known runs: r1" } };
  }
}

function memberOf(peer: FakeAgent, i: number): object {
  return {
    id: `m${i}`,
    name: `agent-${i}`,
    zone: "",
    state: "alive",
    weight: 1,
    share: 0.5,
    api: peer.url,
    protocolLevel: PROTOCOL_LEVEL,
  };
}
