// Publishes and subscribes over one NATS connection. A request and a JetStream publish both wait for a reply in the
// connection's inbox.

import { createRequire } from "node:module";
import type * as Nats from "@nats-io/transport-node";
import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import type { Endpoint } from "../../net/socket.ts";
import { bufferOf, headersOf, refusal } from "../broker/message.ts";
import { type Done, LibraryTransport } from "../broker/transport.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import type { MessageCall } from "../socket/call.ts";
import type { TransportEvents, Transports } from "../socket/channel.ts";
import { Wire, greet } from "./wire.ts";

const nats = createRequire(import.meta.url)("@nats-io/transport-node") as typeof Nats;

/** The library's timeout is this much longer than the step's, so that the step times out first. */
const TIMEOUT_MARGIN_MS = 1000;
const NO_RESPONDERS_STATUS = 503;

const NO_RESPONDERS = errorDetail("refused", "503: no subscriber answers requests on this subject");
const NO_STREAM = errorDetail("refused", "503: no JetStream stream stores this subject");
const NOT_JETSTREAM = errorDetail("protocol", "the reply is not a JetStream acknowledgement");
const BAD_SUBJECT = errorDetail("other", "not sent: the subject has a space, a wildcard or an empty word");

export const NATS_TRANSPORTS: Transports = {
  tlsSchemes: ["nats+tls:"],
  unsendable({ message }) {
    const { topic, queue } = message!.values!;
    const flaw = message!.subscription === undefined ? /\s|(?:^|\.)[*>]?(?:\.|$)/ : /\s|(?:^|\.)(?:\.|$)/;
    return flaw.test(topic!) || (queue !== undefined && /\s/.test(queue)) ? BAD_SUBJECT : null;
  },
  open: (endpoint, events, request) => new NatsTransport(endpoint, events, request),
};

function loginOf({ username, password, token, nKey, credentials }: Record<string, string>): Nats.Authenticator {
  if (credentials !== undefined) return nats.credsAuthenticator(Buffer.from(`${credentials}\n`));
  if (nKey !== undefined) return nats.nkeyAuthenticator(Buffer.from(nKey));
  if (token !== undefined) return nats.tokenAuthenticator(token);
  return username === undefined ? () => {} : nats.usernamePasswordAuthenticator(username, password);
}

/** Returns the reason why JetStream did not store a message, or null if the message was stored. */
function flawOfAcknowledgement(reply: Nats.Msg): ErrorDetail | null {
  try {
    const { error, seq } = reply.json<{ error?: { err_code: number; description: string }; seq?: number }>();
    if (error !== undefined) return refusal(`JetStream ${Number(error.err_code)}`, error.description);
    return typeof seq === "number" ? null : NOT_JETSTREAM;
  } catch {
    return NOT_JETSTREAM;
  }
}

/** A service reports an error in these two headers of an otherwise ordinary reply (NATS ADR-32). */
function serviceErrorOf({ headers }: Nats.Msg): ErrorDetail | null {
  const [text, code] = ["Nats-Service-Error", "Nats-Service-Error-Code"].map((name) =>
    headers?.has(name, nats.Match.IgnoreCase) === true ? headers.get(name, nats.Match.IgnoreCase) : undefined,
  );
  if (text === undefined && code === undefined) return null;
  const label = /^[\w-]{1,32}$/.test(code ?? "") ? `service error ${code}` : "service error";
  return refusal(label, text || "no description");
}

class NatsTransport extends LibraryTransport {
  #wire!: Wire;
  #client!: Nats.NatsConnection;
  #inbox: string | null = null;
  #requests = 0;
  /** The reply subject of the request in flight. Extra replies to earlier requests have other subjects. */
  #replySubject = "";

  constructor(endpoint: Endpoint, events: TransportEvents, request: PreparedRequest) {
    super(events);
    greet(
      endpoint,
      events,
      (socket) => (this.sockets[0] = socket),
      (info) => void this.#logIn(info, request).then(() => this.isClosed || events.onOpen(), this.lose),
    );
  }

