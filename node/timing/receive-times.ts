// Tells the drivers when the bytes that they are reading arrived.
//
// A thread reads a socket only when it has nothing else to do. If a response were timed then, its duration would include
// all that happened to the thread meanwhile, such as another VU's computing or a pause by a CPU limit. So before the
// thread reads, it notes the kernel's timestamp of each socket that has unread bytes (kernel-timestamps.ts). A read of
// those bytes gets that time. Every other read gets the current time, so an error can only make a duration longer.
//
// That costs two system calls for each socket, so the thread asks only if bytes may have waited for `MAX_UNNOTED_MS`.
//
// A timestamp is not enough for a first byte, because Linux merges the packets that wait in a socket and keeps only the last
// one's timestamp. Suppose that the thread sees its sockets empty at 0 ms and computes until 200 ms, while a head arrives
// at 20 ms and a body at 100 ms. The kernel then tells that two segments have come, and the last one at 100 ms. The
// response's end is exact, but its first byte came at some time between 0 and 100 ms. The read therefore gets the time
// 100 ms with a doubt of 100 ms. An interval that ends at the first byte ends at 100 ms, one that starts there starts at
// 0 ms, and the doubt is reported (added-time.ts). With a single segment there would be no doubt.

import type { OnReadOpts, Socket } from "node:net";
import { monotonicMs } from "./clock.ts";
import { type KernelTimestamps, openKernelTimestamps, type Peek } from "./kernel-timestamps.ts";
import {
  lastSleepEndMs,
  mayHaveWaitedMs,
  noteArrival,
  noteWork,
  PROMPT_MS,
  useScheduler,
  lastNoteMs,
} from "./stalls.ts";

/** A socket that holds this much may have made the target wait, because a TCP window starts at about twice as much. */
const MIN_BLOCKING_BYTES = 32 * 1024;
/** A socket that Node has paused stays ready until it is peeked at, so the thread would spin without this limit. */
const MAX_SKIPPED_PEEKS = 64;
/**
 * An interval may start this much after the earliest time of its start. With 0, every response that a thread at full speed
 * reads in one piece would seem to have taken a turn of that thread to arrive.
 */
const MAX_IGNORED_DOUBT_MS = 0.9;
/**
 * Bytes that cannot have waited longer than this are timed when they are read. It is less than `MIN_STALL_MS`, so that such a
 * time needs no warning, and more than a turn of a thread at full speed, for which the peeks would be a tenth of its work.
 */
const MAX_UNNOTED_MS = 1.9;
/** A close may go unseen for this long, which is about the time that it takes across a local network. */
const MAX_UNSEEN_CLOSE_MS = 0.2;

/** The native object below a socket. One for TLS has the connection below it as its parent. */
interface Handle {
  readonly fd: number;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly writeQueueSize: number;
  readonly _parent?: Handle;
}

interface ResponseTimes {
  readonly firstByteMs: number;
  readonly firstByteDoubtMs?: number | undefined;
  readonly endMs: number;
}

/** What is known about the unread bytes of one TCP connection. */
class Unread {
  readonly handle: Handle;
  /** The bytes up to this position of the stream had arrived at `arrivedMs`, and those up to `readBytes` are read. */
  upToBytes = 0;
  readBytes = 0;
  arrivedMs = 0;
  /** True if TLS has taken all those bytes and passed none on, as it does with a handshake or a session ticket. */
  wereSkipped = false;
  /** The socket was empty at `emptyMs`, and the first of those bytes were noted at `notedMs`. */
  emptyMs = 0;
  notedMs = 0;
  /** True if those bytes came in one segment, so that `arrivedMs` is the time of all of them. */
  isOneSegment = false;
  /** True if a FIN has followed them, so that `arrivedMs` may be its time. */
  isClosed = false;
  /** At least this many segments are noted or read, and `turn` is the last turn that has added to them. */
  segments = 0;
  turn = -1;
  /** True if the kernel's count was found right when it was last asked for, so that it need not be asked for each time. */
  isCounted = false;
  /** True if those bytes are so many that the target may have had to wait, and `blockingMs` is how long they waited. */
  isLarge = false;
  blockingMs = 0;
  /** The sum of earlier such waits, which delayed the bytes that followed, since a response last ended here. */
  blockedMs = 0;

  constructor(handle: Handle) {
    this.handle = handle;
  }

