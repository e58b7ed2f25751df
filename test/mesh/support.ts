// Test helpers that start meshes on loopback, record their events, and simulate network faults.

import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { pino } from "pino";
import { NO_SLOWDOWN } from "../../node/core/agreement/failure-detector/slowdown.ts";
import type { Frame } from "../../node/core/frame.ts";
import type { MemberRecord } from "../../node/core/records.ts";
import { firstIncarnation, PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { Mesh, type MeshOptions } from "../../node/mesh/mesh.ts";
import "../../node/tools/table.ts";
import { member } from "../core/support.ts";

export interface Node extends AsyncDisposable {
  readonly mesh: Mesh;
  /** The peers to which this node currently has a link. */
  readonly links: Set<string>;
  /** All link events so far, each as `kind:peer`. */
  readonly events: string[];
  readonly frames: { readonly from: string; readonly frame: Frame }[];
  readonly topics: Frame[];
  readonly logged: { readonly level: number; readonly msg: string }[];
  /** The address at which other nodes can join this one. */
  readonly at: { readonly host: string; readonly port: number };
  readonly record: MemberRecord;
}

/** What a mesh learns from an agent that knows no other members. */
export const NO_SWARM = {
  isMember: () => false,
  wasMember: () => false,
  isAt: () => true,
  memberAddresses: () => new Set(),
  zoneOf: () => undefined,
  relays: () => [],
  slowdown: () => NO_SLOWDOWN,
  refused: () => {},
};

export async function startNode(more: Partial<MeshOptions> = {}, isMember = () => false, topology = {}): Promise<Node> {
  const logged: Node["logged"] = [];
  const log = pino({ level: "debug" }, { write: (line: string) => void logged.push(JSON.parse(line)) });
  const listen = { host: "127.0.0.1", port: 0 };
  const mesh = await Mesh.create({ listen, join: [], joinNames: [], swarmKey: null, log, ...more });
  const links = new Set<string>();
  const events: string[] = [];
  const frames: Node["frames"] = [];
  const topics: Frame[] = [];
  await mesh.start({
    ...NO_SWARM,
    ...topology,
    isMember,
    linkUp: (peer) => {
      links.add(peer);
      events.push(`up:${peer}`);
    },
    linkDown: (peer) => {
      links.delete(peer);
      events.push(`down:${peer}`);
    },
    refused: (peer) => void events.push(`refused:${peer}`),
    frame: (from, frame) => void frames.push({ from, frame }),
    topic: (frame) => void topics.push(frame),
  });
  const [, , host, , port] = mesh.addresses[0]!.split("/");
  return {
    mesh,
    links,
    events,
    frames,
    topics,
    logged,
    at: { host: host!, port: Number(port) },
    record: member(mesh.self, { addresses: mesh.addresses, incarnation: firstIncarnation(PROTOCOL_LEVEL) }),
    [Symbol.asyncDispose]: () => mesh.stop(),
  };
}

/** Starts a TCP server on loopback. Its sockets are destroyed when it is disposed. */
export async function listenOn(accept: (socket: Socket) => void): Promise<{ readonly port: number } & AsyncDisposable> {
  const sockets = new Set<Socket>();
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => {}).on("close", () => sockets.delete(socket));
    accept(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Opens a loopback port that drops all packets like a firewall, because its accept queue is full and never drained. */
export async function startSilence(): Promise<{ readonly port: number } & AsyncDisposable> {
  const blackHole = new Worker(
    `const { parentPort } = require("node:worker_threads");
    const server = require("node:net").createServer().listen({ port: 0, host: "127.0.0.1", backlog: 1 }, () => {
      parentPort.postMessage(server.address().port);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`,
    { eval: true },
  );
  const [port] = (await once(blackHole, "message")) as [number];
  const waiting = Array.from({ length: 2 }, () => connect(port, "127.0.0.1").on("error", () => {}));
  await Promise.all(waiting.map((socket) => once(socket, "connect")));
  return {
    port,
    async [Symbol.asyncDispose]() {
      for (const socket of waiting) socket.destroy();
      await blackHole.terminate();
    },
  };
}

/** A TCP proxy between a connecting client (the near side) and its destination (the far side). */
export interface TcpProxy extends AsyncDisposable {
  readonly at: { readonly host: string; readonly port: number };
  /** Stops forwarding without notifying either side. If `reset` names a side, that side's connection is reset. */
  partition(reset?: "near" | "far"): void;
  /** Forwards the near side's next bytes, resets the far side and calls `then` before any socket is read. */
  resetAfterNextWrite(then: () => void): void;
}

export async function startProxy(to: { readonly host: string; readonly port: number }): Promise<TcpProxy> {
  const pairs: { readonly near: Socket; readonly far: Socket }[] = [];
  const server = await listenOn((near) => {
    const far = connect({ ...to, noDelay: true }).on("error", () => {});
    pairs.push({ near, far });
    near.pipe(far);
    far.pipe(near);
  });
  return {
    at: { host: "127.0.0.1", port: server.port },
    partition(reset) {
      for (const { near, far } of pairs) {
        near.unpipe().pause();
        far.unpipe().pause();
        if (reset !== undefined) (reset === "near" ? near : far).resetAndDestroy();
      }
    },
    resetAfterNextWrite(then) {
      const { near, far } = pairs.at(-1)!;
      near.once("data", () => {
        far.resetAndDestroy();
        then();
      });
    },
    async [Symbol.asyncDispose]() {
      for (const { far } of pairs) far.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}
