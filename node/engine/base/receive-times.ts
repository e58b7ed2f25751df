// Tells the drivers when the bytes that they are reading arrived.
//
// A thread reads a socket only when it has nothing else to do. If a response were timed then, its duration would include
// all that happened to the thread meanwhile, such as another VU's computing or a pause by a CPU limit. So before the
// thread reads, it notes the kernel's timestamp of each socket that has unread bytes (kernel-timestamps.ts). A read of
// those bytes gets that time. Every other read gets the current time, so an error can only make a duration longer.

import type { OnReadOpts, Socket } from "node:net";
import { monotonicMs } from "./clock.ts";
import { type KernelTimestamps, openKernelTimestamps } from "./kernel-timestamps.ts";
import { noteWork, PROMPT_MS, stalledBetween } from "./stalls.ts";

/** A socket that holds this much may have made the target wait, because a TCP window starts at about twice as much. */
const MIN_BLOCKING_BYTES = 32 * 1024;
/** A socket that Node has paused stays ready until it is peeked at, so the thread would spin without this limit. */
const MAX_SKIPPED_PEEKS = 64;

/** The native object below a socket. One for TLS has the connection below it as its parent. */
interface Handle {
  readonly fd: number;
  readonly bytesRead: number;
  readonly _parent?: Handle;
}

/** What is known about the unread bytes of one TCP connection. */
class Unread {
  readonly handle: Handle;
  /** The bytes up to this position of the stream had arrived at `arrivedMs`. It is 0 once they have been read. */
  upToBytes = 0;
  arrivedMs = 0;
  /** True if those bytes are so many that the target may have had to wait, and `blockingMs` is how long they waited. */
  isLarge = false;
  blockingMs = 0;
  /** The sum of earlier such waits, which delayed the bytes that followed, since a response last ended here. */
  blockedMs = 0;
  /** True once a response has ended in those bytes. */
  hasEnded = false;

  constructor(handle: Handle) {
    this.handle = handle;
  }

  /** Starts on the bytes that follow the noted ones. */
  advance(upToBytes: number): void {
    this.upToBytes = upToBytes;
    this.blockedMs += this.blockingMs;
    this.blockingMs = 0;
    this.hasEnded = false;
  }

  /** Notes the end of a response, and returns how long its sender had to wait for the thread. */
  endResponse(): number {
    const { blockedMs } = this;
    this.blockedMs = this.blockingMs = 0;
    this.hasEnded = true;
    return blockedMs;
  }
}

/** Describes the thread's latest read. */
export const lastRead = {
  /** The time that the read was given, and the time at which it took place. */
  receivedMs: 0,
  readMs: 0,
  /** True if `receivedMs` is the kernel's timestamp. */
  isStamped: false,
  /** True if `receivedMs` is known to be within `PROMPT_MS` of the arrival. */
  isExact: false,
  /** Null if the kernel does not time this connection. */
  unread: null as Unread | null,
};

let kernel: KernelTimestamps | null = null;
const byFd = new Map<number, Unread>();
/** Whatever is unread and has no timestamp has arrived since this time. */
let checkedMs = 0;
let skipped = 0;
let isReading = false;

/** Makes this thread use the kernel's timestamps if it can. In a sandbox, call it before the thread drops its rights. */
export function useKernelTimestamps(): void {
  kernel ??= openKernelTimestamps(beforeReads);
}

export function hasKernelTimestamps(): boolean {
  return kernel?.areKept === true;
}

/** During a read, returns the time at which its bytes arrived. At any other moment it returns the current time. */
export function receivedMs(): number {
  return isReading ? lastRead.receivedMs : monotonicMs();
}

/** A thread at full speed comes here thousands of times a second, and nothing has waited long enough to be worth a peek. */
function beforeReads(): void {
  const nowMs = monotonicMs();
  if (nowMs - checkedMs > PROMPT_MS || ++skipped === MAX_SKIPPED_PEEKS) noteUnread(nowMs);
  else checkedMs = nowMs;
}

/** Call this after work that began at `fromMs`, because Node's next step can be a read. Returns how long it took. */
export function afterWork(fromMs: number): number {
  const nowMs = monotonicMs();
  noteWork(nowMs);
  if (nowMs - fromMs > PROMPT_MS) noteUnread(nowMs, true);
  return nowMs - fromMs;
}

