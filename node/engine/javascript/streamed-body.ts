// Reads a request body that is a stream or a form into bytes, because the HTTP client sends only bytes.

import { PassThrough, type Stream } from "node:stream";

// oxlint-disable-next-line typescript/no-explicit-any
type Loose = Record<PropertyKey, any>;

/** Each virtual user holds its request body in memory. This limit keeps an endless stream from filling the memory. */
const MAX_BODY_BYTES = 256 * 2 ** 20;

export interface ReadBody {
  readonly bytes: Uint8Array;
  /** The content type of a form, which includes the boundary between its parts. Null for any other body. */
  readonly contentType: string | null;
}

/** Returns true if `body` is a Node stream, a web stream, a generator or a form. */
export function isStreamed(body: unknown): body is Loose {
  if (typeof body !== "object" || body === null || Array.isArray(body) || ArrayBuffer.isView(body)) return false;
  return "pipe" in body || Symbol.asyncIterator in body || Symbol.iterator in body;
}

/** Returns an iterator over a stream. The `form-data` package creates legacy Node streams, which are not iterable. */
export function chunksOf(stream: Stream): AsyncIterator<Uint8Array> {
  const through = new PassThrough();
  stream.on("error", (error) => through.destroy(error)).pipe(through);
  return through[Symbol.asyncIterator]();
}

export function typeOfForm(body: Loose): string | null {
  return typeof body["getBoundary"] === "function" ? `multipart/form-data; boundary=${body["getBoundary"]()}` : null;
}

/** Rejects if the stream fails, is too large or has not ended in time, or if the signal fires. */
export async function readBody(body: Loose, timeoutMs: number, signal?: AbortSignal): Promise<ReadBody> {
  const { promise: expired, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(timedOut()), timeoutMs);
  const onAbort = (): void => reject(signal!.reason);
  signal?.addEventListener("abort", onAbort);
  try {
    signal?.throwIfAborted();
    return await Promise.race([read(body, performance.now() + timeoutMs, signal), expired]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", onAbort);
  }
}

function timedOut(): Error {
  return Object.assign(new Error("it has not ended within the timeout"), { code: "ETIMEDOUT" });
}

async function read(body: Loose, untilMs: number, signal?: AbortSignal): Promise<ReadBody> {
  if (typeof body["append"] === "function" && typeof body["entries"] === "function") return encoded(body as FormData);
  if (body["readable"] === false) throw new Error("its stream has already been read; make one for each request");
  const source = "pipe" in body ? { [Symbol.asyncIterator]: () => chunksOf(body as Stream) } : body;
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of source as AsyncIterable<string | Uint8Array>) {
    signal?.throwIfAborted();
    chunks.push(Buffer.from(chunk));
    sizeBytes += chunks.at(-1)!.length;
    if (sizeBytes > MAX_BODY_BYTES) throw new Error(`it has more than ${MAX_BODY_BYTES / 2 ** 20} MiB`);
    // Check the time here too, because a generator that never waits keeps the timer from firing.
    if (performance.now() > untilMs) throw timedOut();
  }
  return { bytes: Buffer.concat(chunks), contentType: typeOfForm(body) };
}

/** Encodes a form as multipart. It is copied first, as Node cannot encode forms of packages like `formdata-node`. */
async function encoded(given: FormData): Promise<ReadBody> {
  const form = new FormData();
  for (const [name, value] of given.entries()) {
    if (typeof value === "string") form.append(name, value);
    else form.append(name, new File([await value.arrayBuffer()], value.name, { type: value.type }));
  }
  const response = new Response(form);
  return { bytes: new Uint8Array(await response.arrayBuffer()), contentType: response.headers.get("content-type") };
}
