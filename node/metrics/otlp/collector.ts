// Posts exports to an OTLP/HTTP collector, with the retries and the environment variables of the specification.
// https://opentelemetry.io/docs/specs/otel/protocol/exporter/

import { readFileSync } from "node:fs";
import { STATUS_CODES } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { Pool } from "undici";
import { fileReason } from "../../common/file-errors.ts";
import { backoffMs, retryAfterMs } from "../backoff.ts";

/** This timeout covers one export including all its retries. */
const TIMEOUT_MS = 10_000;
const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
const RETRYABLE = [429, 502, 503, 504];

type Environment = Readonly<Record<string, string | undefined>>;

/** The specification asks for a warning, and not an error, about a variable that cannot be used. */
export class Collector {
  readonly warnings: string[] = [];
  readonly #pool: Pool;
  readonly #path: string;
  readonly #headers: Record<string, string>;

  constructor(url: string, userAgent: string, env: Environment) {
    const variable = (name: string): string =>
      env[`OTEL_EXPORTER_OTLP_METRICS_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`] || "";
    const files = { ca: "CERTIFICATE", cert: "CLIENT_CERTIFICATE", key: "CLIENT_KEY" };
    const connect = Object.fromEntries(Object.entries(files).map(([key, name]) => [key, this.#read(variable(name))]));
    const { origin, pathname, search } = new URL(url);
    this.#pool = new Pool(origin, { allowH2: false, connect, maxResponseSize: MAX_RESPONSE_BYTES });
    this.#path = pathname + search;
    const compression = variable("COMPRESSION").trim() || "none";
    if (compression !== "none" && compression !== "gzip")
      this.warnings.push("OTEL_EXPORTER_OTLP_COMPRESSION is ignored, because it is neither gzip nor none");
    this.#headers = {
      "user-agent": userAgent,
      ...this.#headersOf(env["OTEL_EXPORTER_OTLP_HEADERS"] ?? ""),
      ...this.#headersOf(env["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] ?? ""),
      "content-type": "application/x-protobuf",
      ...(compression === "gzip" ? { "content-encoding": "gzip" } : {}),
    };
  }

  /** Resolves to the body of the collector's successful response, and rejects with the reason of the last failure. */
  async post(message: Uint8Array): Promise<Uint8Array> {
    const untilMs = performance.now() + TIMEOUT_MS;
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const body = this.#headers["content-encoding"] === "gzip" ? await promisify(gzip)(message) : message;
    for (let attempt = 0; ; attempt++) {
      let status: number | null = null;
      let notBeforeMs: number | null = null;
      try {
        const response = await this.#pool.request({
          path: this.#path,
          method: "POST",
          headers: this.#headers,
          body,
          signal,
        });
        status = response.statusCode;
        notBeforeMs = retryAfterMs(String(response.headers["retry-after"]), Date.now());
        if (status >= 200 && status < 300) return await response.body.bytes();
        await response.body.dump();
        throw new Error(`${status} ${STATUS_CODES[status] ?? ""}`);
      } catch (error) {
        const waitMs = backoffMs(attempt, Math.random(), notBeforeMs);
        const isFinal = (status !== null && !RETRYABLE.includes(status)) || this.#pool.destroyed;
        if (isFinal || performance.now() + waitMs >= untilMs) throw error;
        await sleep(waitMs, null, { ref: false });
      }
    }
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }

  #read(file: string): Buffer | undefined {
    try {
      return file === "" ? undefined : readFileSync(file);
    } catch (error) {
      return void this.warnings.push(`${file} is not used for OTLP: ${fileReason(error, "read")}`);
    }
  }

  /** Reads `name=value,name=value` with percent-encoded values. A warning never repeats an entry, which may be a secret. */
  #headersOf(list: string): Record<string, string> {
    const headers: Record<string, string> = {};
    for (const entry of list.split(",").filter((each) => each.trim() !== "")) {
      const [, name, value = ""] = /^\s*([^=\s]+)\s*=\s*([^;]*?)\s*(?:;.*)?$/.exec(entry) ?? [];
      if (name === undefined)
        this.warnings.push("an entry of OTEL_EXPORTER_OTLP_HEADERS is ignored, because it is not NAME=VALUE");
      else
        headers[name.toLowerCase()] = value.replace(/%([\da-f]{2})/gi, (_, hex) =>
          String.fromCharCode(Number.parseInt(hex, 16)),
        );
    }
    return headers;
  }
}