  note(peek: Peek): void {
    const { bytesRead } = this.handle;
    const upToBytes = bytesRead + peek.sizeBytes;
    if (upToBytes === this.upToBytes) return;
    const wasEmpty = bytesRead >= this.upToBytes;
    if (wasEmpty) this.emptyMs = emptyMs;
    if (wasEmpty) this.notedMs = peekedMs;
    this.upToBytes = upToBytes;
    this.wereSkipped = false;
    notedInThisTurn.push(this);
    this.isLarge = peek.sizeBytes >= MIN_BLOCKING_BYTES;
    this.blockedMs += this.blockingMs;
    this.blockingMs = 0;
    const nowMs = monotonicMs();
    const showsNoWait = nowMs - Math.min(peek.arrivedMs, Math.max(emptyMs, lastSleepEndMs())) < MAX_IGNORED_DOUBT_MS;
    if (wasEmpty && this.isCounted && showsNoWait) this.#takeTime(nowMs);
    else this.#takeTimestamp(peek, wasEmpty);
  }

  checkIfSkipped(): void {
    if (this.readBytes < this.upToBytes) this.wereSkipped = this.handle.bytesRead >= this.upToBytes;
  }

  /** The bytes have just arrived, so the current time will do, and the timestamp need not be checked. */
  #takeTime(nowMs: number): void {
    this.arrivedMs = nowMs;
    this.isOneSegment = this.isClosed = false;
    this.countSegment();
  }

  #takeTimestamp(peek: Peek, wasEmpty: boolean): void {
    kernel!.check(peek);
    const { arrivedMs, totalBytes, totalSegments } = peek;
    const laterBytes = Number.isNaN(arrivedMs) ? -1 : (totalBytes - this.upToBytes) | 0;
    this.arrivedMs = arrivedMs;
    this.isOneSegment = this.isCounted = wasEmpty && laterBytes === 0 && totalSegments - this.segments === 1;
    this.isClosed = laterBytes === 1;
    // If more has arrived since the peek, the kernel's count has segments that are not noted.
    this.segments = laterBytes === 0 ? totalSegments : Number.NaN;
    noteArrival(arrivedMs);
  }

  /** A turn empties the socket, so the next turn that finds bytes there has at least one more segment. */
  countSegment(): void {
    if (this.turn !== turns) this.segments++;
    this.turn = turns;
  }

  /** Returns the earliest time at which any of the noted bytes can have arrived. */
  get earliestMs(): number {
    if (this.isOneSegment) return this.arrivedMs;
    // A socket that Node has paused does not wake the thread, so a later sleep says nothing about it.
    return lastSleepEndMs() < this.notedMs ? Math.max(this.emptyMs, lastSleepEndMs()) : this.emptyMs;
  }

  /** Notes the end of a response, and returns how long its sender had to wait for the thread. */
  endResponse(): number {
    const { blockedMs } = this;
    this.blockedMs = this.blockingMs = 0;
    return blockedMs;
  }
}

/** What is known about the time at which a response has ended, if a read gave it that time. */
export class EndDoubt {
  /** The time of the read, which can be long after the arrival. */
  readonly readMs: number;
  /** True if the kernel times this connection. */
  readonly isOfKernel: boolean;
  /** The last byte may have arrived this much earlier. */
  lateMs: number;
  /** This replaces `lateMs` if other bytes turn out to follow the response, because the read's time is then theirs. */
  readonly ifFollowedMs: number;
  /** The target may have had to wait this long, because the thread left its socket full. */
  readonly blockedMs: number;
  onFollowed: (() => void) | null = null;

  constructor({ readMs, lateMs, doubtMs, unread }: Read) {
    this.readMs = readMs;
    this.isOfKernel = unread !== null;
    this.lateMs = lateMs;
    this.ifFollowedMs = Math.max(lateMs, doubtMs);
    this.blockedMs = unread?.endResponse() ?? 0;
  }
}

/** Describes a socket's latest read. Its next read overwrites the object. */
export class Read {
  /** The latest time at which its bytes can have arrived, and the time at which the read took place. */
  receivedMs = 0;
  readMs = 0;
  /** True if `receivedMs` is the kernel's timestamp. */
  isStamped = false;
  /** Any of the bytes may have arrived up to `doubtMs` before `receivedMs`, and the last one up to `lateMs`. */
  doubtMs = 0;
  lateMs = 0;
  /** Null if the kernel does not time this connection. */
  unread: Unread | null = null;
  /** This belongs to the response that has ended in this read, until other bytes are found behind it. */
  ended: EndDoubt | null = null;

  /** Call this when a response ends in this read. `isFollowed` says that other bytes may be behind it. */
  endResponse(isFollowed = false): EndDoubt {
    const doubt = (this.ended ??= new EndDoubt(this));
    if (isFollowed) this.noteLaterBytes();
    return doubt;
  }

  /** Call this on finding bytes behind a response that has ended. */
  noteLaterBytes(): void {
    const { ended } = this;
    if (ended === null) return;
    this.ended = null;
    ended.lateMs = ended.ifFollowedMs;
    ended.onFollowed?.();
  }
}

