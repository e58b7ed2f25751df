// Runs a container with runc as a kubelet would from k8s/components/pod/pod.yaml, with the same user, environment,
// limits, sysctls and mounts. A network namespace stands in for the pod's network.
// Needs: runc

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ImageConfig } from "../../k8s/image/oci.ts";
import { execute, type Host } from "../support/netns.ts";
import { type Fields, K8S, objectsOf } from "./manifest.ts";

/** Debian installs runc in /usr/sbin, which may not be in the PATH. */
const PATH = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;
/** This is Debian's copy of the default seccomp profile of Docker and containerd. */
const SECCOMP = "/usr/share/containers/seccomp.json";

/** Returns the reason why containers cannot be run, or null if they can. */
export function containersMissing(): string | null {
  try {
    execute("runc", ["--version"]);
  } catch {
    return "runc is not installed (apt-get install runc)";
  }
  return existsSync(SECCOMP) ? null : "there is no seccomp profile (apt-get install golang-github-containers-common)";
}

export const POD = objectsOf(readFileSync(join(K8S, "components/pod/pod.yaml"), "utf8"))[0]!["spec"].template
  .spec as Fields;

export interface ContainerOptions {
  readonly name: string;
  readonly rootfs: string;
  readonly image: ImageConfig;
  readonly host: Host;
  /** The container's bundle and log go into this folder. */
  readonly folder: string;
  /** These files and folders are mounted read-only, keyed by their path in the container. */
  readonly mounts: Readonly<Record<string, string>>;
  /** These variables stand in for the ConfigMap. */
  readonly config: Readonly<Record<string, string>>;
}

export class Container {
  readonly name: string;
  readonly logFile: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  private constructor(name: string, logFile: string, child: ChildProcess) {
    this.name = name;
    this.logFile = logFile;
    this.#child = child;
    this.#exited = once(child, "exit");
  }

