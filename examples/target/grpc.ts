// Serves the demo classifier as the gRPC method prediction.PredictionService/GetPrediction, without TLS (grpc.io,
// PROTOCOL-HTTP2).

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import protobuf from "protobufjs";
import { predict } from "./predict.ts";

const PATH = "/prediction.PredictionService/GetPrediction";
const PREFIX_BYTES = 5;
const MAX_MESSAGE_BYTES = 64 * 1024;
const OK = 0;
const INVALID_ARGUMENT = 3;
const RESOURCE_EXHAUSTED = 8;
const UNIMPLEMENTED = 12;
const UNAVAILABLE = 14;

/** Decides which delay and which error are injected into a call before the server responds. */
export interface InjectedFaults {
  delayMs(): number;
  fails(): boolean;
}

export class GrpcPredictions {
  /** Counts every call that arrived, whether it succeeded or not. */
  calls = 0;
  readonly #faults: InjectedFaults;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #types = protobuf.parse(readFileSync(new URL("prediction.proto", import.meta.url), "utf8"), {
    keepCase: true,
  }).root;
  #server: Http2Server | null = null;

  constructor(faults: InjectedFaults) {
    this.#faults = faults;
  }

  /** Starts the server and returns its port; port 0 picks a free one. Rejects with the socket's error. */
  async listen(host: string, port: number): Promise<number> {
    const server = (this.#server = createServer());
    server.on("session", (session) => {
      this.#sessions.add(session);
      session.once("close", () => this.#sessions.delete(session));
    });
    server.on("stream", (stream: ServerHttp2Stream, headers) => {
      stream.on("error", () => undefined);
      void this.#respond(stream, headers[":path"]);
    });
    server.listen(port, host);
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  }

  reset(): void {
    this.calls = 0;
  }

  close(): void {
    this.#server?.close();
    for (const session of this.#sessions) session.destroy();
  }

  async #respond(stream: ServerHttp2Stream, path: string | undefined): Promise<void> {
    this.calls++;
    const message = await readMessage(stream);
    const delayMs = this.#faults.delayMs();
    if (delayMs > 0) await new Promise((resolve) => void setTimeout(resolve, delayMs).unref());
    if (path !== PATH) return end(stream, UNIMPLEMENTED, `unknown method ${path}`);
    if (this.#faults.fails()) return end(stream, UNAVAILABLE, "injected by --error-rate");
    if (typeof message === "number") return end(stream, message, "the body must be one message of at most 64 KiB");
    try {
      const { text } = this.#type("PredictionRequest").decode(message) as unknown as { text: string };
      end(stream, OK, "", this.#type("Prediction").encode(predict(text)).finish());
    } catch (error) {
      end(stream, INVALID_ARGUMENT, error instanceof Error ? error.message : String(error));
    }
  }

  #type(name: string): protobuf.Type {
    return this.#types.lookupType(`prediction.${name}`);
  }
}

/** Reads the single message of a call. Returns a gRPC status code instead if the body is too large or malformed. */
async function readMessage(stream: ServerHttp2Stream): Promise<Buffer | number> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
      sizeBytes += (chunk as Buffer).length;
      if (sizeBytes > PREFIX_BYTES + MAX_MESSAGE_BYTES) return RESOURCE_EXHAUSTED;
      chunks.push(chunk as Buffer);
    }
  } catch {
    return INVALID_ARGUMENT;
  }
  const body = Buffer.concat(chunks);
  const isWhole = body.length >= PREFIX_BYTES && body[0] === 0 && body.readUInt32BE(1) === body.length - PREFIX_BYTES;
  return isWhole ? body.subarray(PREFIX_BYTES) : INVALID_ARGUMENT;
}

function end(stream: ServerHttp2Stream, code: number, reason: string, message?: Uint8Array): void {
  if (stream.destroyed) return;
  const headers = { ":status": 200, "content-type": "application/grpc" };
  const result = {
    "grpc-status": String(code),
    ...(reason === "" ? {} : { "grpc-message": encodeURIComponent(reason) }),
  };
  if (message === undefined) return void stream.respond({ ...headers, ...result }, { endStream: true });
  stream.once("wantTrailers", () => stream.sendTrailers(result));
  stream.respond(headers, { waitForTrailers: true });
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  stream.end(Buffer.concat([prefix, message]));
}