function noteUnread(nowMs: number, staysReady = false): void {
  checkedMs = nowMs;
  skipped = 0;
  kernel?.peekAll(onUnread, staysReady);
}

function onUnread(fd: number, sizeBytes: number, arrivedMs: number): void {
  const unread = byFd.get(fd);
  if (unread === undefined) return;
  unread.advance(unread.handle.bytesRead + sizeBytes);
  unread.arrivedMs = arrivedMs;
  unread.isLarge = sizeBytes >= MIN_BLOCKING_BYTES;
}

function connectionOf(socket: Socket): Handle | null {
  let handle = (Reflect.get(socket, "_handle") ?? null) as Handle | null;
  while (handle?._parent !== undefined) handle = handle._parent;
  return handle;
}

/**
 * Returns how long the thread was stalled between `fromMs` and its write to a socket, which has just returned. Only the
 * kernel can tell that from a stall after the write, during which the target was at work.
 */
export function stalledBeforeWriteMs(socket: Socket, fromMs: number, nowMs: number): number {
  noteWork(nowMs);
  const sentMs = kernel?.sentSinceMs(connectionOf(socket)?.fd ?? -1) ?? Number.NaN;
  return sentMs > fromMs ? stalledBetween(fromMs, sentMs) : 0;
}

/** Times the reads of one socket. */
export class SocketReads {
  #unread: Unread | null = null;
  #receivedMs = 0;

  /** Returns the time of the socket's latest bytes, for a reader that gets them later than within the read. */
  get receivedMs(): number {
    return this.#receivedMs;
  }

  /** Returns the options with which the socket must be made, if its reader has a buffer of its own. */
  around({ buffer, callback }: OnReadOpts): OnReadOpts {
    return { buffer, callback: (count, bytes) => this.#read(callback, count, bytes) };
  }

  /** Takes the socket, which is connecting, or is a TLS socket on top of a connection that is open. */
  attach<S extends Socket>(socket: S, hasOwnBuffer: boolean): S {
    if (!hasOwnBuffer) {
      const push = socket.push.bind(socket);
      socket.push = (chunk: unknown, encoding) => (chunk === null ? push(null) : this.#read(push, chunk, encoding));
    }
    if (kernel === null) return socket;
    if (socket.connecting) socket.once("connect", () => this.#watch(socket));
    else this.#watch(socket);
    return socket;
  }

  #watch(socket: Socket): void {
    const handle = connectionOf(socket);
    if (handle === null) return;
    const { fd } = handle;
    if (byFd.get(fd)?.handle === handle) this.#unread = byFd.get(fd)!;
    else if (kernel!.watch(fd)) byFd.set(fd, (this.#unread = new Unread(handle)));
    else this.#unread = null;
    // By the time of this event, a new socket may have the same number.
    socket.once("close", () => byFd.get(fd) === this.#unread && byFd.delete(fd));
  }

  #read<A, B>(take: (a: A, b: B) => boolean, a: A, b: B): boolean {
    // A connection through a proxy passes its bytes on within the read of the socket below it.
    if (isReading) return take(a, b);
    const unread = this.#unread;
    const nowMs = monotonicMs();
    if (unread !== null && unread.upToBytes > 0 && unread.handle.bytesRead > unread.upToBytes) unread.advance(0);
    const hasNote = unread !== null && unread.upToBytes > 0;
    const isStamped = hasNote && unread.arrivedMs <= nowMs;
    lastRead.readMs = nowMs;
    lastRead.receivedMs = this.#receivedMs = isStamped ? unread.arrivedMs : nowMs;
    lastRead.isStamped = isStamped;
    lastRead.isExact = isStamped || (unread !== null && !hasNote && nowMs - checkedMs <= PROMPT_MS);
    lastRead.unread = unread;
    if (isStamped && unread.isLarge) unread.blockingMs = nowMs - unread.arrivedMs;
    noteWork(nowMs);
    isReading = true;
    try {
      return take(a, b);
    } finally {
      isReading = false;
      const endMs = monotonicMs();
      // The next socket of this turn is read without another call of `beforeReads`.
      if (endMs - checkedMs > PROMPT_MS) noteUnread(endMs);
    }
  }
}
