// Writes the frames of an HTTP/2 connection. It batches frames into few writes and sends request bodies as fast as flow
// control allows.

import type { Socket } from "node:net";
import { writeAndDestroy } from "../../../net/last-write.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { MAX_HEADER_BYTES } from "../limits.ts";
import type { Http2Call } from "./call.ts";
import type { OpenBody } from "./duplex.ts";
import {
  ACK,
  CONTINUATION,
  DATA,
  ENABLE_PUSH,
  END_HEADERS,
  END_STREAM,
  GOAWAY,
  FRAME_HEADER_BYTES,
  HEADERS,
  INITIAL_WINDOW_SIZE,
  MAX_HEADER_LIST_SIZE,
  MAX_31_BITS,
  PING,
  PREFACE,
  RST_STREAM,
  SETTINGS,
  DEFAULT_MAX_FRAME_BYTES,
  DEFAULT_WINDOW_BYTES,
  WINDOW_UPDATE,
  write32,
  writeFrameHeader,
} from "./frames.ts";
import { CONNECTION_WINDOW_BYTES, STAGING_BYTES, STREAM_WINDOW_BYTES } from "./limits.ts";

/** A piece of a body up to this size is copied into the write buffer `#staging`. A longer piece is written directly. */
const COPIED_BYTES = 1024;
const FIRST_STAGING_BYTES = 256;
/** A socket's buffer has room for at least this much, unless earlier bytes still wait there. */
const MAX_TAKEN_AT_ONCE_BYTES = 16 * 1024;
/** These bytes start the first header block. They shrink the unused dynamic table to size 0 (RFC 7541, 6.3). */
const NO_TABLE = Buffer.of(0x20);

export class Sender {
  /** The sent bytes that belong to no stream and have not yet been attributed to a request. */
  overheadBytes = 0;
  /** True while the connection processes a read. Frames produced meanwhile are flushed when the read is done. */
  isReading = false;
  readonly #socket: Socket;
  /** If true, all frames of one tick go out in one write. Otherwise they are written at once. */
  readonly #batches: boolean;
  #isScheduled = false;
  #staging = Buffer.allocUnsafe(FIRST_STAGING_BYTES);
  #staged = 0;
  /** The remaining send window of the connection. `#initialWindow` is the send window that a new stream starts with. */
  #window = DEFAULT_WINDOW_BYTES;
  #initialWindow = DEFAULT_WINDOW_BYTES;
  #isFirst = true;
  #isPumping = false;
  /** The requests whose last frames have not yet been passed to the socket. */
  readonly #unwritten: Http2Call[] = [];
  readonly #onUpload: () => void;
  /** The requests whose bodies are not fully sent, in round-robin order. */
  readonly #uploads: Http2Call[] = [];

  /** `onUpload` is called whenever a piece of a request body is sent. */
  constructor(socket: Socket, batches: boolean, onUpload: () => void) {
    this.#socket = socket;
    this.#batches = batches;
    this.#onUpload = onUpload;
    socket.on("drain", () => this.pump());
  }

  /** The number of bytes that are waiting to be handed to the operating system. */
  get unreadBytes(): number {
    return this.#staged + this.#socket.writableLength;
  }

