// Sends each command to the node of a Redis cluster that has its key. A single address is taken for a plain server, as
// in k6, until that server redirects a command.

import { authorityOf } from "../go-error.ts";
import type { Address, Options } from "./options.ts";
import { askInTurn, type Call, isOfServer, Pool, type Servers } from "./pool.ts";
import { type Command, type Reply, ReplyError } from "./resp.ts";
import { slotOf, SLOTS } from "./slot.ts";

/** As in Go's client, a node that has failed gets no reads for this long if another node can serve them. */
const AVOID_MS = 15_000;

type NodeReply = [host: string | null, port: number];
type RangeReply = [first: number, last: number, ...nodes: NodeReply[]];
type InfoReply = [name: string, arity: number, flags: string[], keyIndex: number] | null;

interface Range {
  readonly first: number;
  readonly last: number;
  /** The master comes first. */
  readonly nodes: readonly Pool[];
}

interface CommandInfo {
  /** It is 0 if the command has no key at a fixed place. */
  readonly keyIndex: number;
  readonly isRead: boolean;
}

const isLoopback = (host: string): boolean => /^(?:127\.[\d.]+|::1|localhost)$/.test(host);

export class Cluster implements Servers {
  readonly #options: Options;
  readonly #nodes: Pool[] = [];
  readonly #failedAtMs = new Map<Pool, number>();
  readonly #commands = new Map<string, Promise<CommandInfo>>();
  #isCluster: boolean;
  /** Null if the next command must ask which nodes have which slots. */
  #ranges: Promise<readonly Range[]> | null = null;

  constructor(options: Options) {
    this.#options = options;
    this.#isCluster = options.addresses.length > 1;
    for (const address of options.addresses) this.#nodeAt(address);
  }

  send(command: Command, call: Call): Promise<Reply> {
    const { maxRedirects } = this.#options;
    if (!this.#isCluster) return this.#sendTo(this.#nodes[0]!, [command], call, maxRedirects);
    return Promise.all([this.#loadRanges(), this.#infoOf(command[0]!.toLowerCase())]).then(([ranges, info]) =>
      this.#sendTo(this.#choose(ranges, command, info), [command], call, maxRedirects),
    );
  }

  /** A node has not run a command that it redirects, so following it repeats nothing. */
  #sendTo(node: Pool, commands: readonly Command[], call: Call, redirects: number): Promise<Reply> {
    return node.send(commands, call).catch((error: Error) => {
      const prefix = error instanceof ReplyError ? error.prefix : "";
      const hasFailed = isOfServer(error) && !call.isCancelled;
      if (hasFailed || prefix === "LOADING") this.#noteFailure(node);
      if (hasFailed || prefix === "MOVED" || prefix === "CLUSTERDOWN") this.#ranges = null;
      const target = prefix === "MOVED" || prefix === "ASK" ? / (\S*):(\d+)$/.exec(error.message) : null;
      if (target === null || redirects <= 0) throw error;
      // The first pool has the settings for a plain server.
      if (!this.#isCluster) this.#nodes.pop()!.close();
      this.#isCluster = true;
      const again = prefix === "ASK" ? [["asking"], commands.at(-1)!] : [commands.at(-1)!];
      return this.#sendTo(this.#named([target[1]!, Number(target[2])], node), again, call, redirects - 1);
    });
  }

  #noteFailure(node: Pool): void {
    this.#failedAtMs.set(node, Date.now());
    // A node that hangs would delay every question about the slots.
    this.#nodes.push(...this.#nodes.splice(this.#nodes.indexOf(node), 1));
  }

  #choose(ranges: readonly Range[], command: Command, { keyIndex, isRead }: CommandInfo): Pool {
    const isScript = /^(?:eval|evalsha|fcall)(?:_ro)?$/i.test(command[0]!) && command[2] !== "0";
    const key = isScript ? command[3] : keyIndex > 0 ? command[keyIndex] : undefined;
    const slot = key === undefined ? Math.floor(Math.random() * SLOTS) : slotOf(key);
    const nodes = ranges.find(({ first, last }) => slot >= first && slot <= last)?.nodes ?? this.#nodes;
    const { readsFrom } = this.#options;
    if (!isRead || readsFrom === "master") return nodes[0]!;
    const candidates = nodes
      .slice(readsFrom === "replica" ? 1 : 0)
      .filter((node) => Date.now() - (this.#failedAtMs.get(node) ?? 0) >= AVOID_MS);
    if (readsFrom === "nearest") candidates.sort((a, b) => a.latencyMs - b.latencyMs).splice(1);
    return candidates[Math.floor(Math.random() * candidates.length)] ?? nodes[0]!;
  }

  #loadRanges(): Promise<readonly Range[]> {
    const ask = (asked: Pool): Promise<Range[]> =>
      asked.send([["cluster", "slots"]]).then((reply) =>
        (reply as RangeReply[]).map(([first, last, ...nodes]) => ({
          first,
          last,
          nodes: nodes.map((node) => this.#named(node, asked)),
        })),
      );
    return (this.#ranges ??= askInTurn(this.#nodes, ask).catch((error: unknown) => {
      this.#ranges = null;
      throw error;
    }));
  }

  #infoOf(name: string): Promise<CommandInfo> {
    const ask = (node: Pool): Promise<CommandInfo> =>
      node.send([["command", "info", name]]).then(
        (reply) => {
          const [info] = reply as InfoReply[];
          return { keyIndex: info?.[3] ?? 0, isRead: info?.[2].includes("readonly") ?? false };
        },
        // A user may lack the right to ask. A wrong guess costs only a redirect.
        (error: unknown) => (error instanceof ReplyError ? { keyIndex: 1, isRead: false } : Promise.reject(error)),
      );
    return this.#commands.getOrInsertComputed(name, () =>
      askInTurn(this.#nodes, ask).catch((error: unknown) => {
        this.#commands.delete(name);
        throw error;
      }),
    );
  }

  /** A node that names no host, or its own loopback address, means the host at which it was reached. */
  #named([host, port]: NodeReply, by: Pool): Pool {
    const isOwn = !host || (isLoopback(host) && !isLoopback(by.address.host));
    return this.#nodeAt({ host: isOwn ? by.address.host : host, port });
  }

  #nodeAt(address: Address): Pool {
    const nameOf = ({ host, port }: Address): string => authorityOf(host, port);
    const known = this.#nodes.find((node) => nameOf(node.address) === nameOf(address));
    if (known !== undefined) return known;
    const { settings, readsFrom } = this.#options;
    // A cluster has only database 0, and a plain server refuses READONLY.
    const ofCluster = this.#isCluster && { database: 0, isReadOnly: readsFrom !== "master" };
    this.#nodes.push(new Pool(address, { ...settings, ...ofCluster }));
    return this.#nodes.at(-1)!;
  }
}
