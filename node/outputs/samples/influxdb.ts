// The output `influxdb`. It sends every sample as a point in the line protocol of InfluxDB 1, over HTTP or UDP.

import { createSocket } from "node:dgram";
import { promisify } from "node:util";
import { Agent, ProxyAgent, request } from "undici";
import { truthOf } from "../../common/truth.ts";
import type { SampleSeries } from "../../metrics/samples/sample.ts";
import { type FieldKind, type InfluxSettings, influxSettingsOf, PRECISIONS } from "./influxdb-settings.ts";
import { cached, type OutputContext, type PlannedOutput, type SampleOutput } from "./output.ts";
import { microsecondsOf } from "./times.ts";

/** InfluxDB recommends writes of this many points. */
const MAX_POINTS = 5000;
const TIMEOUT_MS = 10_000;

interface Transport {
  write(lines: readonly string[]): Promise<void>;
  close(): Promise<void> | void;
}

export function planOutput(argument: string, context: OutputContext): PlannedOutput {
  const settings = influxSettingsOf(argument, context);
  return { open: () => new InfluxOutput(settings, context) };
}

class InfluxOutput implements SampleOutput {
  readonly #settings: InfluxSettings;
  readonly #context: OutputContext;
  readonly #transport: Transport;
  readonly #timer: NodeJS.Timeout;
  readonly #startOf = cached((series: SampleSeries) => lineStartOf(series, this.#settings.fields));
  readonly #writes = new Set<Promise<void>>();
  #lines: string[] = [];
  #points = 0;
  #lost = 0;
  #lastReason = "";
  /** While true, `flush` does not wait for writes, so a hung server cannot delay the other outputs and the summary. */
  #isFailing = false;

  constructor(settings: InfluxSettings, context: OutputContext) {
    this.#settings = settings;
    this.#context = context;
    this.#transport = settings.address.startsWith("udp:") ? udpTransport(settings) : httpTransport(settings);
    this.#timer = setInterval(() => this.#send(), settings.intervalMs).unref();
  }

  /**
   * Adds a point. InfluxDB overwrites a point that has the same series and timestamp. To keep the timestamps distinct,
   * their nanosecond digits come from a counter.
   */
  add(series: SampleSeries, atMs: number, value: number): void {
    const { precision } = this.#settings;
    const microseconds = microsecondsOf(atMs);
    const time =
      precision === "ns"
        ? `${microseconds}${String(1000 + (this.#points % 1000)).slice(1)}`
        : Math.floor(microseconds / PRECISIONS[precision]);
    this.#points++;
    if (this.#lines.push(`${this.#startOf(series)}${value} ${time}\n`) >= MAX_POINTS) this.#send();
  }

  async flush(): Promise<void> {
    while (!this.#isFailing && this.#writes.size >= this.#settings.concurrentWrites) await Promise.race(this.#writes);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#send();
    await Promise.all(this.#writes);
    await this.#transport.close();
    if (this.#lost > 0)
      this.#context.warn(`InfluxDB did not confirm ${this.#lost} of ${this.#points} samples: ${this.#lastReason}`);
  }

  #send(): void {
    const lines = this.#lines;
    if (lines.length === 0) return;
    this.#lines = [];
    if (this.#isFailing && this.#writes.size >= this.#settings.concurrentWrites)
      return void (this.#lost += lines.length);
    const write = this.#transport
      .write(lines)
      .then(() => void (this.#isFailing = false))
      .catch((error: NodeJS.ErrnoException) => {
        this.#isFailing = true;
        this.#lastReason = error.message || String(error.code);
        if (this.#lost === 0)
          this.#context.warn(`cannot write to InfluxDB at ${this.#settings.address}: ${this.#lastReason}`);
        this.#lost += lines.length;
      })
      .finally(() => this.#writes.delete(write));
    this.#writes.add(write);
  }
}

/** Returns the part of a line-protocol line that comes before the sample's value. */
export function lineStartOf({ metric, tags }: SampleSeries, fields: InfluxSettings["fields"]): string {
  const keys = tags.filter(([name, value]) => !fields.has(name) && name !== "" && value !== "");
  const own = tags.filter(([name]) => fields.has(name) && name !== "value");
  const tagText = keys.map(([name, value]) => `,${escaped(name)}=${escaped(value)}`).join("");
  const fieldText = own.map(([name, value]) => `${escaped(name)}=${fieldOf(value, fields.get(name)!)},`).join("");
  return `${metric}${tagText} ${fieldText}value=`;
}

/** Escapes a name. The line protocol cannot represent a line break or a trailing backslash, so those are replaced. */
function escaped(text: string): string {
  return text
    .replace(/\\+(?=[,= \n]|$)/g, (run) => "/".repeat(run.length))
    .replace(/[,= ]/g, "\\$&")
    .replaceAll("\n", "\\n");
}

/** As in k6, a value that does not parse as `kind` is written as a string. */
function fieldOf(value: string, kind: FieldKind): string {
  if (kind === "int" && /^[+-]?\d{1,18}$/.test(value)) return `${BigInt(value)}i`;
  if (kind === "float" && value.trim() !== "" && Number.isFinite(Number(value))) return String(Number(value));
  if (kind === "bool" && truthOf(value) !== null) return String(truthOf(value));
  return `"${value.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

function httpTransport(settings: InfluxSettings): Transport {
  const { address, proxy, authorization, database: db, retention: rp, consistency } = settings;
  const tls = { rejectUnauthorized: !settings.insecure };
  const dispatcher =
    proxy === null ? new Agent({ allowH2: false, connect: tls }) : new ProxyAgent({ uri: proxy, requestTls: tls });
  const post = async (path: string, query: Record<string, string>, body: string): Promise<void> => {
    const response = await request(`${address}/${path}?${new URLSearchParams(query)}`, {
      method: "POST",
      headers: { "user-agent": "loadswarm", ...(authorization !== null && { authorization }) },
      body,
      dispatcher,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const text = await response.body.text();
    if (response.statusCode >= 300) throw new Error(`status ${response.statusCode} ${text.slice(0, 200).trim()}`);
  };
  const name = /^[a-z_]\w*$/i.test(db) ? db : JSON.stringify(db);
  // Ignore a failure here, because the user may be allowed to write but not to create a database.
  const created = post("query", { q: `CREATE DATABASE ${name}` }, "").catch(() => {});
  const precision = settings.precision === "us" ? "u" : settings.precision;
  return {
    write: (lines) => created.then(() => post("write", { consistency, db, precision, rp }, lines.join(""))),
    close: () => dispatcher.destroy(),
  };
}

function udpTransport({ address, payloadBytes }: InfluxSettings): Transport {
  const { hostname, port } = new URL(address);
  const socket = createSocket(hostname.startsWith("[") ? "udp6" : "udp4").unref();
  const send = promisify((text: string, done: (error: Error | null) => void) =>
    socket.send(text, Number(port), hostname.replace(/^\[|\]$/g, ""), done),
  );
  return {
    async write(lines) {
      let datagram = "";
      for (const line of lines) {
        if (datagram !== "" && Buffer.byteLength(datagram + line) > payloadBytes) {
          await send(datagram);
          datagram = "";
        }
        datagram += line;
      }
      await send(datagram);
    },
    close: () => void socket.close(),
  };
}
