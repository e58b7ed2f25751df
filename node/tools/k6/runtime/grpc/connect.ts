// Opens a gRPC client's connection and, with `reflect: true`, loads the target's types by server reflection.

import type { Call, Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { Reflection, REFLECTION_PATHS, UNIMPLEMENTED } from "../../../../protocols/grpc/reflection.ts";
import { GrpcStream } from "../../../../protocols/grpc/stream.ts";
import type { Http2Request } from "../../../../protocols/http/h2/duplex.ts";
import { type Channel, ChannelCall } from "./channel.ts";
import { type Definitions, libraryOf } from "./definitions.ts";

/** The call that `connect` makes. It runs server reflection if `reflection` is set, and otherwise only connects. */
class Opening extends ChannelCall {
  readonly #reflection: Reflection | null;
  readonly #ended = Promise.withResolvers<Exchange>();

  constructor(channel: Channel, reflection: Reflection | null) {
    super(channel);
    this.#reflection = reflection;
  }

  /** Sends the call. If the VU's iteration ends first, the returned promise never resolves. */
  run(path: string): Promise<Exchange> {
    const { destination, params } = this.channel;
    const step = destination.stepOf(path, params.reflectMetadata, params.timeoutMs);
    this.submit(destination.connecting, this.requestOf(path, step, null));
    return this.#ended.promise;
  }

  /** There is nothing to cancel: `connect` blocks the VU, so the script cannot close the client meanwhile. */
  override cancel(): void {}

  protected override open(request: PreparedRequest, nowMs?: number): Call {
    const { http2 } = this.channel.destination;
    const reflection = this.#reflection;
    if (reflection === null) return http2.send({ ...request, connectsOnly: true } as Http2Request, this, nowMs);
    return (reflection.stream = new GrpcStream(request, this, reflection)).start(http2, nowMs);
  }

  protected override onEnd(exchange: Exchange): void {
    const { loop } = this.channel.vu;
    loop.later(() => {
      loop.markActive();
      this.#ended.resolve(exchange);
    });
  }
}

/** Resolves to an error message on failure. On success it resolves to the reflected methods, or to null if `reflect` is off. */
export async function connect(channel: Channel): Promise<Definitions | string | null> {
  if (!channel.params.reflect) {
    const exchange = await new Opening(channel, null).run("/(connect)");
    return exchange.error === null ? null : exchange.reason();
  }
  const library = libraryOf(channel.vu.script);
  for (const path of REFLECTION_PATHS) {
    let definitions: Definitions | null = null;
    const reflection = new Reflection(null, (digest, build) => (definitions = library.reflected(digest, build)).root);
    const exchange = await new Opening(channel, reflection).run(path);
    if (definitions !== null) return definitions;
    if (exchange.header("grpc-status") !== UNIMPLEMENTED) return `server reflection failed: ${exchange.reason()}`;
  }
  return "the target does not offer server reflection; load its .proto files instead";
}
