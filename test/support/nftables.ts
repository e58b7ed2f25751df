// Injects partitions and packet loss as nftables rules on the router of a Netns, and forwards ports into its hosts.
// Needs: namespaces

import { execute, type Host, type Netns } from "./netns.ts";

/** Returns the reason why nftables cannot be used, or null if it can. */
export function nftMissing(): string | null {
  try {
    execute("nft", ["list", "tables"]);
    return null;
  } catch {
    return "nftables cannot be used (apt-get install nftables)";
  }
}

export interface PartitionOptions {
  /** With this, only the packets from earlier groups to later groups are lost. */
  readonly oneWay?: boolean;
  /** With `drop`, packets vanish as behind a broken switch. With `reject`, connections are reset as by a firewall. */
  readonly style?: "drop" | "reject";
}

const TABLE = "inet chaos";
/** Starting a script with these commands replaces the earlier rules in the same transaction. */
const CLEAR = `add table ${TABLE}\ndelete table ${TABLE}\n`;

/** The firewall filters packets between hosts. It never touches traffic to or from the test process. */
export class Firewall {
  readonly #net: Netns;

  constructor(net: Netns) {
    this.#net = net;
  }

  /** Partitions the network, so that hosts in different groups cannot reach each other. */
  partition(groups: readonly (readonly Host[])[], { oneWay = false, style = "drop" }: PartitionOptions = {}): void {
    const verdict = style === "drop" ? "drop" : "meta l4proto tcp reject with tcp reset";
    const rules = groups.flatMap((from, i) =>
      groups
        .filter((to, j) => (oneWay ? i < j : i !== j) && from.length > 0 && to.length > 0)
        .map((to) => `ip saddr ${setOf(from)} ip daddr ${setOf(to)} counter ${verdict}`),
    );
    this.#apply(rules);
  }

  /** Drops the given percentage of the packets between hosts at random. */
  loss(percent: number): void {
    const all = setOf(this.#net.hosts);
    this.#apply([`ip saddr ${all} ip daddr ${all} numgen random mod 100 < ${percent} counter drop`]);
  }

  heal(): void {
    this.#net.onRouter("nft", ["-f", "-"], CLEAR);
  }

  /** Returns the number of packets lost since the rules last changed. Zero means that the rules had no effect. */
  lost(): number {
    const listed = this.#net.onRouter("nft", ["list", "table", ...TABLE.split(" ")]);
    return [...listed.matchAll(/counter packets (\d+)/g)].reduce((sum, [, packets]) => sum + Number(packets), 0);
  }

  #apply(rules: readonly string[]): void {
    const chain = ["type filter hook forward priority 0; policy accept;", ...rules].join("\n    ");
    this.#net.onRouter("nft", ["-f", "-"], `${CLEAR}table ${TABLE} {\n  chain forward {\n    ${chain}\n  }\n}\n`);
  }
}

/** Lets this process reach a port that a host opens on its loopback only, as `kubectl port-forward` would. */
export function forwardPort(net: Netns, host: Host, port: number): void {
  net.on(host, "sh", ["-c", "echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet"]);
  const rule = `ip saddr ${net.outside} tcp dport ${port} dnat to 127.0.0.1:${port}`;
  const chain = `type nat hook prerouting priority -100; policy accept;\n    ${rule}`;
  net.on(host, "nft", ["-f", "-"], `table ip forwarded {\n  chain prerouting {\n    ${chain}\n  }\n}\n`);
}

function setOf(hosts: readonly Host[]): string {
  return `{ ${hosts.map((host) => host.ip).join(", ")} }`;
}
