// Asks Linux when the unread bytes of a thread's sockets arrived. It calls the C library through `node:ffi`, so nothing
// has to be compiled.
//
// With SO_TIMESTAMPNS the kernel notes the arrival of every packet, and a recvmsg with MSG_PEEK returns that time without
// consuming or copying the bytes. But the time is gone once Node has read them, and Node calls no JavaScript before it
// reads. So the sockets are also put into an epoll instance of our own, which Node's event loop watches like a pipe. The
// kernel wakes the newest watcher of a socket first, so our instance becomes ready before the socket does, and Node calls
// `onReady` before it reads that socket. The exception is a socket that was ready first, as it is when it has connected. It
// stays ahead until a poll finds it empty, so what arrives before that poll may be read without its timestamp.
//
// A script shares this thread's built-in objects, and `memory` holds pointers that the kernel writes through. It is
// therefore only indexed, because a method call would hand it to a script that has replaced the method.

import { isBuiltin } from "node:module";
import { Socket } from "node:net";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import { monotonicMs } from "./clock.ts";

/** What the kernel knows about the unread bytes of one socket. The object is reused for the next socket. */
export interface Peek {
  fd: number;
  sizeBytes: number;
  /** The timestamp of the last packet, or NaN if it has none. It can be too early, so use it only after `check`. */
  arrivedMs: number;
  /**
   * After `check`, these are all that the connection has received. A FIN counts as a byte but not as a segment, and both
   * counts wrap at 2^32.
   */
  totalBytes: number;
  totalSegments: number;
}

export interface KernelTimestamps {
  /** True once the kernel has given a timestamp that could be checked. Some sandboxed kernels never do. */
  readonly areKept: boolean;
  /** Starts to watch a socket that Node has connected. Returns false if the kernel refuses. */
  watch(fd: number): boolean;
  /**
   * Reports each watched socket that has received bytes since the last call and still holds some. If `staysReady` is
   * true, `onReady` is still called before Node reads them, and so keeps its place ahead of those sockets.
   */
  peekAll(onUnread: (peek: Peek) => void, staysReady: boolean): void;
  /** Completes a peek with one more system call, and makes its time NaN if that is in doubt. */
  check(peek: Peek): void;
  /** Returns a time by which the socket had sent its latest data, or Infinity if the kernel does not tell. */
  sentByMs(fd: number): number;
  /** Returns the bytes that the peer has acknowledged, which wrap at 2^32, or 0 if the kernel does not tell. */
  ackedBytes(fd: number): number;
  /** Returns true if a FIN or a reset has arrived, whether or not Node has seen it. */
  hasClosed(fd: number): boolean;
  /** Says if `hasClosed` is true for any watched socket, or else if `peekAll` would report any. It consumes nothing. */
  pollAll(): "closed" | "unread" | "nothing";
  /** Makes the socket's close a reset, which discards what is still unsent. Node cannot do that for TLS. */
  resetAtClose(fd: number): void;
  /** Returns how long this thread has waited for a core since it began, or 0 if the kernel does not tell. */
  runQueueMs(): number;
}

// These values are the same on x64 and arm64.
const [AF_INET, SOCK_DGRAM, CLOEXEC, CLOCK_REALTIME, CLOCK_MONOTONIC_COARSE] = [2, 2, 0x80000, 0, 6];
const [SOL_SOCKET, SO_LINGER, SO_TIMESTAMPNS, IPPROTO_TCP, TCP_INFO] = [1, 13, 35, 6, 11];
const [EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLLIN_EDGE_TRIGGERED] = [1, 3, 1 | (1 << 31)];
const [POLLIN, EPOLLERR, POLLHUP, POLLRDHUP] = [0x1, 0x8, 0x10, 0x2000];
const MSG_PEEK_TRUNC_DONTWAIT = 0x2 | 0x20 | 0x40;

