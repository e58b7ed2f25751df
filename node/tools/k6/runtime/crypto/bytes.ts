// Converts between the binary values of scripts and Node's buffers.

/** Returns the bytes of a string or a binary value. A binary value is not copied. */
export function bytesOf(input: unknown): Buffer {
  if (typeof input === "string") return Buffer.from(input);
  if (input instanceof ArrayBuffer) return Buffer.from(input);
  if (ArrayBuffer.isView(input)) return Buffer.from(input.buffer, input.byteOffset, input.byteLength);
  throw new TypeError(`invalid type ${input === null ? "null" : typeof input}, expected string or ArrayBuffer`);
}

/** Copies the bytes, because a small `Buffer` shares its memory with other buffers that a script must not see. */
export function arrayBufferOf(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
