// Implements the demo target's HTTP server, which keeps its own count of the requests that reach it.

import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { streamChat } from "./chat.ts";
import type { GrpcPredictions } from "./grpc.ts";
import { HitCounter } from "./hits.ts";
import { moviesResponse, type JsonResponse } from "./movies.ts";
import { parseDelayMs, type TargetOptions } from "./options.ts";
import { predict } from "./predict.ts";
import { processMetrics } from "./process-metrics.ts";
import { RedisAuthError, RedisCounter } from "./redis.ts";
import { Shop } from "./shop.ts";
import { Sinks } from "./sinks.ts";

const MAX_BODY_BYTES = 64 * 1024;
const NO_BODY = Buffer.alloc(0);
/** This exceeds the idle timeout of load generators, so the target never closes a connection that is being reused. */
const KEEP_ALIVE_MS = 65_000;
/** These paths are for inspecting the target, so they get no injected delay or error. */
const CONTROL = new Set(["/stats", "/reset", "/healthz"]);

export interface RunningTarget {
  /** The address that the server is bound to, as `http://host:port`. */
  readonly url: string;
  readonly sinkPort: number | null;
  readonly grpcPort: number | null;
  /** Says why Redis could not be used at the start. It is null if Redis replied or is not configured. */
  readonly warning: string | null;
  close(): Promise<void>;
}