let kernel: KernelTimestamps | null = null;
const byFd = new Map<number, Unread>();
/** These sockets are in `byFd`. Asking Node for a descriptor is a native call, which each request would pay for. */
const watched = new WeakSet<Socket>();
/** Node reads noted bytes in the same turn, or in the next if they were noted after its poll. */
let notedInThisTurn: Unread[] = [];
let notedInLastTurn: Unread[] = [];
/** The time of the latest peek at the sockets. Whatever is unread and not noted has arrived since `emptyMs`. */
let peekedMs = 0;
let emptyMs = 0;
/** Node reads in this turn all that had arrived by this time. */
let polledMs = 0;
let skipped = 0;
let current: Read | null = null;
/** This counts the turns of the event loop in which a socket was ready. */
let turns = 0;

/** Makes this thread use the kernel's timestamps if it can. In a sandbox, call it before the thread drops its rights. */
export function useKernelTimestamps(): void {
  kernel ??= openKernelTimestamps(beforeReads);
  useScheduler(kernel);
}

export function hasKernelTimestamps(): boolean {
  return kernel?.areKept === true;
}

/** Returns the read that is taking place, if there is one. */
export function currentRead(): Read | null {
  return current;
}

/** During a read, returns the latest time at which its bytes can have arrived. At any other moment it returns the current time. */
export function receivedMs(): number {
  return current === null ? monotonicMs() : current.receivedMs;
}

/** Returns how much earlier than `receivedMs()` the bytes may have arrived. */
export function doubtMs(): number {
  return current === null ? 0 : current.doubtMs;
}

/** Call this when a response ends at `receivedMs()`. Outside a read it returns nothing. */
export function endResponse(isFollowed = false): EndDoubt | undefined {
  return current?.endResponse(isFollowed);
}

/** Returns the start of an interval that begins with an event at `latestMs`, or up to `widthMs` before that. */
export function intervalStartMs(latestMs: number, widthMs: number): number {
  return latestMs - Math.max(0, widthMs - MAX_IGNORED_DOUBT_MS);
}

/**
 * Returns the time from a response's first byte to its end. With doubt, it overlaps the wait for that byte. Without the
 * kernel, every response that is read after a stall has doubt, so there the phases simply add up to the duration.
 */
export function receivingMsOf({ firstByteMs, firstByteDoubtMs = 0, endMs }: ResponseTimes): number {
  return endMs - intervalStartMs(firstByteMs, hasKernelTimestamps() ? firstByteDoubtMs : 0);
}

/** During a read, returns a time by which its socket had sent its latest data. */
export function sentByMs(): number {
  const fd = current?.unread?.handle.fd;
  return fd === undefined ? Number.POSITIVE_INFINITY : kernel!.sentByMs(fd);
}

/** Returns the bytes that a socket's peer has acknowledged. Without the kernel's help, they are those that Node is rid of. */
export function takenBytesOf(socket: Socket): number {
  const handle = connectionOf(socket);
  if (handle === null || socket.connecting) return 0;
  return kernel?.ackedBytes(handle.fd) || handle.bytesWritten - handle.writeQueueSize;
}

function beforeReads(): void {
  const nowMs = monotonicMs();
  turns++;
  if (notedInThisTurn.length + notedInLastTurn.length > 0) findSkipped();
  emptyMs = Math.max(emptyMs, polledMs);
  // The thread may have been paused since Node polled, so only the note before that is certain.
  polledMs = Math.min(nowMs, lastNoteMs());
  noteWork(nowMs);
  if (nowMs - emptyMs > MAX_UNNOTED_MS || ++skipped === MAX_SKIPPED_PEEKS || !kernel!.areKept) noteUnread(nowMs);
}

/** Finds noted bytes that TLS has kept for itself. The next response would otherwise seem to have begun with them. */
function findSkipped(): void {
  for (const unread of notedInLastTurn) unread.checkIfSkipped();
  for (const unread of notedInThisTurn) unread.checkIfSkipped();
  notedInLastTurn = notedInThisTurn;
  notedInThisTurn = [];
}

/** Call this after work that began at `fromMs`, because Node's next step can be a read. Returns how long it took. */
export function afterWork(fromMs: number): number {
  const nowMs = monotonicMs();
  noteWork(nowMs);
  if (nowMs - fromMs > MAX_UNNOTED_MS) noteUnread(nowMs, true);
  return nowMs - fromMs;
}

function noteUnread(nowMs: number, staysReady = false): void {
  peekedMs = nowMs;
  skipped = 0;
  kernel?.peekAll(onUnread, staysReady);
  emptyMs = nowMs;
}