  static start(options: ContainerOptions): Container {
    const { name, folder } = options;
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "config.json"), JSON.stringify(specOf(options)));
    const logFile = join(folder, "log");
    const log = openSync(logFile, "w");
    // runc is started outside the pod's network namespace, because it refuses to set sysctls in its own namespace.
    const guarded = ["--pdeathsig", "KILL", "runc", "run", "--bundle", folder, name];
    const child = spawn("setpriv", guarded, { stdio: ["ignore", log, log], env: { PATH } });
    closeSync(log);
    return new Container(name, logFile, child);
  }

  /** Runs a command in the container and returns its stdout. It throws the command's stderr on failure. */
  exec(...args: string[]): string {
    return execute("runc", ["exec", this.name, ...args]);
  }

  /** Returns the agent's process id as seen from outside the container. */
  pid(): number {
    return (JSON.parse(execute("runc", ["state", this.name])) as { pid: number }).pid;
  }

  /** Calls the agent's API on the container's loopback, as a forwarded port would. */
  ask<T>(path: string, method = "GET", body?: object): T {
    const options = JSON.stringify({ method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) });
    const script = `fetch("http://127.0.0.1:7480${path}", ${options}).then((r) => r.text()).then(console.log)`;
    return JSON.parse(this.exec("node", "-e", script)) as T;
  }

  /** Stops the container as a kubelet stops a pod, and throws if it outlives the pod's grace period. */
  async stop(): Promise<{ code: number | null; tookMs: number }> {
    const sinceMs = performance.now();
    execute("runc", ["kill", this.name, "TERM"]);
    const graceMs = 1000 * POD["terminationGracePeriodSeconds"];
    const late = () => Promise.reject(new Error(`${this.name} is still there after ${graceMs} ms`));
    await Promise.race([this.#exited, sleep(graceMs, null, { ref: false }).then(late)]);
    return { code: this.#child.exitCode, tookMs: performance.now() - sinceMs };
  }

  remove(): void {
    try {
      execFileSync("runc", ["delete", "--force", this.name], { stdio: "ignore", env: { PATH } });
    } catch {
      // The container has already exited, and runc has removed it.
    }
  }
}

/** Returns the environment that the pod template gives to one pod. */
function environment({ name, host, image, config }: ContainerOptions): string[] {
  const fields: Readonly<Record<string, string>> = {
    "status.podIP": host.ip,
    "metadata.namespace": "loadswarm",
    "metadata.name": name,
    "spec.nodeName": `node-of-${name}`,
  };
  const own: Record<string, string> = {};
  for (const { name: variable, value, valueFrom } of POD["containers"][0].env as Fields[]) {
    const cpu = valueFrom?.resourceFieldRef === undefined ? undefined : POD["containers"][0].resources.limits.cpu;
    const text: string = value ?? cpu ?? fields[valueFrom.fieldRef.fieldPath] ?? "";
    own[variable] = text.replaceAll(/\$\((\w+)\)/g, (_, of: string) => own[of] ?? "");
  }
  return [...image.Env, ...Object.entries({ ...config, ...own }).map(([key, value]) => `${key}=${value}`)];
}

/** Returns the config.json for the OCI runtime. */
function specOf(options: ContainerOptions): object {
  const { image, rootfs, host, mounts } = options;
  const security = { ...POD["securityContext"], ...POD["containers"][0].securityContext } as Fields;
  const { cpu, memory } = POD["containers"][0].resources.limits as { cpu: string; memory: string };
  const bind = (destination: string, source: string) => ({
    destination,
    source,
    type: "bind",
    options: ["rbind", "ro"],
  });
  const tmpfs = (destination: string, size: string) => ({
    destination,
    type: "tmpfs",
    source: "tmpfs",
    options: ["nosuid", "nodev", "mode=1777", `size=${size}`],
  });
  const none = { bounding: [], effective: [], permitted: [], inheritable: [], ambient: [] };
  return {
    ociVersion: "1.0.2",
    process: {
      user: { uid: security["runAsUser"], gid: security["runAsGroup"] },
      args: [...image.Entrypoint, ...POD["containers"][0].args],
      env: environment(options),
      // The image must start in any folder, as with `docker run -w`.
      cwd: "/",
      capabilities: security["capabilities"].drop.includes("ALL") ? none : undefined,
      noNewPrivileges: security["allowPrivilegeEscalation"] === false,
    },
    root: { path: rootfs, readonly: security["readOnlyRootFilesystem"] },
    hostname: options.name,
    mounts: [
      { destination: "/proc", type: "proc", source: "proc" },
      {
        destination: "/dev",
        type: "tmpfs",
        source: "tmpfs",
        options: ["nosuid", "strictatime", "mode=755", "size=65536k"],
      },
      { destination: "/sys", type: "sysfs", source: "sysfs", options: ["nosuid", "noexec", "nodev", "ro"] },
      tmpfs("/tmp", "64m"),
      ...Object.entries(mounts).map(([destination, source]) => bind(destination, source)),
    ],
    linux: {
      namespaces: [
        ...["pid", "ipc", "uts", "mount"].map((type) => ({ type })),
        { type: "network", path: `/run/netns/${host.name}` },
      ],
      resources: {
        cpu: { quota: 100_000 * Number(cpu), period: 100_000 },
        memory: { limit: Number.parseInt(memory, 10) * (memory.endsWith("Gi") ? 1 << 30 : 1 << 20) },
      },
      sysctl: Object.fromEntries(security["sysctls"].map(({ name, value }: Fields) => [name, value])),
      seccomp: security["seccompProfile"].type === "RuntimeDefault" ? seccomp() : undefined,
      maskedPaths: ["/proc/kcore", "/proc/keys", "/proc/timer_list", "/sys/firmware"],
      readonlyPaths: ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"],
    },
  };
}

/**
 * Converts the default seccomp profile to the runtime's format, for a process without capabilities on this
 * architecture.
 */
function seccomp(): object {
  const { defaultAction, defaultErrnoRet, archMap, syscalls } = JSON.parse(readFileSync(SECCOMP, "utf8")) as Fields;
  const architecture = process.arch === "arm64" ? ["SCMP_ARCH_AARCH64", "arm64"] : ["SCMP_ARCH_X86_64", "amd64"];
  const { subArchitectures } = archMap.find((each: Fields) => each["architecture"] === architecture[0]);
  const applies = ({ includes = {} }: Fields): boolean =>
    (includes.caps ?? []).length === 0 && (includes.arches === undefined || includes.arches.includes(architecture[1]));
  const rules = (syscalls as Fields[])
    .filter(applies)
    .map(({ names, action, args, errnoRet }) => ({ names, action, args, errnoRet }));
  return { defaultAction, defaultErrnoRet, architectures: [architecture[0], ...subArchitectures], syscalls: rules };
}