// These are the places of the C structures in `memory`, and of their fields, in units of four bytes.
const [MSGHDR, IOVEC, CMSG, POLLFD, TIMESPEC, INTEGER, INFO, TEXT, EVENTS] = [0, 16, 20, 28, 32, 36, 40, 104, 128];
const [MSG_IOV, MSG_IOVLEN, MSG_CONTROL, MSG_CONTROLLEN] = [MSGHDR + 4, MSGHDR + 6, MSGHDR + 8, MSGHDR + 10];
const [CMSG_BYTES, CMSG_TIMESPEC] = [32, CMSG + 4];
const [INFO_BYTES, TEXT_BYTES] = [228, 64n];
const [LAST_DATA_SENT, LAST_DATA_RECV] = [INFO + 11, INFO + 13];
const [BYTES_ACKED, BYTES_RECEIVED, DATA_SEGS_IN, RCV_OOOPACK] = [INFO + 30, INFO + 32, INFO + 38, INFO + 56];
/** An `epoll_event` is packed on x64 only. */
const [EVENT_SIZE, EVENT_FD] = process.arch === "x64" ? [3, 1] : [4, 2];
const MAX_EVENTS = 1024;
/** This is more than any socket's buffer holds, so that a peek reaches the last packet. */
const PEEK_BYTES = 1n << 30n;

/** Timestamps are in wall-clock time. If that clock has moved this much against the monotonic one, it was set. */
const MIN_CLOCK_STEP_MS = 0.05;
/** TCP_INFO counts in the kernel's ticks, which last at most this long. */
const MAX_TICK_MS = 10;
/** Threads inherit the environment data under this key from the thread that starts them. */
const IS_OFF = "loadswarm.timestampsAreOff";
const [SPACE, ZERO] = [0x20, 0x30];

const [int, pointer] = ["int32", "pointer"] as const;
const FUNCTIONS = {
  clock_getres: { arguments: [int, pointer], return: int },
  clock_gettime: { arguments: [int, pointer], return: int },
  epoll_create1: { arguments: [int], return: int },
  epoll_ctl: { arguments: [int, int, int, pointer], return: int },
  epoll_wait: { arguments: [int, pointer, int, int], return: int },
  getsockopt: { arguments: [int, int, int, pointer, pointer], return: int },
  open: { arguments: ["string", int], return: int },
  poll: { arguments: [pointer, int, int], return: int },
  pread: { arguments: [int, pointer, pointer, pointer], return: int },
  recvmsg: { arguments: [int, pointer, int], return: int },
  setsockopt: { arguments: [int, int, int, pointer, int], return: int },
  socket: { arguments: [int, int, int], return: int },
} as const;

/** The native object below a socket of Node. */
interface Pipe {
  onread(): void;
  open(fd: number): number;
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  unref(): void;
}

/** Decides for the threads and the sandboxes that this process starts from now on. */
export function allowTimestamps(areAllowed: boolean): void {
  setEnvironmentData(IS_OFF, !areAllowed);
}

export function mayHaveTimestamps(): boolean {
  if (getEnvironmentData(IS_OFF) === true) return false;
  return process.platform === "linux" && ["x64", "arm64"].includes(process.arch) && isBuiltin("node:ffi");
}

/** Returns null if this system or this thread's rights do not allow it. `onReady` must call `peekAll` within moments. */
export function openKernelTimestamps(onReady: () => void): KernelTimestamps | null {
  const { emitWarning } = process;
  // Node warns that `node:ffi` is experimental, which a user can do nothing about.
  process.emitWarning = () => {};
  try {
    return mayHaveTimestamps() ? new Timestamps(process.getBuiltinModule("node:ffi"), onReady) : null;
  } catch {
    return null;
  } finally {
    process.emitWarning = emitWarning;
  }
}

type Ffi = typeof import("node:ffi");

