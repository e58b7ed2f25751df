// Builds test hosts from network namespaces, each with its own address, around a router that can drop packets. It needs
// Linux, root, iproute2 and util-linux.
// Needs: namespaces

import { type ChildProcess, execFileSync, spawn, type SpawnOptions } from "node:child_process";
import { existsSync } from "node:fs";

/** This is Linux's default minimum retransmission timeout for TCP. */
const RTO_MIN_MS = 200;
/** A command that creates or removes a namespace or a link may take this long. */
const COMMAND_MS = 20_000;
/**
 * Namespace names have this prefix and their creator's process id, so that a later test can remove those of a dead
 * process.
 */
const PREFIX = "lsw";
/** The hosts get the first /16 between 10.100.0.0 and 10.199.0.0 that this machine does not use. */
const FIRST_NETWORK = 100;
const NETWORKS = 100;

export interface Host {
  readonly name: string;
  readonly ip: string;
}

/** Debian installs administrative programs in /usr/sbin, which may not be in the PATH. */
const PATH = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;

/** Runs a command and returns its stdout. It throws the command's stderr on failure. */
export function execute(file: string, args: readonly string[], input = ""): string {
  const options = { input, env: { ...process.env, PATH }, timeout: COMMAND_MS };
  return execFileSync(file, args, { ...options, encoding: "utf8", stdio: ["pipe", "pipe", "pipe"] });
}

/** Returns the reason why network namespaces cannot be created, or null if they can. */
export function netnsMissing(): string | null {
  if (process.platform !== "linux") return "network namespaces need Linux";
  if (process.getuid?.() !== 0) return "network namespaces need root";
  const name = `${PREFIX}${process.pid}-probe`;
  try {
    execute("nsenter", ["--version"]);
    execute("setpriv", ["--version"]);
    execute("ip", ["netns", "add", name]);
    execute("ip", ["netns", "del", name]);
    return null;
  } catch (cause) {
    return `network namespaces cannot be made (apt-get install iproute2): ${(cause as Error).message.trim()}`;
  }
}

/** This is one network of hosts around a router, all in namespaces. The test process stays outside it. */
export class Netns {
  readonly hosts: readonly Host[];
  /** The hosts reach the test process at this address, so a target listens here. */
  readonly outside: string;
  readonly #prefix = `${PREFIX}${process.pid}`;
  readonly #rtoMin: string;
  readonly #children = new Set<ChildProcess>();
  readonly #onExit = (): void => this.close();
  readonly #onSignal = (): never => process.exit(1);