/** Starts the target. Rejects with the socket's error if an address cannot be bound, and with a RedisAuthError. */
export async function startTarget(options: TargetOptions): Promise<RunningTarget> {
  const target = new Target(options);
  const server = createServer((request, response) => void target.handle(request, response));
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  server.listen(options.port, options.host);
  await once(server, "listening");
  const close = async (): Promise<void> => {
    server.close();
    server.closeAllConnections();
    await target.close();
  };
  try {
    const sinkPort = options.sinkPort === null ? null : await target.sinks.listen(options.host, options.sinkPort);
    const grpcPort = options.grpcPort === null ? null : await target.listenGrpc(options.grpcPort);
    const warning = await target.checkRedis();
    const { port } = server.address() as AddressInfo;
    return {
      url: `http://${options.host.includes(":") ? `[${options.host}]` : options.host}:${port}`,
      sinkPort,
      grpcPort,
      warning,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

class Target {
  readonly sinks = new Sinks();
  #predictions: GrpcPredictions | null = null;
  readonly #options: TargetOptions;
  readonly #hits = new HitCounter();
  readonly #shop = new Shop();
  #predictCount = 0;
  readonly #redis: RedisCounter | null;

  constructor(options: TargetOptions) {
    this.#options = options;
    this.#redis = options.redis === null ? null : new RedisCounter(options.redis);
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method === "GET" && request.url === "/metrics")
      return void response.writeHead(200, { "content-type": "text/plain; version=0.0.4" }).end(processMetrics());
    if (request.method === "POST" && request.url === "/v1/chat/completions")
      return streamChat(response, Number(request.resume().headers["content-length"] ?? 0));
    try {
      send(response, await this.#respond(request));
    } catch (error) {
      send(response, { status: 503, body: { error: error instanceof Error ? error.message : String(error) } });
    }
  }

  /** Returns a warning if Redis does not reply. That is no reason to exit, because Redis may start after the target. */
  async checkRedis(): Promise<string | null> {
    try {
      await this.#redis?.total();
      return null;
    } catch (error) {
      if (error instanceof RedisAuthError) throw error;
      const reason = error instanceof Error ? error.message.trim() : String(error);
      return `hits get status 503 until Redis can be used (${reason}); check REDIS_HOST, REDIS_PORT and REDIS_SSL`;
    }
  }

  /** Loads the gRPC module, starts its server and returns the port. */
  async listenGrpc(port: number): Promise<number> {
    const { GrpcPredictions: Predictions } = await import("./grpc.ts");
    this.#predictions = new Predictions({ delayMs: () => this.#delayMs(), fails: () => this.#fails() });
    return this.#predictions.listen(this.#options.host, port);
  }

  async close(): Promise<void> {
    this.#redis?.close();
    this.#predictions?.close();
    await this.sinks.close();
  }

  async #respond(request: IncomingMessage): Promise<JsonResponse> {
    const url = URL.parse(request.url ?? "/", "http://target");
    if (url === null) return { status: 400, body: { error: "malformed URL" } };
    const body = await readBody(request);
    if (body === null) return { status: 413, body: { error: `the body must be at most ${MAX_BODY_BYTES} bytes` } };
    const delay = url.searchParams.get("delay");
    const delayMs = delay === null ? this.#delayMs() : parseDelayMs(delay);
    if (delayMs === null) return { status: 400, body: { error: "delay must be a duration up to 60s, like 20ms" } };
    // The response is built before the delay, so that a hit is counted when the request arrives.
    const result = await this.#route(request, url, body);
    if (CONTROL.has(url.pathname)) return result;
    if (delayMs > 0) await new Promise((resolve) => void setTimeout(resolve, delayMs).unref());
    return this.#fails() ? { status: 500, body: { error: "injected by --error-rate" } } : result;
  }

  #delayMs(): number {
    const { latencyMs, jitterMs } = this.#options;
    return Math.max(0, latencyMs + (Math.random() * 2 - 1) * jitterMs);
  }

  #fails(): boolean {
    return Math.random() < this.#options.errorRate;
  }

  async #route(request: IncomingMessage, url: URL, body: Buffer): Promise<JsonResponse> {
    const { method = "GET" } = request;
    switch (`${method} ${url.pathname}`) {
      case "GET /hit":
      case "POST /hit": {
        const local = this.#hits.hit(url.searchParams.get("k"));
        const total = this.#redis === null ? local : await this.#redis.increment();
        return { status: 200, body: { total_hits: total } };
      }
      case "GET /stats": {
        const stats = this.#hits.stats();
        if (this.#redis !== null) stats.total_hits = await this.#redis.total();
        return {
          status: 200,
          body: {
            ...stats,
            sinks: this.sinks.stats(),
            grpc: { calls: this.#predictions?.calls ?? 0 },
            predictions: this.#predictCount,
            shop: this.#shop.stats(),
          },
        };
      }
      case "POST /reset":
        this.#hits.reset();
        this.#shop.reset();
        this.#predictCount = 0;
        this.sinks.reset();
        this.#predictions?.reset();
        await this.#redis?.reset();
        return { status: 200, body: { total_hits: 0 } };
      case "POST /predict":
        this.#predictCount++;
        return predictResponse(body.toString());
      case "GET /healthz":
        return { status: 200, body: { status: "pass" } };
    }
    const movies = method === "GET" ? moviesResponse(url.pathname, url.searchParams) : null;
    const shop = url.pathname.startsWith("/shop/") ? await this.#shop.respond(request, url, body) : null;
    return movies ?? shop ?? { status: 404, body: { error: `nothing at ${method} ${url.pathname}` } };
  }
}

function predictResponse(body: string): JsonResponse {
  let input: unknown;
  try {
    input = JSON.parse(body);
  } catch {
    return { status: 400, body: { error: "the body must be JSON" } };
  }
  const text = input !== null && typeof input === "object" && "text" in input ? input.text : undefined;
  if (typeof text !== "string") return { status: 400, body: { error: 'the body must be {"text": "…"}' } };
  return { status: 200, body: predict(text) };
}

/** Reads the whole request body. Returns null if it exceeds MAX_BODY_BYTES. */
async function readBody(request: IncomingMessage): Promise<Buffer | null> {
  const { headers } = request;
  if (headers["content-length"] === undefined && headers["transfer-encoding"] === undefined) return NO_BODY;
  if (Number(headers["content-length"]) > MAX_BODY_BYTES) return null;
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    sizeBytes += (chunk as Buffer).length;
    if (sizeBytes > MAX_BODY_BYTES) return null;
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}

function send(response: ServerResponse, result: JsonResponse): void {
  const body = result.isHtml ? String(result.body) : JSON.stringify(result.body);
  const type = result.isHtml ? "text/html" : "application/json";
  // After a 413 the rest of the request body is unread, so the connection cannot be reused.
  if (result.status === 413) response.shouldKeepAlive = false;
  response.writeHead(result.status, { "content-type": type, "content-length": Buffer.byteLength(body) });
  response.end(body);
}