class Timestamps implements KernelTimestamps {
  readonly #libc: ReturnType<typeof bind>;
  readonly #memory = new Int32Array(new ArrayBuffer(4 * (EVENTS + MAX_EVENTS * EVENT_SIZE)));
  readonly #bytes = new Uint8Array(this.#memory.buffer);
  readonly #at: Readonly<Record<"msghdr" | "timespec" | "integer" | "pollfd" | "info" | "text" | "events", bigint>>;
  readonly #epoll: number;
  /** This epoll instance has the same sockets, and reports only those whose close has arrived. */
  readonly #closes: number;
  readonly #schedstat: number;
  readonly #tickMs: number;
  readonly #peek: Peek = { fd: -1, sizeBytes: 0, arrivedMs: 0, totalBytes: 0, totalSegments: 0 };
  /** For each socket, the number of packets that it had received out of order when it was last asked. */
  readonly #outOfOrder: number[] = [];
  /** For each socket, the time by which all of those had arrived. One of them can be peeked at more than once. */
  readonly #reorderedUntilMs: number[] = [];
  /** Wall-clock time minus monotonic time lies between these. The lower one is used, which errs towards later arrivals. */
  #minOffsetMs = Number.NEGATIVE_INFINITY;
  #maxOffsetMs = Number.POSITIVE_INFINITY;
  /** A packet that arrived before this time may have a timestamp from before the wall clock was set. */
  #clockSetMs = 0;
  areKept = false;