  subscribe(call: MessageCall, receive: (payload: Uint8Array) => void): void {
    const { topic, queue } = call.request.message!.values!;
    this.attempt(call, () => {
      const callback = (error: Error | null, message: Nats.Msg): void => {
        // Ignore a permission error for this subscription. `dispatchStatus` handles it and keeps the connection open.
        if (error instanceof nats.PermissionViolationError && this.events.inFlight === call) return;
        if (error !== null) return this.lose(error);
        this.countBytes();
        receive(message.data);
      };
      this.#client.subscribe(topic!, { callback, ...(queue === undefined ? {} : { queue }) });
      this.#flush(call);
    });
  }

  protected send(call: MessageCall, done: Done): void {
    const message = call.request.message!;
    const { ack } = message.settings!;
    const options: Nats.PublishOptions = {};
    for (const [name, value] of headersOf(message) ?? []) (options.headers ??= nats.headers()).set(name, String(value));
    if (ack === "reply" || ack === "jetstream")
      options.reply = this.#replySubject = `${(this.#inbox ??= this.#openInbox())}.${this.#requests++}`;
    this.#client.publish(message.values!["topic"]!, bufferOf(call.payload), options);
    // Setting `onWritten` after `publish` is safe, because the library writes the message only in a later microtask.
    this.#wire.onWritten = done;
    if (ack === "flush") this.#flush(call);
  }

  protected detailOf(error: unknown): ErrorDetail {
    const { AuthorizationError, PermissionViolationError, ProtocolError, UserAuthenticationExpiredError } = nats;
    const refusals = [AuthorizationError, PermissionViolationError, ProtocolError, UserAuthenticationExpiredError];
    const isRefusal = refusals.some((type) => error instanceof type);
    if (isRefusal) return refusal("-ERR", (error as Error).message);
    // The message quotes an argument's name. Remove the quotes, because `withoutValues` masks all quoted text.
    if (error instanceof nats.InvalidArgumentError)
      return errorDetail("other", withoutValues(error.message.replaceAll("'", "")));
    return errorOf(error);
  }

  async #logIn(info: Buffer, { message, timeoutMs }: PreparedRequest): Promise<void> {
    const authenticator = loginOf(message!.values!);
    const wire = (this.#wire = new Wire(this.sockets[0]!, info, this.events));
    // The factory is global. That is safe because `connect` reads it before its first `await`.
    nats.setTransportFactory({ factory: () => wire });
    this.#client = await nats.NatsConnectionImpl.connect({
      name: "loadswarm",
      authenticator,
      reconnect: false,
      ignoreClusterUpdates: true,
      timeout: timeoutMs + TIMEOUT_MARGIN_MS,
    });
    // Hook into `dispatchStatus`, because the public `status()` would report an error only after the next PONG.
    (this.#client as Nats.NatsConnectionImpl).protocol.dispatchStatus = (status) => {
      if (status.type !== "error") return;
      if (status.error instanceof nats.PermissionViolationError) this.refuse(this.detailOf(status.error));
      else this.lose(status.error);
    };
  }

  /** Ends the call after a PING and its PONG, which prove that the server has processed all earlier messages. */
  #flush(call: MessageCall): void {
    this.#client.flush().then(() => this.acknowledge(call), this.lose);
  }

  #openInbox(): string {
    const inbox = nats.createInbox();
    this.#client.subscribe(`${inbox}.*`, {
      callback: (error, reply) => (error === null ? this.#onReply(reply) : this.lose(error)),
    });
    return inbox;
  }

  #onReply(reply: Nats.Msg): void {
    const call = this.events.inFlight;
    if (call === null || reply.subject !== this.#replySubject) return;
    this.#replySubject = "";
    const isJetStream = call.request.message!.settings!["ack"] === "jetstream";
    if (reply.data.length === 0 && reply.headers?.code === NO_RESPONDERS_STATUS)
      return this.reject(call, isJetStream ? NO_STREAM : NO_RESPONDERS);
    const flaw = isJetStream ? flawOfAcknowledgement(reply) : serviceErrorOf(reply);
    if (flaw !== null) this.reject(call, flaw);
    else this.acknowledge(call, call.request.keepBody ? bufferOf(reply.data) : undefined);
  }
}
