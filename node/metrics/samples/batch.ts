// Encodes samples in batches that agents can pass on without reading them, and decodes them.
//
// A batch is the header's length, the JSON header, and then records made of doubles. A record holds a series index, a
// metadata index, a time and a value. The record of an HTTP request holds one value for each of its metrics.

import { type MetricType, NO_PAIRS, type Pairs, type SampleSeries, type SampleSink } from "./sample.ts";

export interface SampleBatch {
  /** The number of samples. */
  readonly count: number;
  /** This is empty if the samples were dropped. */
  readonly bytes: Uint8Array;
}

interface Header {
  /** `source` identifies the load thread, and `vus` is its number of active VUs when it wrote the batch. */
  readonly source: string;
  readonly vus: number;
  /** The string table that records refer to by index. It holds results of `seriesText`, and metadata as JSON. */
  readonly texts: readonly string[];
}

/** The timings in a request's record, in k6's order. One more value follows: `http_req_failed`, or NaN if unset. */
const REQUEST_METRICS = ["duration", "blocked", "connecting", "tls_handshaking", "sending", "waiting", "receiving"];
export const REQUEST_VALUES = REQUEST_METRICS.length + 1;

const LENGTH_BYTES = 4;
/** The decoder's cache is cleared when it holds this many series, which bounds memory if every URL is different. */
const MAX_REMEMBERED = 5000;

export function seriesText(
  metric: string,
  type: MetricType | "request",
  contains: SampleSeries["contains"],
  tags: Pairs,
): string {
  return JSON.stringify([metric, type, contains, tags]);
}

export function encodeBatch(header: Header, numbers: Float64Array): Uint8Array {
  const text = Buffer.from(JSON.stringify(header));
  const bytes = new Uint8Array(LENGTH_BYTES + text.length + numbers.byteLength);
  new DataView(bytes.buffer).setUint32(0, text.length);
  bytes.set(text, LENGTH_BYTES);
  bytes.set(new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength), LENGTH_BYTES + text.length);
  return bytes;
}

export class BatchDecoder {
  readonly #series = new Map<string, readonly SampleSeries[]>();

  /** Passes the samples of a batch to a sink. Throws if the batch is malformed. */
  decode(bytes: Uint8Array, sink: SampleSink): Pick<Header, "source" | "vus"> {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const end = LENGTH_BYTES + buffer.readUInt32BE(0);
    const { source, vus, texts } = JSON.parse(buffer.toString("utf8", LENGTH_BYTES, end)) as Header;
    // Copy the bytes, because a Float64Array needs 8-byte alignment.
    const numbers = new Float64Array(new Uint8Array(bytes.subarray(end)).buffer);
    const allSeries: (readonly SampleSeries[])[] = [];
    const allMetadata: Pairs[] = [];
    for (let at = 0; at < numbers.length;) {
      const series = (allSeries[numbers[at]!] ??= this.#seriesOf(texts[numbers[at]!]!));
      const index = numbers[at + 1]!;
      const metadata = index < 0 ? NO_PAIRS : (allMetadata[index] ??= checked(JSON.parse(texts[index]!)));
      const atMs = numbers[at + 2]!;
      at += 3;
      const isRequest = series.length > 1;
      if (isRequest) sink.add(series[0]!, atMs, 1, metadata);
      for (let i = isRequest ? 1 : 0; i < series.length; i++) {
        const value = numbers[at++]!;
        if (Number.isFinite(value)) sink.add(series[i]!, atMs, value, metadata);
      }
    }
    return { source: String(source), vus: Number(vus) || 0 };
  }

  #seriesOf(text: string): readonly SampleSeries[] {
    if (this.#series.size >= MAX_REMEMBERED) this.#series.clear();
    return this.#series.getOrInsertComputed(text, parseSeries);
  }
}

function parseSeries(text: string): SampleSeries[] {
  const [metric, type, contains, given] = JSON.parse(text) as Parameters<typeof seriesText>;
  const tags = checked(given);
  if (type !== "request") {
    if (!/^(counter|gauge|rate|trend) (default|time|data)$/.test(`${type} ${contains}`) || !/^\w+$/.test(metric))
      throw new Error("a batch of samples has an invalid metric");
    return [{ metric, type, contains, tags }];
  }
  return [
    { metric: "http_reqs", type: "counter", contains: "default", tags },
    ...REQUEST_METRICS.map((name) => ({ metric: `http_req_${name}`, type: "trend", contains: "time", tags }) as const),
    { metric: "http_req_failed", type: "rate", contains: "default", tags },
  ];
}

/** Coerces names and values to well-formed strings, because batches come from an untrusted script process. */
function checked(pairs: Pairs): Pairs {
  return pairs.map(([name, value]) => [String(name).toWellFormed(), String(value).toWellFormed()]);
}
