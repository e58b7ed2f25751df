// Records the handshakes of a script's WebSocket connections. As in k6, they do not count as HTTP requests.

import { Operation } from "../../../../engine/session/operation.ts";
import type { Session } from "../../../../engine/session/session.ts";
import type { ErrorDetail } from "../../../../metrics/errors/error-details.ts";
import type { Network } from "../../../../net/network.ts";
import type { Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { SWITCHING_PROTOCOLS } from "../../../../protocols/ws/handshake.ts";
import { networkOfScript } from "../vu/network.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";

const operations = new WeakMap<TagSet, HandshakeOperation>();
const networks = new WeakMap<Scope, Network | undefined>();

export class HandshakeOperation extends Operation {
  readonly network: Network | undefined;

  /** Returns the cached operation for `tags`, which must include `name`. Failures are listed under that name. */
  static of(scope: Scope, tags: TagSet): HandshakeOperation {
    return operations.getOrInsertComputed(tags, () => new HandshakeOperation(scope, tags));
  }

  private constructor(scope: Scope, set: TagSet) {
    super(scope.baseOf(set, "ws", scope.context.protocols.driverOf("ws")), set.tags);
    this.network = networks.getOrInsertComputed(scope, () => networkOfScript(scope));
  }

  override record(request: PreparedRequest, exchange: Exchange): boolean {
    const isFailed = exchange.error !== null || exchange.status !== SWITCHING_PROTOCOLS;
    this.series.traffic(exchange.bytesSent, exchange.bytesReceived);
    if (isFailed) this.failures.request(request, exchange);
    return isFailed;
  }

  override recordUnanswered(bytesSent: number, bytesReceived: number): void {
    this.series.traffic(bytesSent, bytesReceived);
  }

  /** Records a failure for a connection that broke or that could not be attempted. */
  recordLoss({ kind, reason }: ErrorDetail, handshake: PreparedRequest | null, { actor }: Session): void {
    if (handshake === null) this.failures.unsent(kind, reason, actor);
    else this.failures.ofConnection(kind, reason, handshake, actor);
  }
}
