// The `Blob` of `k6/websockets`. Unlike Node's, it can be read synchronously, so `send` keeps messages in order.

import type { Vu } from "../vu/vu.ts";

const contents = new WeakMap<object, Uint8Array<ArrayBuffer>>();

/** Returns the bytes of a blob, a buffer or a view without copying them, and undefined for anything else. */
export function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return contents.get(value as object);
}

export function blobClassOf(vu: Vu): new (parts?: unknown[]) => object {
  const later = <T>(value: T): Promise<T> => vu.loop.track(Promise.resolve(value));
  return class Blob {
    readonly size: number;
    readonly type: string;

    constructor(parts: unknown[] = [], options?: { readonly type?: unknown }) {
      const bytes = new Uint8Array(Buffer.concat(Array.from(parts, (part) => bytesOf(part) ?? Buffer.from(`${part}`))));
      contents.set(this, bytes);
      this.size = bytes.length;
      this.type = String(options?.type ?? "");
    }

    arrayBuffer(): Promise<ArrayBuffer> {
      return later(contents.get(this)!.slice().buffer);
    }

    bytes(): Promise<Uint8Array> {
      return later(contents.get(this)!.slice());
    }

    text(): Promise<string> {
      return later(Buffer.from(contents.get(this)!.buffer).toString());
    }

    slice(start?: number, end?: number, type?: string): Blob {
      return new Blob([contents.get(this)!.subarray(start, end)], { type });
    }

    stream(): ReadableStream {
      const Stream = vu.require("k6/experimental/streams")["ReadableStream"] as typeof ReadableStream;
      return new Stream({
        start: (controller) => {
          controller.enqueue(contents.get(this)!.slice());
          controller.close();
        },
      });
    }
  };
}
