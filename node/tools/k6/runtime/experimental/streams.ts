// Implements `k6/experimental/streams` with Node's web streams.

import * as web from "node:stream/web";

/** What the streams need from a VU's event loop. */
export interface StreamLoop {
  /** Runs script code as a separate task of the event loop, so that the code may make blocking calls. */
  callBack(task: () => unknown): Promise<unknown>;
  /** Keeps the VU's iteration from ending until the promise has settled. */
  track<T>(promise: Promise<T>): Promise<T>;
}

/** A stream awaits these methods, so they may block. `start` may not, because the stream's constructor calls it. */
const AWAITED_METHODS = ["pull", "cancel", "write", "close", "abort"];

export function createStreamsModule(loop: StreamLoop) {
  function adapted(source: Record<string, unknown> = {}): object {
    // Keep the iteration from ending before pending microtasks have run, as the stream calls `source` from them.
    void loop.track(Promise.resolve());
    const methods = [...AWAITED_METHODS, "start"].flatMap((name) => {
      const method = source[name];
      if (typeof method !== "function") return [];
      const call = (...args: unknown[]): unknown => method.apply(source, args);
      return [[name, name === "start" ? call : (...args: unknown[]) => loop.callBack(() => call(...args))]];
    });
    return Object.fromEntries(methods);
  }

  return {
    ReadableStream: class ReadableStream extends web.ReadableStream<unknown> {
      constructor(source?: Record<string, unknown>, strategy?: web.QueuingStrategy) {
        super(adapted(source), strategy);
      }
    },
    WritableStream: class WritableStream extends web.WritableStream<unknown> {
      constructor(sink?: Record<string, unknown>, strategy?: web.QueuingStrategy) {
        if (sink?.["type"] !== undefined) throw new RangeError("The sink of a WritableStream cannot have a type.");
        super(adapted(sink), strategy);
      }
    },
    CountQueuingStrategy: web.CountQueuingStrategy,
    ReadableStreamDefaultReader: web.ReadableStreamDefaultReader,
    WritableStreamDefaultWriter: web.WritableStreamDefaultWriter,
  };
}
