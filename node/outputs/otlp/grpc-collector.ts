// Posts exports to an OTLP/gRPC collector. Exports are seconds apart, so each has a connection of its own.

import { connect, type IncomingHttpHeaders } from "node:http2";
import { gzipSync } from "node:zlib";
import { proxyFor, tunnel } from "../../common/push-proxy.ts";
import { CollectorSettings, type Environment, MAX_RESPONSE_BYTES } from "./collector-settings.ts";

const PATH = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export";
/** A gRPC message begins with a one-byte compression flag and a four-byte length. */
const PREFIX_BYTES = 5;

export class GrpcCollector {
  readonly warnings: readonly string[];
  readonly #origin: string;
  readonly #proxy: string | null;
  readonly #settings: CollectorSettings;

  constructor(url: string, userAgent: string, env: Environment, verifies = true) {
    this.#origin = new URL(url).origin;
    this.#proxy = proxyFor(new URL(url), env);
    this.#settings = new CollectorSettings(userAgent, env, verifies);
    this.warnings = this.#settings.warnings;
  }

  /** Resolves to the collector's response, and rejects with the reason of a failure. */
  async post(message: Uint8Array): Promise<Uint8Array> {
    const { tls, headers, isCompressed, timeoutMs } = this.#settings;
    const body = isCompressed ? gzipSync(message) : message;
    const prefix = Buffer.alloc(PREFIX_BYTES, Number(isCompressed));
    prefix.writeUInt32BE(body.length, 1);
    const url = new URL(this.#origin);
    const socket = this.#proxy === null ? null : await tunnel(this.#proxy, url, AbortSignal.timeout(timeoutMs));
    const route = socket && (url.protocol === "https:" ? { socket } : { createConnection: () => socket });
    const session = connect(url, { ...tls, ...route });
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const timer = setTimeout(() => reject(new Error(`no response within ${timeoutMs / 1000} s`)), timeoutMs);
    session.on("error", reject);
    try {
      const own = { ":method": "POST", ":path": PATH, "content-type": "application/grpc", te: "trailers" };
      const stream = session.request({ ...headers, ...own, ...(isCompressed && { "grpc-encoding": "gzip" }) });
      let response = Buffer.alloc(0);
      const fields: IncomingHttpHeaders = {};
      for (const event of ["response", "trailers"]) stream.on(event, (more: object) => Object.assign(fields, more));
      stream.on(
        "data",
        (chunk: Buffer) => (response = Buffer.concat([response, chunk]).subarray(0, MAX_RESPONSE_BYTES)),
      );
      stream.on("error", (error) => reject(error.cause ?? error));
      stream.on("close", () => {
        const { "grpc-status": status = "missing", "grpc-message": reason = "" } = fields;
        if (status === "0") resolve(response.subarray(PREFIX_BYTES));
        else reject(new Error(`gRPC status ${status} ${reason}`.trim()));
      });
      stream.end(Buffer.concat([prefix, body]));
      return await promise;
    } finally {
      clearTimeout(timer);
      session.destroy();
    }
  }

  async close(): Promise<void> {}
}
