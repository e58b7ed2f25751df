// Implements a target with varied behaviour for the dashboard pictures. It has cached and uncached responses, a search
// that can be slowed down, and a degraded mode.

import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";

/** This percentage of the responses is served as if from a cache. */
const CACHED_PERCENT = 70;
const CACHED_MS = 6;
const COMPUTED_MS = 45;
/**
 * A degraded target fails this percentage of requests, a third of them without a response. All requests also take
 * DEGRADED_FACTOR times as long.
 */
const DEGRADED_PERCENT = 40;
const DEGRADED_FACTOR = 3;

export class PreviewTarget {
  readonly #server: Server;
  /** Multiplies the latency of searches, to imitate a bad release. */
  searchFactor = 1;
  isDegraded = false;
  #responses = 0;

  private constructor() {
    this.#server = createServer((request, response) => {
      request.resume();
      const k = this.#responses++;
      const isSearch = request.url!.startsWith("/search");
      const meanMs = spread(k, 0.6180339887498949) * 100 < CACHED_PERCENT && !isSearch ? CACHED_MS : COMPUTED_MS;
      const factor = (this.isDegraded ? DEGRADED_FACTOR : 1) * (isSearch ? this.searchFactor : 1);
      const failed = this.isDegraded && spread(k, 0.7548776662466927) * 100 < DEGRADED_PERCENT;
      const waitMs = meanMs * factor * Math.exp(1.2 * (spread(k, 0.5698402909980532) - 0.5) + (k % 97 === 0 ? 1.2 : 0));
      setTimeout(() => {
        if (failed && k % 3 === 0) return response.destroy();
        response.writeHead(failed ? 503 : 200, { "content-type": "application/json" });
        response.end(JSON.stringify({ answer: k, items: "x".repeat(200 + (k % 7) * 300) }));
      }, waitMs);
    });
  }

  static async start(): Promise<PreviewTarget> {
    const target = new PreviewTarget();
    await new Promise<void>((resolve) => target.#server.listen(0, "127.0.0.1", resolve));
    return target;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/**
 * Returns evenly spread values in [0, 1), with a different sequence for each irrational step. It is deterministic, so
 * every run looks the same.
 */
function spread(k: number, step: number): number {
  return (k * step) % 1;
}
