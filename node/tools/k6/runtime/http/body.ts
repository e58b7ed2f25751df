// Encodes the body of a script's request: text, bytes, a form or a multipart form, and compresses it if asked to.

import { randomBytes } from "node:crypto";
import { types } from "node:util";
import { brotliCompressSync, constants, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { type Body, sizeOf, startOf } from "../../../../protocols/contract/request-body.ts";
import { bytesOf } from "../crypto/bytes.ts";
import { formOf } from "../html/form-encoding.ts";
import { InvalidRequest } from "./errors.ts";
import { percentEncoded } from "./url.ts";

/** A larger multipart form is sent in pieces, without a copy of its files. A smaller one is cheaper to write as one. */
const MAX_COPIED_BYTES = 16 * 1024;

/** This is what `http.file` returns. */
export class FileData {
  data: unknown;
  filename: string;
  content_type: string;

  constructor(data: unknown, filename: unknown = `${Date.now()}000000`, type: unknown = "application/octet-stream") {
    if (typeof data !== "string" && !(data instanceof ArrayBuffer) && !ArrayBuffer.isView(data))
      throw new TypeError(`invalid type ${data === null ? "null" : typeof data}, expected string or ArrayBuffer`);
    this.data = data;
    this.filename = String(filename);
    this.content_type = String(type);
  }
}

export interface EncodedBody {
  readonly body: Body;
  readonly contentType: string | null;
}

type Fields = Readonly<Record<string, unknown>>;

/** Encodes a non-string body. With `mayChange`, bytes are copied so that later changes by the script are not sent. */
export function encodeBody(body: unknown, mayChange: boolean, warn: (text: string) => void): EncodedBody {
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body))
    return { body: mayChange ? Buffer.from(bytesOf(body)) : bytesOf(body), contentType: null };
  if (typeof body !== "object" || Array.isArray(body) || body instanceof FileData)
    throw new InvalidRequest(`unknown request body type ${Array.isArray(body) ? "[]interface {}" : typeof body}`);
  const fields = body as Fields;
  const textOf = (value: unknown): string => {
    if (value === null || value === undefined) return "";
    if (typeof value !== "object" || value instanceof Date || types.isNumberObject(value)) return String(value);
    warn("A nested value in a form is sent empty. Use JSON.stringify() to send structured data.");
    return "";
  };
  if (Object.values(fields).some((value) => value instanceof FileData)) return multipartOf(fields, textOf, mayChange);
  return { body: formOf(fields, textOf), contentType: "application/x-www-form-urlencoded" };
}

function multipartOf(fields: Fields, textOf: (value: unknown) => string, mayChange: boolean): EncodedBody {
  const boundary = randomBytes(30).toString("hex");
  const parts = Object.entries(fields).flatMap(([name, value]) => {
    const isFile = value instanceof FileData;
    const file = isFile ? `; filename=${quoted(value.filename)}\r\nContent-Type: ${oneLine(value.content_type)}` : "";
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(name)}${file}\r\n\r\n`;
    return [head, isFile ? value.data : textOf(value), "\r\n"];
  });
  const pieces = [...parts, `--${boundary}--\r\n`].map(bytesOf);
  const body = mayChange || sizeOf(pieces) <= MAX_COPIED_BYTES ? Buffer.concat(pieces) : pieces;
  return { body, contentType: `multipart/form-data; boundary=${boundary}` };
}

function quoted(text: string): string {
  return `"${oneLine(text).replace(/["\\]/g, "\\$&")}"`;
}

function oneLine(text: string): string {
  return String(text).replace(/[\r\n]/g, percentEncoded);
}

type Compressor = (body: Buffer) => Buffer;

/** This level gives bodies of the size of k6's. A lower one would be faster, but send more bytes. */
const DEFLATE = { level: 5 };
/** Use k6's Brotli quality. Node's default quality is a hundred times slower. */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 6 } };

const COMPRESSORS: ReadonlyMap<string, Compressor> = new Map<string, Compressor>([
  ["gzip", (body) => gzipSync(body, DEFLATE)],
  ["deflate", (body) => deflateSync(body, DEFLATE)],
  ["zstd", (body) => zstdCompressSync(body)],
  ["br", (body) => brotliCompressSync(body, BROTLI)],
]);

/** Reads the parameter `compression`, which lists the codings in the order in which they are applied. */
export function codingsOf(list: string): string[] {
  const codings = list.trim() === "" ? [] : list.split(",").map((coding) => coding.trim());
  const unknown = codings.find((coding) => !COMPRESSORS.has(coding));
  if (unknown === undefined) return codings;
  const known = [...COMPRESSORS.keys()].join(" ");
  throw new InvalidRequest(`unknown compression algorithm ${unknown}, supported algorithms are [${known}]`);
}

export function compressed(body: Body, codings: readonly string[]): Buffer {
  return codings.reduce((plain, coding) => COMPRESSORS.get(coding)!(plain), startOf(body));
}