  constructor(ffi: Ffi, onReady: () => void) {
    const libc = (this.#libc = bind(ffi));
    const base = ffi.getRawPointer(this.#memory);
    const at = (place: number): bigint => base + BigInt(4 * place);
    this.#at = {
      msghdr: at(MSGHDR),
      timespec: at(TIMESPEC),
      integer: at(INTEGER),
      pollfd: at(POLLFD),
      info: at(INFO),
      text: at(TEXT),
      events: at(EVENTS),
    };
    const longs = new BigUint64Array(this.#memory.buffer);
    longs[MSG_IOV / 2] = at(IOVEC);
    longs[MSG_IOVLEN / 2] = 1n;
    longs[MSG_CONTROL / 2] = at(CMSG);
    longs[IOVEC / 2 + 1] = PEEK_BYTES;
    // The kernel rewrites its own code whenever the first socket asks for timestamps or the last one closes. This
    // socket, which is never bound, keeps that from happening for each connection.
    const keeper = libc.socket(AF_INET, SOCK_DGRAM | CLOEXEC, 0);
    pipeOf(keeper);
    if (!this.#askForTimestamps(keeper)) throw new Error("SO_TIMESTAMPNS was refused");
    const pipe = pipeOf((this.#epoll = libc.epoll_create1(CLOEXEC)));
    // With an empty buffer, libuv reports that the descriptor is ready and does not try to read it.
    pipe.useUserBuffer(new Uint8Array(0));
    pipe.onread = onReady;
    if (pipe.readStart() !== 0) throw new Error("the epoll instance cannot be watched");
    pipeOf((this.#closes = libc.epoll_create1(CLOEXEC)));
    this.#schedstat = libc.open("/proc/thread-self/schedstat", CLOEXEC);
    if (this.#schedstat >= 0) pipeOf(this.#schedstat);
    const hasTick = libc.clock_getres(CLOCK_MONOTONIC_COARSE, this.#at.timespec) === 0;
    this.#tickMs = hasTick ? this.#msAt(TIMESPEC) : MAX_TICK_MS;
    this.#compareClocks();
  }

  watch(fd: number): boolean {
    this.#outOfOrder[fd] = this.#reorderedUntilMs[fd] = 0;
    if (!this.#control(EPOLL_CTL_ADD, fd, this.#closes, POLLRDHUP)) return false;
    return this.#askForTimestamps(fd) && this.#control(EPOLL_CTL_ADD, fd);
  }

  sentByMs(fd: number): number {
    if (!this.areKept || !this.#readInfo(fd)) return Number.POSITIVE_INFINITY;
    // This clock gives the start of the current tick, which is what TCP_INFO counts from.
    this.#libc.clock_gettime(CLOCK_MONOTONIC_COARSE, this.#at.timespec);
    return this.#msAt(TIMESPEC) - this.#memory[LAST_DATA_SENT]! + this.#tickMs;
  }

  ackedBytes(fd: number): number {
    return this.#readInfo(fd) ? this.#memory[BYTES_ACKED]! >>> 0 : 0;
  }

  hasClosed(fd: number): boolean {
    const memory = this.#memory;
    memory[POLLFD] = fd;
    // The lower half asks for events, and the upper half gets those that have happened.
    memory[POLLFD + 1] = POLLRDHUP;
    return this.#libc.poll(this.#at.pollfd, 1, 0) > 0 && ((memory[POLLFD + 1]! >> 16) & (POLLRDHUP | POLLHUP)) !== 0;
  }

  resetAtClose(fd: number): void {
    // A `struct linger` is two integers, which here mean "on" and "0 seconds".
    this.#memory[INTEGER] = 1;
    this.#memory[INTEGER + 1] = 0;
    this.#libc.setsockopt(fd, SOL_SOCKET, SO_LINGER, this.#at.integer, 8);
  }

  pollAll(): "closed" | "unread" | "nothing" {
    const memory = this.#memory;
    memory[POLLFD] = this.#closes;
    memory[POLLFD + 2] = this.#epoll;
    memory[POLLFD + 1] = memory[POLLFD + 3] = POLLIN;
    const count = this.#libc.poll(this.#at.pollfd, 2, 0);
    if (count === 0) return "nothing";
    return count < 0 || memory[POLLFD + 1]! >> 16 !== 0 ? "closed" : "unread";
  }

  /** The file has three numbers, and the second is this time in nanoseconds. */
  runQueueMs(): number {
    const bytes = this.#bytes;
    const end = 4 * TEXT + this.#libc.pread(this.#schedstat, this.#at.text, TEXT_BYTES, 0n);
    let at = 4 * TEXT;
    while (at < end && bytes[at] !== SPACE) at++;
    let nanoseconds = 0;
    for (at++; at < end && bytes[at] !== SPACE; at++) nanoseconds = 10 * nanoseconds + bytes[at]! - ZERO;
    return nanoseconds / 1e6;
  }

  peekAll(onUnread: (peek: Peek) => void, staysReady: boolean): void {
    const memory = this.#memory;
    const peek = this.#peek;
    this.#compareClocks();
    let lastFd = -1;
    for (let count = MAX_EVENTS; count === MAX_EVENTS;) {
      count = this.#libc.epoll_wait(this.#epoll, this.#at.events, MAX_EVENTS, 0);
      for (let i = 0; i < count; i++) {
        // A peek would take the socket's error, and Node would then see a reset as a clean close.
        if ((memory[EVENTS + i * EVENT_SIZE]! & EPOLLERR) !== 0) continue;
        const fd = memory[EVENTS + i * EVENT_SIZE + EVENT_FD]!;
        memory[MSG_CONTROLLEN] = CMSG_BYTES;
        peek.sizeBytes = this.#libc.recvmsg(fd, this.#at.msghdr, MSG_PEEK_TRUNC_DONTWAIT);
        if (peek.sizeBytes <= 0) continue;
        peek.fd = lastFd = fd;
        peek.arrivedMs = memory[MSG_CONTROLLEN] === 0 ? Number.NaN : this.#msAt(CMSG_TIMESPEC) - this.#minOffsetMs;
        onUnread(peek);
      }
    }
    if (staysReady && lastFd >= 0) this.#control(EPOLL_CTL_MOD, lastFd);
  }

  /**
   * After a loss, the last bytes may have arrived long before the ones that were sent again, so their time would hide the
   * wait. TCP_INFO shows that, and also a timestamp that is plainly wrong.
   */
  check(peek: Peek): void {
    const memory = this.#memory;
    const { fd, arrivedMs } = peek;
    peek.arrivedMs = Number.NaN;
    // The thread may be paused after the kernel has answered, which must not make the timestamp seem too old.
    const ageMs = monotonicMs() - arrivedMs;
    if (Number.isNaN(arrivedMs) || !this.#readInfo(fd)) return;
    this.areKept = true;
    peek.totalBytes = memory[BYTES_RECEIVED]!;
    peek.totalSegments = memory[DATA_SEGS_IN]!;
    const nowMs = monotonicMs();
    if (this.#outOfOrder[fd] !== memory[RCV_OOOPACK]) this.#reorderedUntilMs[fd] = nowMs;
    this.#outOfOrder[fd] = memory[RCV_OOOPACK]!;
    const isPlausible = arrivedMs <= nowMs && ageMs <= memory[LAST_DATA_RECV]! + MAX_TICK_MS;
    const wasInOrder = arrivedMs > this.#reorderedUntilMs[fd]!;
    if (isPlausible && wasInOrder && arrivedMs > this.#clockSetMs) peek.arrivedMs = arrivedMs;
  }

  /**
   * Narrows the bounds of the offset, and notes it if the wall clock has left them. The thread can be paused between its
   * readings of the two clocks, so one comparison gives only bounds.
   */
  #compareClocks(): void {
    const beforeMs = monotonicMs();
    this.#libc.clock_gettime(CLOCK_REALTIME, this.#at.timespec);
    const minMs = this.#msAt(TIMESPEC) - monotonicMs();
    const maxMs = this.#msAt(TIMESPEC) - beforeMs;
    const wasSet = minMs > this.#maxOffsetMs + MIN_CLOCK_STEP_MS || maxMs < this.#minOffsetMs - MIN_CLOCK_STEP_MS;
    if (wasSet || minMs > this.#minOffsetMs) this.#minOffsetMs = minMs;
    if (wasSet || maxMs < this.#maxOffsetMs) this.#maxOffsetMs = maxMs;
    if (wasSet) this.#clockSetMs = monotonicMs();
  }

  #msAt(timespec: number): number {
    return (this.#memory[timespec]! >>> 0) * 1e3 + this.#memory[timespec + 2]! / 1e6;
  }

  /** Returns false if the answer lacks a field, as it does before Linux 5.4. */
  #readInfo(fd: number): boolean {
    this.#memory[INTEGER] = INFO_BYTES;
    const result = this.#libc.getsockopt(fd, IPPROTO_TCP, TCP_INFO, this.#at.info, this.#at.integer);
    return result === 0 && this.#memory[INTEGER] === INFO_BYTES;
  }

  #control(operation: number, fd: number, epoll = this.#epoll, events = EPOLLIN_EDGE_TRIGGERED): boolean {
    this.#memory[EVENTS] = events;
    this.#memory[EVENTS + EVENT_FD] = fd;
    return this.#libc.epoll_ctl(epoll, operation, fd, this.#at.events) === 0;
  }

  #askForTimestamps(fd: number): boolean {
    this.#memory[INTEGER] = 1;
    return this.#libc.setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, this.#at.integer, 4) === 0;
  }
}

function bind(ffi: Ffi): import("node:ffi").DynamicLibraryResult<typeof FUNCTIONS>["functions"] {
  return ffi.dlopen(null, FUNCTIONS).functions;
}

/** Hands a descriptor to Node, which closes it when the thread ends. Node exports no class for that. */
function pipeOf(fd: number): Pipe {
  const socket = new Socket();
  try {
    // The path is refused, but only after the socket has got its native object.
    socket.connect({ path: true as never });
  } catch {}
  const pipe = new (Reflect.get(socket, "_handle").constructor as new (type: number) => Pipe)(0);
  socket.destroy();
  if (fd < 0 || pipe.open(fd) !== 0) throw new Error("the descriptor was refused");
  pipe.unref();
  return pipe;
}