  /** Buffers the connection preface, SETTINGS, and a frame that enlarges the connection's receive window. */
  sendPreface(): void {
    const settings = [ENABLE_PUSH, 0, INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES, MAX_HEADER_LIST_SIZE, MAX_HEADER_BYTES];
    const length = (settings.length / 2) * 6;
    this.#reserve(PREFACE.length + FRAME_HEADER_BYTES + length);
    this.#staged += this.#staging.write(PREFACE, this.#staged, "latin1");
    let at = writeFrameHeader(this.#staging, this.#staged, length, SETTINGS, 0, 0);
    for (let i = 0; i < settings.length; i += 2) {
      this.#staging[at++] = 0;
      this.#staging[at++] = settings[i]!;
      at = write32(this.#staging, at, settings[i + 1]!);
    }
    this.#staged = at;
    this.overheadBytes += PREFACE.length + FRAME_HEADER_BYTES + length;
    this.sendWindowUpdate(0, CONNECTION_WINDOW_BYTES - DEFAULT_WINDOW_BYTES);
  }

  /** Opens a stream by sending the request's headers and as much of its body as flow control allows. */
  open(call: Http2Call, stream: number): void {
    const { block, body } = call.message;
    call.stream = stream;
    call.sendWindow = this.#initialWindow;
    call.beginWrite();
    const end = body === null && call.openBody === null ? END_STREAM : 0;
    if (!this.#isFirst && block.length <= DEFAULT_MAX_FRAME_BYTES) {
      const size = FRAME_HEADER_BYTES + block.length;
      this.#reserve(size);
      const at = writeFrameHeader(this.#staging, this.#staged, block.length, HEADERS, END_HEADERS | end, stream);
      block.copy(this.#staging, at);
      this.#staged += size;
      call.bytesSent += size;
    } else {
      this.#openLong(call, this.#isFirst ? Buffer.concat([NO_TABLE, block]) : block, end);
      this.#isFirst = false;
    }
    if (end !== 0) this.#unwritten.push(call);
    if (call.openBody !== null) call.openBody.wake = () => this.#upload(call);
    else if (body !== null) this.#upload(call);
  }

  #upload(call: Http2Call): void {
    if (call.place < 0) return;
    this.#uploads.push(call);
    this.pump();
  }

  /**
   * Sends as much of the request bodies as flow control and the socket accept. Buffering more could exceed
   * `MAX_UNREAD_BYTES`, which closes the connection.
   */
  pump(): void {
    const uploads = this.#uploads;
    if (uploads.length === 0 || this.#isPumping) return;
    this.#isPumping = true;
    const wasEmpty = this.#socket.writableLength === 0;
    this.#socket.cork();
    // The uploads take turns, one frame each, until none of them can send.
    for (let held = 0; held < uploads.length && !this.#socket.writableNeedDrain;) {
      const call = uploads.shift()!;
      held++;
      if (this.#sendPiece(call)) {
        held = 0;
        this.#onUpload();
      }
      if (call.openBody !== null) this.#continueOpen(call, call.openBody);
      else if (!call.isWritten) uploads.push(call);
      else {
        call.beginWrite();
        this.#unwritten.push(call);
      }
    }
    this.#isPumping = false;
    this.flush();
    const sizeBytes = this.#socket.writableLength;
    this.#socket.uncork();
    this.#endWrites(wasEmpty && sizeBytes <= MAX_TAKEN_AT_ONCE_BYTES);
  }

  /** Queues a streamed body again if it has unsent bytes. Otherwise asks the caller for the next piece of the body. */
  #continueOpen(call: Http2Call, body: OpenBody): void {
    if (call.bodySent < body.length) this.#uploads.push(call);
    else call.duplex!.onDrain();
  }

  /** Stops sending the request's body. */
  forget(call: Http2Call): void {
    const at = this.#uploads.indexOf(call);
    if (at >= 0) this.#uploads.splice(at, 1);
  }

  /** Ends the request's stream with RST_STREAM. */
  reset(call: Http2Call, code: number): void {
    this.forget(call);
    call.bytesSent += this.#frame(RST_STREAM, 0, call.stream, code);
  }

  /** Sends a WINDOW_UPDATE that grants the target this many more bytes. Stream 0 stands for the connection. */
  sendWindowUpdate(stream: number, bytes: number): void {
    this.overheadBytes += this.#frame(WINDOW_UPDATE, 0, stream, bytes);
  }

  acknowledgeSettings(): void {
    this.overheadBytes += this.#frame(SETTINGS, ACK, 0, null);
  }

  acknowledgePing(bytes: Buffer, from: number): void {
    this.overheadBytes += this.#frame(PING, ACK, 0, null, 8);
    bytes.copy(this.#staging, this.#staged - 8, from, from + 8);
  }

  sendGoaway(code: number): void {
    this.overheadBytes += this.#frame(GOAWAY, 0, 0, null, 8);
    write32(this.#staging, this.#staged - 8, 0);
    write32(this.#staging, this.#staged - 4, code);
  }

  /** Increases the connection's send window. Returns false if the window now exceeds 2^31 - 1. */
  increaseWindow(bytes: number): boolean {
    this.#window += bytes;
    return this.#window <= MAX_31_BITS;
  }

  /** Increases a stream's send window. Returns false if the window now exceeds 2^31 - 1. */
  increaseStreamWindow(call: Http2Call, bytes: number): boolean {
    call.sendWindow += bytes;
    return call.sendWindow <= MAX_31_BITS;
  }

  /** Applies SETTINGS_INITIAL_WINDOW_SIZE to new and open streams. Returns false if a stream's window overflows. */
  setInitialWindow(bytes: number, open: readonly Http2Call[]): boolean {
    const change = bytes - this.#initialWindow;
    this.#initialWindow = bytes;
    for (const call of open) if (!this.increaseStreamWindow(call, change)) return false;
    return true;
  }

  /**
   * Schedules a flush. During a read, the flush happens when the read ends. Otherwise it happens at the end of the tick
   * if writes are batched, and at once if they are not.
   */
  flushSoon(): void {
    if (this.isReading || this.#isScheduled || this.#staged === 0) return;
    if (!this.#batches) return this.flush();
    this.#isScheduled = true;
    process.nextTick(flush, this);
  }

  /** Writes the buffered frames to the socket. If `isLast` is true, the socket is then destroyed. */
  flush(isLast = false): void {
    this.#isScheduled = false;
    if (this.#staged === 0 || this.#socket.destroyed) return;
    const bytes = Buffer.allocUnsafe(this.#staged);
    this.#staging.copy(bytes, 0, 0, this.#staged);
    this.#staged = 0;
    const wasEmpty = this.#socket.writableLength === 0;
    if (isLast) writeAndDestroy(this.#socket, bytes);
    else this.#socket.write(bytes);
    if (this.#socket.writableCorked === 0) this.#endWrites(wasEmpty);
  }

  /** A write that waits behind another leaves only when the thread next gets to it, at a time that is not known. */
  #endWrites(haveLeft: boolean): void {
    const unwritten = this.#unwritten;
    const nowMs = haveLeft && unwritten.length > 0 ? monotonicMs() : 0;
    for (let call = unwritten.pop(); call !== undefined; call = unwritten.pop()) if (haveLeft) call.endWrite(nowMs);
  }

  #openLong(call: Http2Call, block: Buffer, end: number): void {
    let from = 0;
    let type = HEADERS;
    do {
      const to = Math.min(block.length, from + DEFAULT_MAX_FRAME_BYTES);
      const flags = (to === block.length ? END_HEADERS : 0) | (from === 0 ? end : 0);
      this.#reserve(FRAME_HEADER_BYTES + to - from);
      const at = writeFrameHeader(this.#staging, this.#staged, to - from, type, flags, call.stream);
      block.copy(this.#staging, at, from, to);
      this.#staged = at + to - from;
      call.bytesSent += FRAME_HEADER_BYTES + to - from;
      from = to;
      type = CONTINUATION;
    } while (from < block.length);
  }

  /** Sends the next DATA frame of a request body. Returns false if flow control allows none. */
  #sendPiece(call: Http2Call): boolean {
    const { openBody } = call;
    const body = openBody ?? call.message.body!;
    const left = body.length - call.bodySent;
    const allowed = Math.max(0, Math.min(left, this.#window, call.sendWindow, DEFAULT_MAX_FRAME_BYTES));
    // An empty frame, which ends a streamed body, may be sent even if the flow-control window is used up.
    if (allowed === 0 && left > 0) return false;
    const piece = body.subarray(call.bodySent, call.bodySent + allowed);
    const { length } = piece;
    const isEnd = length === left && (openBody === null || openBody.isEnded);
    if (openBody !== null) openBody.isEndSent = isEnd;
    const isCopied = length <= COPIED_BYTES;
    this.#reserve(FRAME_HEADER_BYTES + (isCopied ? length : 0));
    const at = writeFrameHeader(this.#staging, this.#staged, length, DATA, isEnd ? END_STREAM : 0, call.stream);
    this.#staged = at;
    if (isCopied) {
      this.#staging.set(piece, at);
      this.#staged += length;
    } else {
      this.flush();
      this.#socket.write(piece);
    }
    call.bodySent += length;
    call.sendWindow -= length;
    this.#window -= length;
    call.bytesSent += FRAME_HEADER_BYTES + length;
    return true;
  }

  /**
   * Adds a frame to the write buffer and returns its size. The payload is `number` as 32 bits. If `number` is null,
   * `payloadBytes` bytes are left for the caller to fill.
   */
  #frame(type: number, flags: number, stream: number, number: number | null, payloadBytes = 0): number {
    const length = number === null ? payloadBytes : 4;
    this.#reserve(FRAME_HEADER_BYTES + length);
    const at = writeFrameHeader(this.#staging, this.#staged, length, type, flags, stream);
    if (number !== null) write32(this.#staging, at, number);
    this.#staged = at + length;
    return FRAME_HEADER_BYTES + length;
  }

  #reserve(bytes: number): void {
    const needed = this.#staged + bytes;
    if (needed <= this.#staging.length) return;
    if (needed > STAGING_BYTES) this.flush();
    const size = this.#staged + bytes;
    if (size <= this.#staging.length) return;
    const grown = Buffer.allocUnsafe(Math.max(size, Math.min(STAGING_BYTES, this.#staging.length * 2)));
    this.#staging.copy(grown, 0, 0, this.#staged);
    this.#staging = grown;
  }
}

function flush(sender: Sender): void {
  sender.flush();
}
