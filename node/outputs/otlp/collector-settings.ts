// Reads the headers, certificates and compression for an OTLP collector from the variables of the specification.
// https://opentelemetry.io/docs/specs/otel/protocol/exporter/

import { readFileSync } from "node:fs";
import { fileReason } from "../../common/file-errors.ts";

/** The specification's default timeout. It covers one export including all retries. */
const TIMEOUT_MS = 10_000;
export const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;

export type Environment = Readonly<Record<string, string | undefined>>;

/** An invalid variable gives a warning rather than an error, as the OpenTelemetry specification asks. */
export class CollectorSettings {
  readonly warnings: string[] = [];
  readonly tls: object;
  readonly headers: Readonly<Record<string, string>>;
  readonly isCompressed: boolean;
  readonly timeoutMs: number;

  /** If `verifies` is false, any certificate of the collector is accepted. */
  constructor(userAgent: string, env: Environment, verifies: boolean) {
    const variable = (name: string): string =>
      env[`OTEL_EXPORTER_OTLP_METRICS_${name}`] || env[`OTEL_EXPORTER_OTLP_${name}`] || "";
    const files = { ca: "CERTIFICATE", cert: "CLIENT_CERTIFICATE", key: "CLIENT_KEY" };
    const pem = Object.fromEntries(Object.entries(files).map(([key, name]) => [key, this.#read(variable(name))]));
    this.tls = verifies ? pem : { ...pem, rejectUnauthorized: false };
    const compression = variable("COMPRESSION").trim() || "none";
    if (compression !== "none" && compression !== "gzip")
      this.warnings.push("OTEL_EXPORTER_OTLP_COMPRESSION is ignored, because it is neither gzip nor none");
    this.isCompressed = compression === "gzip";
    const timeout = variable("TIMEOUT").trim();
    const isValid = /^[1-9]\d{0,8}$/.test(timeout);
    if (timeout !== "" && !isValid)
      this.warnings.push("OTEL_EXPORTER_OTLP_TIMEOUT is ignored, because it is not a positive number of milliseconds");
    this.timeoutMs = isValid ? Number(timeout) : TIMEOUT_MS;
    this.headers = {
      "user-agent": userAgent,
      ...this.#headersOf(env["OTEL_EXPORTER_OTLP_HEADERS"] ?? ""),
      ...this.#headersOf(env["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] ?? ""),
    };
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
