// Starts a real Kubernetes cluster on this machine, and runs commands in it. Its nodes are Linux namespaces with a
// kubelet and containerd. The scripts beside this file say how they are built.
//
// Each node has its own namespaces, cgroups and kube-proxy. In the nightly suite, kube-router enforces the
// NetworkPolicies. Nothing is pulled: buildah makes the base images from Debian's packages and the checkout's Node.
// Needs: cluster, kubernetes, locust, nginx, prometheus

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type Installed, installedPackage } from "../../support/installed-package.ts";
import { netnsMissing } from "../../support/netns.ts";
import { hasReleasedCommit } from "../../support/released-version.ts";
import { until } from "../../support/until.ts";
import { type Fields, PROGRAM_FOLDERS, tool } from "../manifest.ts";
import { REGISTRY } from "./address.ts";

const PROGRAMS = `etcd coredns kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl helm
  ipset containerd runc iptables conntrack docker-registry buildah mmdebstrap openssl curl nginx prometheus`.split(
  /\s+/,
);
/** Only the nightly suite enforces NetworkPolicies, because kube-router takes minutes to build. */
const NIGHTLY = process.env["NIGHTLY"] ?? "";
const PATH = PROGRAM_FOLDERS.join(delimiter);
const LOCUST = join(homedir(), ".cache/loadswarm-locust");
/** These limits only end a test that would hang. */
const COMMAND_MS = 180_000;
const BUILD_MS = 1_500_000;
/** A condition starts programs, so checking it more often would take the cores from the pods. */
const POLL_MS = 500;

/** Returns the reason why no cluster can be started, or null if one can. */
export function clusterMissing(): string | null {
  const missing = PROGRAMS.filter((program) => tool(program) === null);
  if (!existsSync("/usr/lib/cni/bridge")) missing.push("the CNI plugins");
  if (!existsSync(join(LOCUST, "bin/locust"))) missing.push("Locust");
  if (missing.length > 0) return `the cluster needs ${missing.join(", ")}, which .ci/install installs`;
  if (NIGHTLY !== "" && tool("kube-router") === null) return "the cluster needs kube-router, which .ci/nightly builds";
  if (!existsSync("/sys/fs/cgroup/memory/tasks")) return "the cluster needs cgroup v1";
  if (!hasReleasedCommit()) return "the last release is not in this clone (git fetch --unshallow)";
  return netnsMissing();
}

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

async function resultOf(child: ChildProcess): Promise<Result> {
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, "exit")]);
  return { code, stdout, stderr };
}

export class Cluster {
  readonly #folder = mkdtempSync(join(tmpdir(), "loadswarm-cluster-"));
  /** Commands run in this folder. It has the installed package's folder k8s. */
  readonly home = join(this.#folder, "home");
  readonly env = {
    PATH: `${this.home}/bin${delimiter}${PATH}`,
    HOME: this.home,
    KUBECONFIG: join(this.#folder, "kubeconfig"),
    VIRTUAL_ENV: LOCUST,
    NIGHTLY,
  };
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown[]>;
  #pid = "";

  private constructor(nodes: number, { launcher, env }: Installed) {
    Object.assign(this.env, env);
    mkdirSync(join(this.home, "bin"), { recursive: true });
    symlinkSync(join(dirname(launcher), "../../k8s"), join(this.home, "k8s"));
    symlinkSync(launcher, join(this.home, "bin/loadswarm"));
    symlinkSync(process.execPath, join(this.home, "bin/node"));
    // In a session of its own, the script outlives a Ctrl-C and can clean up.
    this.#process = spawn(join(import.meta.dirname, "start.sh"), [this.#folder, String(nodes)], {
      env: this.env,
      detached: true,
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#ended = once(this.#process, "exit");
  }

  /** Resolves when the nodes node1 to nodeN are ready, and the registry has the images that images.sh builds. */
  static async start(nodes: number): Promise<Cluster> {
    const cluster = new Cluster(nodes, await installedPackage());
    try {
      await cluster.#untilReady(nodes);
      return cluster;
    } catch (cause) {
      const logs = cluster.#logs();
      await cluster.stop();
      throw new Error(`${(cause as Error).message}\n${logs}`, { cause });
    }
  }

  /** A command that follows these words runs in the cluster's network, and ends with the cluster at the latest. */
  get enter(): string[] {
    const namespaces = `/proc/${this.#pid}/ns`;
    return [
      "nsenter",
      "-t",
      this.#pid,
      "--net",
      "--mount",
      `--pid=${namespaces}/pid_for_children`,
      `--wd=${this.home}`,
    ];
  }

  /** Runs a shell command with kubectl, helm and loadswarm on its PATH. */
  attempt(command: string, timeoutMs = COMMAND_MS): Promise<Result> {
    const [file, ...args] = [...this.enter, "timeout", `${timeoutMs / 1000}`, "bash", "-eo", "pipefail", "-c", command];
    return resultOf(spawn(file!, args, { env: this.env, stdio: ["ignore", "pipe", "pipe"] }));
  }

  /** Runs a shell command and returns its stdout. It throws the output if the command fails. */
  async run(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(command);
    if (code !== 0) throw new Error(`\`${command}\` exited with ${code}:\n${stderr}${stdout}`);
    return stdout;
  }

  /** Returns the objects that `kubectl get` lists. */
  async list(args: string): Promise<Fields[]> {
    return JSON.parse(await this.run(`kubectl get ${args} -o json`)).items;
  }

  until<T>(what: string, condition: () => Promise<T>): Promise<NonNullable<T>> {
    return until(what, async () => (await condition()) || sleep(POLL_MS), COMMAND_MS) as Promise<NonNullable<T>>;
  }

  /** Drops all packets to and from a node. No connection is closed, as after a power loss. */
  async silence(node: string): Promise<void> {
    await this.run(`ip link set ${node} down`);
  }

  async reconnect(node: string): Promise<void> {
    await this.run(`ip link set ${node} up`);
  }

  /** Ends the cluster, and resolves when its processes, cgroups and files are gone. */
  async stop(): Promise<void> {
    this.#process.stdin!.end();
    const [code] = await this.#ended;
    if (code !== 0) throw new Error(`start.sh exited with ${code}.`);
  }

  async #untilReady(nodes: number): Promise<void> {
    for await (const line of createInterface(this.#process.stdout!)) {
      this.#pid = line;
      break;
    }
    // No command may enter the namespaces before they exist, or it would run in the machine's network.
    await until("the control plane starts", () => {
      if (!existsSync(`/proc/${this.#pid}/ns/net`)) throw new Error("The control plane has exited.");
      return existsSync(join(this.#folder, "logs/kube-apiserver.log"));
    });
    const options = { env: { ...process.env, PATH }, timeout: BUILD_MS };
    const built = await resultOf(spawn(join(import.meta.dirname, "images.sh"), [this.#pid, REGISTRY], options));
    if (built.code !== 0) throw new Error(`images.sh failed:\n${built.stdout.slice(-300)}${built.stderr.slice(-600)}`);
    const ready = `kubectl wait --for=condition=Ready --timeout=0 node/node{1..${nodes}}`;
    await this.until("the nodes are ready", async () => (await this.attempt(ready)).code === 0);
  }

  #logs(): string {
    const folder = join(this.#folder, "logs");
    const endOf = (name: string) => `--- ${name}\n${readFileSync(join(folder, name), "utf8").slice(-500)}`;
    return existsSync(folder) ? readdirSync(folder).map(endOf).join("\n") : "";
  }
}
