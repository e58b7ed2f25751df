// Passes TCP connections on with delay and jitter, in place of a long link. Not every kernel has netem.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

export const DELAY_MS = 150;
/** Each chunk is up to this much earlier or later, but never overtakes another. */
export const JITTER_MS = 20;

/** Listens on `ip` and resolves to the port. Responses are always delayed, and requests if `isBothWays` is set. */
export async function startDelayRelay(
  ip: string,
  to: { host: string; port: number },
  isBothWays: boolean,
): Promise<number> {
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ ...to, noDelay: true });
    pass(near, far, isBothWays);
    pass(far, near, true);
  });
  await once(server.unref().listen(0, ip), "listening");
  return (server.address() as AddressInfo).port;
}

function pass(from: Socket, to: Socket, isDelayed: boolean): void {
  let queue: Promise<unknown> = Promise.resolve();
  const later = (action: () => void): void => {
    const due = isDelayed ? sleep(DELAY_MS + JITTER_MS * (2 * Math.random() - 1)) : null;
    queue = queue.then(() => due).then(action);
  };
  from.unref().on("error", () => {});
  from.on("data", (chunk) => later(() => to.write(chunk))).on("close", () => later(() => to.destroySoon()));
}
