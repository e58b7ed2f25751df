// Implements a fake remote write receiver that records every push and sends configurable responses. Its decoder shares
// no code with the sender.

import { readFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import protobuf from "protobufjs";
import snappy from "snappyjs";

protobuf.util.Long = null!;
protobuf.configure();

/** These sender settings have no custom headers, authorization or TLS options. Tests add the URL and the user agent. */
export const PLAIN_SETTINGS = { headers: {}, authorization: null, ca: null, cert: null, key: null, insecure: false };

export interface Histogram {
  readonly countInt: number;
  readonly sum: number;
  readonly schema: number;
  readonly zeroThreshold: number;
  readonly zeroCountInt: number;
  readonly positiveSpans: readonly { readonly offset: number; readonly length: number }[];
  readonly positiveDeltas: readonly number[];
  readonly timestamp: number;
  readonly startTimestamp: number;
}

export interface Sample {
  readonly value: number;
  readonly timestamp: number;
  /** Only remote write 2.0 has this field. */
  readonly startTimestamp: number;
}

export interface TimeSeries {
  /** The labels are in the order in which they were sent. */
  readonly labels: readonly (readonly [string, string])[];
  readonly samples: readonly Sample[];
  readonly histograms: readonly Histogram[];
  /** Only remote write 2.0 has this field. */
  readonly metadata: { readonly type: number; readonly help: string; readonly unit: string } | null;
}

export interface Written {
  readonly version: "1.0" | "2.0";
  /** Only remote write 2.0 has this field. */
  readonly symbols: readonly string[];
  /** Holds the label references of every series. Only remote write 2.0 has them. */
  readonly refs: readonly (readonly number[])[];
  readonly series: readonly TimeSeries[];
}

const load = (file: string, name: string) =>
  protobuf.parse(readFileSync(new URL(file, import.meta.url), "utf8")).root.lookupType(name);
const V1 = load("remote-write-1.proto", "prometheus.WriteRequest");
const V2 = load("remote-write-2.proto", "io.prometheus.write.v2.Request");

const object = (type: protobuf.Type, bytes: Uint8Array) =>
  type.toObject(type.decode(bytes), { arrays: true, defaults: true });

/** Decodes an uncompressed remote write message. */
export function readV1(bytes: Uint8Array): Written {
  const { timeseries } = object(V1, bytes);
  const series = timeseries.map(({ labels, samples, histograms }: any) => ({
    labels: labels.map(({ name, value }: any) => [name, value]),
    samples,
    histograms,
    metadata: null,
  }));
  return { version: "1.0", symbols: [], refs: [], series };
}

/** Decodes an uncompressed remote write message. */
export function readV2(bytes: Uint8Array): Written {
  const { symbols, timeseries } = object(V2, bytes);
  const series = timeseries.map(({ labelsRefs, samples, histograms, metadata }: any) => ({
    labels: Array.from({ length: labelsRefs.length / 2 }, (_, i) => [
      symbols[labelsRefs[2 * i]],
      symbols[labelsRefs[2 * i + 1]],
    ]),
    samples,
    histograms,
    metadata: metadata && { type: metadata.type, help: symbols[metadata.helpRef], unit: symbols[metadata.unitRef] },
  }));
  return { version: "2.0", symbols, refs: timeseries.map(({ labelsRefs }: any) => labelsRefs), series };
}

export interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The request body as it was received, still compressed. */
  readonly body: Buffer;
  readonly written: Written;
}

export interface FakeResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
}

/** Instead of responding, the receiver can close the connection ("break") or send nothing ("silence"). */
export type Misbehaviour = "break" | "silence";

export class Receiver {
  readonly url: string;
  readonly received: Received[] = [];
  readonly #server: Server;
  /** Returns the response to a request. The default is 204 with the headers that the request's version requires. */
  respond: (request: Received, index: number) => FakeResponse | Misbehaviour = ok;
  #waiting: { readonly count: number; resolve(): void }[] = [];

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v1/write`;
    server.on("request", (request, response) => {
      const chunks: Buffer[] = [];
      request.on("data", (chunk: Buffer) => chunks.push(chunk));
      request.on("end", () =>
        this.#take(request.method!, request.url!, request.headers, Buffer.concat(chunks), response),
      );
    });
  }

  static async start(port = 0): Promise<Receiver> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
    return new Receiver(server);
  }

  /** Resolves once `count` requests have arrived. */
  async until(count: number): Promise<readonly Received[]> {
    if (this.received.length < count) await new Promise<void>((resolve) => this.#waiting.push({ count, resolve }));
    return this.received;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #take(method: string, url: string, headers: IncomingHttpHeaders, body: Buffer, response: ServerResponse): void {
    const read = String(headers["content-type"]).includes("proto=io.prometheus.write.v2.Request") ? readV2 : readV1;
    const request = {
      method,
      url,
      headers,
      body,
      written: read(snappy.uncompress(new Uint8Array(body))),
    };
    this.received.push(request);
    const reply = this.respond(request, this.received.length - 1);
    if (reply === "break") response.destroy();
    else if (reply !== "silence") response.writeHead(reply.status, reply.headers).end(reply.body);
    this.#waiting = this.#waiting.filter(({ count, resolve }) => {
      if (this.received.length >= count) resolve();
      return this.received.length < count;
    });
  }
}

/** Returns the success response of a receiver that supports both versions. */
export function ok({ written }: Received): FakeResponse {
  return { status: 204, headers: written.version === "1.0" ? {} : writtenHeaders(written) };
}

export function writtenHeaders({ series }: Written): Record<string, string> {
  const sum = (points: "samples" | "histograms") =>
    String(series.reduce((count, one) => count + one[points].length, 0));
  return {
    "x-prometheus-remote-write-samples-written": sum("samples"),
    "x-prometheus-remote-write-histograms-written": sum("histograms"),
    "x-prometheus-remote-write-exemplars-written": "0",
  };
}