  /** `slower` multiplies TCP's minimum retransmission timeout, for processes that run in slowed time. */
  constructor(hosts: number, slower = 1) {
    this.#rtoMin = `${Math.round(RTO_MIN_MS * slower)}ms`;
    removeLeftovers();
    process.once("exit", this.#onExit);
    process.once("SIGINT", this.#onSignal).once("SIGTERM", this.#onSignal);
    const network = this.#makeRouter();
    this.outside = `10.${network}.255.1`;
    this.hosts = Array.from({ length: hosts }, (_, i) => this.#makeHost(network, i + 1));
  }

  /** Runs a command on the router and waits for it. */
  onRouter(file: string, args: readonly string[], input?: string): string {
    return execute("nsenter", [`--net=/run/netns/${this.#prefix}-router`, file, ...args], input);
  }

  /** Runs a command on a host and waits for it. */
  on(host: Host, file: string, args: readonly string[], input?: string): string {
    return execute("nsenter", [`--net=/run/netns/${host.name}`, file, ...args], input);
  }

  /** Starts a process on a host. The kernel kills it when the test process ends, even if it is stopped. */
  spawn(host: Host, file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    const guarded = ["setpriv", "--pdeathsig", "KILL", file, ...args];
    const child = spawn("nsenter", [`--net=/run/netns/${host.name}`, ...guarded], options);
    this.#children.add(child);
    child.once("exit", () => this.#children.delete(child));
    return child;
  }

  /** Kills the processes on the hosts and removes the namespaces. */
  close(): void {
    process.off("exit", this.#onExit).off("SIGINT", this.#onSignal).off("SIGTERM", this.#onSignal);
    for (const child of this.#children) child.kill("SIGKILL");
    remove(
      this.#prefix,
      namespaces().filter((name) => name.startsWith(`${this.#prefix}-`)),
    );
  }

  /** Creates the router and returns the second byte of the network's addresses. */
  #makeRouter(): number {
    const router = `${this.#prefix}-router`;
    batch(null, [
      `netns add ${router}`,
      `link add ${this.#prefix} type veth peer name outside netns ${router}`,
      `link set ${this.#prefix} up`,
    ]);
    batch(router, ["link set lo up", "link set outside up"]);
    this.onRouter("sh", ["-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"]);
    const used = execute("ip", ["-4", "route"]);
    for (let network = FIRST_NETWORK; network < FIRST_NETWORK + NETWORKS; network++) {
      if (used.includes(`10.${network}.`)) continue;
      const [ours, routers] = [`10.${network}.255.1/30`, `10.${network}.255.2`];
      execute("ip", ["addr", "add", ours, "dev", this.#prefix]);
      batch(router, [`addr add ${routers}/30 dev outside`]);
      try {
        // Adding the route fails if another process took the same network meanwhile, and the loop then tries the next
        // one.
        execute("ip", ["route", "add", `10.${network}.0.0/16`, "via", routers, "rto_min", this.#rtoMin]);
        return network;
      } catch {
        execute("ip", ["addr", "del", ours, "dev", this.#prefix]);
        batch(router, [`addr del ${routers}/30 dev outside`]);
      }
    }
    throw new Error("this machine uses all of 10.100.0.0/16 to 10.199.0.0/16");
  }

  #makeHost(network: number, number: number): Host {
    const name = `${this.#prefix}-${number}`;
    const address = (offset: number): string => `10.${network}.${(4 * number) >> 8}.${((4 * number) & 255) + offset}`;
    const router = `${this.#prefix}-router`;
    batch(null, [`netns add ${name}`]);
    batch(router, [
      `link add host${number} type veth peer name eth0 netns ${name}`,
      `addr add ${address(1)}/30 dev host${number}`,
      `link set host${number} up`,
    ]);
    batch(name, [
      "link set lo up",
      `addr add ${address(2)}/30 dev eth0`,
      "link set eth0 up",
      `route add default via ${address(1)} rto_min ${this.#rtoMin}`,
    ]);
    return { name, ip: address(2) };
  }
}

function batch(namespace: string | null, commands: readonly string[]): void {
  execute("ip", [...(namespace === null ? [] : ["-n", namespace]), "-batch", "-"], `${commands.join("\n")}\n`);
}

function namespaces(): string[] {
  return execute("ip", ["netns", "list"])
    .split("\n")
    .map((line) => line.split(" ")[0]!)
    .filter((name) => name.startsWith(PREFIX));
}

/** Removes the namespaces of earlier test processes that were killed before they could clean up. */
function removeLeftovers(): void {
  const byPrefix = Map.groupBy(namespaces(), (name) => name.split("-")[0]!);
  for (const [prefix, names] of byPrefix) {
    if (!existsSync(`/proc/${prefix.slice(PREFIX.length)}`)) remove(prefix, names);
  }
}

function remove(prefix: string, names: readonly string[]): void {
  for (const name of names) {
    for (const pid of execute("ip", ["netns", "pids", name]).split("\n")) {
      if (pid !== "") killed(Number(pid));
    }
  }
  // Deleting the link removes its route at once, whereas deleting only the namespace would remove it later.
  if (existsSync(`/sys/class/net/${prefix}`)) execute("ip", ["link", "del", prefix]);
  batch(
    null,
    names.map((name) => `netns del ${name}`),
  );
}

function killed(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}
