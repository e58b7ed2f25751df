// Opens, reads and ends the streams that agents use in addition to their links, with a timeout on every step.

import type { Connection, Stream } from "@libp2p/interface";
import type { ByteStream } from "@libp2p/utils";
import type { Host } from "./host.ts";
import type { Reachable } from "./network.ts";

/** A transfer is aborted if the peer takes longer than this for one step. */
const STEP_TIMEOUT_MS = 10_000;

export interface StreamEvents {
  /** Resolves when an attempt to connect to the member has ended. */
  dial(member: Reachable): Promise<void>;
  isMember(peer: string): boolean;
  malformed(peer: string, cause: Error): void;
}

export type Channel = ByteStream<Stream>;

/** Opens a stream to a member, which is dialled if there is no connection to it. */
export async function openStream(host: Host, events: StreamEvents, to: Reachable, protocol: string): Promise<Stream> {
  const find = () => host.getConnections().find((one) => one.remotePeer.toString() === to.id && one.status === "open");
  if (find() === undefined) await events.dial(to);
  const connection = find();
  if (connection === undefined) throw new Error("the peer cannot be reached");
  return inTime((signal) => connection.newStream(protocol, { signal }));
}

export async function readByte(channel: Channel): Promise<number> {
  return (await inTime((signal) => channel.read({ bytes: 1, signal }))).get(0);
}

export function writeByte(channel: Channel, byte: number): Promise<void> {
  return inTime((signal) => channel.write(Uint8Array.of(byte), { signal }));
}

/** Runs one step with a timeout. `AbortSignal.timeout` would leave a timer behind for every chunk. */
export async function inTime<T>(step: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), STEP_TIMEOUT_MS).unref();
  try {
    return await step(controller.signal);
  } finally {
    clearTimeout(timer);
  }
}

/** Aborts a stream or a connection, including one that is half closed because its peer does not respond. */
export function abort(target: Stream | Connection, cause: unknown): void {
  try {
    target.abort(cause instanceof Error ? cause : new Error(String(cause)));
  } catch {
    // libp2p throws if the socket is already gone, even while the status is still open. Nothing is left to abort then.
  }
}
