// Holds one WebSocket step while it is in flight, and opens a connection for it if there is none.

import type { OpenCount } from "../../budget/open-count.ts";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import type { Endpoint } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Deadlines } from "../../timing/deadlines.ts";
import { doubtMs, endResponse, receivedMs } from "../../timing/receive-times.ts";
import type { ConnectTimings } from "../contract/connect-timings.ts";
import type { Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { HttpCall } from "../http/call.ts";
import { FIRST_SAMPLED_STATUS, reasonOfStatus } from "../http/response-text.ts";
import { Connection, type Opener } from "./connection.ts";
import { Handshake, type Offer } from "./handshake.ts";

const NO_BODY = Buffer.alloc(0);

export interface Carrier {
  /** False if the call only listens, so that a silent target is not at fault. */
  readonly awaitsAnswer: boolean;
  /** Called when the call has timed out or was aborted. Returns the error to report if it timed out. */
  abandon(): ErrorDetail;
}

export class WsCall extends HttpCall {
  readonly sink: Sink;
  carrier: Carrier | null = null;
  /** This is set if the call has tried to open a connection. */
  handshake: Handshake | null = null;
  /** The message that the step has waited for, or the response body if the server refused the upgrade. */
  received: Buffer = NO_BODY;
  /** True if the call was aborted after so long a wait that it counts as a timeout. */
  isOverdue = false;

  constructor(request: PreparedRequest, sink: Sink, deadlines: Deadlines, startMs: number) {
    super(request, sink, deadlines, startMs);
    this.sink = sink;
  }

  get waitingSinceMs(): number | null {
    return this.carrier?.awaitsAnswer === true ? this.startMs : null;
  }

  override get body(): Buffer {
    return this.received;
  }

  override sample(): Buffer {
    return this.received;
  }

  override values(name: string): string[] {
    return this.handshake?.values(name) ?? [];
  }

  headers(): readonly string[] {
    return this.handshake?.headers ?? [];
  }

  /** Moves the connection's byte counts to this call, and resets them. */
  takeTraffic(connection: Connection): void {
    this.bytesSent += connection.bytesSent;
    this.bytesReceived += connection.bytesReceived;
    connection.bytesSent = connection.bytesReceived = 0;
  }

  /** Ends the call without sending anything. The VU repeats the step once the agent may send load again. */
  defer(): void {
    if (this.settle(null)) this.sink.onDeferred();
  }

  override expire(): void {
    this.fail(this.carrier!.abandon());
  }

  override abort(isOverdue = false): Exchange {
    this.isOverdue = isOverdue;
    if (this.settle(null)) this.carrier?.abandon();
    return this;
  }
}

export interface Destination {
  readonly endpoint: Endpoint;
  readonly count: OpenCount;
}

export interface OpeningOwner {
  /** The owner must set the connection's `listener`, and is responsible for ending the call. */
  onOpened(connection: Connection): void;
  /** The call is ending without a connection. `error` is null if the call was deferred, never sent, or aborted in time. */
  onNotOpened(error: ErrorDetail | null): void;
}

/** Handles a call while its connection is being opened. */
export class Opening implements Opener, Carrier {
  readonly awaitsAnswer = true;
  readonly #call: WsCall;
  readonly #owner: OpeningOwner;
  readonly #head: string;
  readonly #connection: Connection;

  /** Opens a connection for `call`. The handshake is built from `request`, which may come from an earlier step. */
  static start(call: WsCall, request: PreparedRequest, destination: Destination, owner: OpeningOwner): void {
    call.handshake = new Handshake(request, request.message!.settings as unknown as Offer);
    const head = destination.endpoint.refusal ?? call.handshake.encode();
    if (typeof head === "string") call.carrier = new Opening(call, head, destination, owner);
    else {
      owner.onNotOpened(null);
      call.fail(head);
    }
  }

  private constructor(call: WsCall, head: string, { endpoint, count }: Destination, owner: OpeningOwner) {
    this.#call = call;
    this.#owner = owner;
    this.#head = head;
    this.#connection = new Connection(endpoint, call.handshake!, count, this);
  }

  onConnected(timings: ConnectTimings): void {
    const call = this.#call;
    if (!call.sink.mayBegin()) {
      this.#connection.destroy();
      this.#owner.onNotOpened(null);
      return call.defer();
    }
    call.setup = timings.setupOf(call.startMs, monotonicMs());
    call.beginWrite();
    this.#connection.requestUpgrade(this.#head);
  }

  onOpen(): void {
    this.#call.status = this.#call.handshake!.status;
    this.#call.beginResponse(receivedMs(), doubtMs());
    this.#call.takeTraffic(this.#connection);
    this.#owner.onOpened(this.#connection);
  }

  onNotOpened(error: ErrorDetail | null): void {
    const call = this.#call;
    const { status, body } = call.handshake!;
    const answer = `the WebSocket handshake was answered with ${status} ${reasonOfStatus(status, body)}`;
    const isErrorStatus = error === null && status >= FIRST_SAMPLED_STATUS;
    const cause = error ?? errorDetail(isErrorStatus ? "refused" : "protocol", answer);
    call.takeTraffic(this.#connection);
    if (error === null) {
      call.status = status;
      call.received = body;
      call.beginResponse(receivedMs(), doubtMs());
    }
    this.#owner.onNotOpened(cause);
    // As with HTTP, an error status is a response, which the step may even expect.
    if (isErrorStatus) call.succeed(receivedMs(), endResponse());
    else call.fail(cause);
  }

  abandon(): ErrorDetail {
    const error = this.#connection.openingTimeout;
    this.#call.takeTraffic(this.#connection);
    this.#connection.destroy();
    this.#owner.onNotOpened(this.#call.isSettled && !this.#call.isOverdue ? null : error);
    return error;
  }
}