function onUnread(peek: Peek): void {
  byFd.get(peek.fd)?.note(peek);
}

export function connectionOf(socket: Socket): Handle | null {
  let handle = (Reflect.get(socket, "_handle") ?? null) as Handle | null;
  while (handle?._parent !== undefined) handle = handle._parent;
  return handle;
}

/** No socket had a close in this turn and at this time. */
const allOpen = { turn: -1, atMs: 0 };
let hasFoundClose = false;

/**
 * Returns true if the target's close has arrived, or null if this thread cannot ask the kernel. A system call for each
 * request costs 6 % at full speed, so the requests of a moment share one, until a target is seen to close without notice.
 */
export function hasClosed(socket: Socket): boolean | null {
  if (kernel === null) return null;
  if (!hasFoundClose && watched.has(socket) && areAllOpen(kernel)) return false;
  const isClosed = kernel.hasClosed(fdOf(socket));
  hasFoundClose ||= isClosed;
  return isClosed;
}

function areAllOpen(asked: KernelTimestamps): boolean {
  const nowMs = monotonicMs();
  if (allOpen.turn === turns && nowMs - allOpen.atMs < MAX_UNSEEN_CLOSE_MS) return true;
  const found = asked.pollAll();
  if (found === "closed") return false;
  // This spares the peek for a response that comes at once.
  if (found === "nothing") emptyMs = nowMs;
  allOpen.turn = turns;
  allOpen.atMs = nowMs;
  return true;
}

/** Makes the socket's close a reset, if this thread can ask the kernel. */
export function resetAtClose(socket: Socket): void {
  kernel?.resetAtClose(fdOf(socket));
}

/** Returns the descriptor of a socket's connection, or -1 if it has none, as on Windows. */
export function fdOf(socket: Socket): number {
  return connectionOf(socket)?.fd ?? -1;
}

/** Times the reads of one socket. */
export class SocketReads {
  /** The socket's latest read, for a reader that gets its bytes later than within the read. */
  readonly latest = new Read();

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
    const known = byFd.get(fd);
    const unread = known?.handle === handle ? known : kernel!.watch(fd) ? new Unread(handle) : null;
    this.latest.unread = unread;
    if (unread === null) return;
    byFd.set(fd, unread);
    watched.add(socket);
    // By the time of this event, a new socket may have the same number.
    socket.once("close", () => byFd.get(fd) === unread && byFd.delete(fd));
  }

  #read<A, B>(take: (a: A, b: B) => boolean, a: A, b: B): boolean {
    // A connection through a proxy passes its bytes on within the read of the socket below it.
    if (current !== null) return take(a, b);
    const read = this.latest;
    const nowMs = (read.readMs = monotonicMs());
    noteWork(nowMs);
    if (read.unread !== null) timeByKernel(read, read.unread);
    else {
      read.receivedMs = nowMs;
      read.isStamped = false;
      read.ended = null;
      read.doubtMs = read.lateMs = mayHaveWaitedMs(0, nowMs);
    }
    current = read;
    try {
      return take(a, b);
    } finally {
      current = null;
      const endMs = monotonicMs();
      if (endMs - nowMs > PROMPT_MS) noteWork(endMs);
      // The next socket of this turn is read without another call of `beforeReads`.
      if (endMs - emptyMs > MAX_UNNOTED_MS) noteUnread(endMs);
    }
  }
}

function timeByKernel(read: Read, unread: Unread): void {
  const { bytesRead } = unread.handle;
  const { readMs } = read;
  // TLS passes on the records of one system call separately, and they share its times.
  if (bytesRead === unread.readBytes) return read.noteLaterBytes();
  const startsInNote = unread.readBytes < unread.upToBytes && !unread.wereSkipped;
  const endsInNote = bytesRead <= unread.upToBytes;
  unread.readBytes = bytesRead;
  read.isStamped = endsInNote && unread.arrivedMs <= readMs;
  if (read.isStamped && unread.arrivedMs === read.receivedMs) read.noteLaterBytes();
  read.ended = null;
  read.receivedMs = read.isStamped ? unread.arrivedMs : readMs;
  const unnotedMs = Math.max(emptyMs, lastSleepEndMs());
  read.doubtMs = Math.max(0, read.receivedMs - (startsInNote ? unread.earliestMs : unnotedMs));
  if (endsInNote) read.lateMs = read.isStamped && !unread.isClosed ? 0 : read.doubtMs;
  else read.lateMs = Math.max(0, readMs - unnotedMs);
  if (read.isStamped && unread.isLarge) unread.blockingMs = readMs - unread.arrivedMs;
  if (!endsInNote) unread.countSegment();
}
