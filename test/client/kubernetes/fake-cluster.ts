// Describes a cluster to the stand-in for kubectl, and runs commands that have only that kubectl on their PATH.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { parse } from "yaml";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";
import { until } from "../../support/until.ts";

const ROOT = join(import.meta.dirname, "../../..");
const template = (file) => parse(readFileSync(join(ROOT, "k8s", file), "utf8")).spec.template;

/** A test that fails halfway must not leave its command running. */
const commands = [];
after(() => commands.forEach((child) => child.kill("SIGKILL")));

export const TO = ["--to", "k8s://load"];

/** Builds a pod from the project's manifests, so that a change of their labels or volumes fails these tests. */
export function pod(name, apiUrl, { node = name, tokenSecret, keySecret, silentAt, owner = "loadswarm", status } = {}) {
  const { spec } = template("components/pod/pod.yaml");
  if (keySecret) spec.volumes[0].secret.secretName = keySecret;
  if (tokenSecret)
    spec.volumes.push({ ...template("components/api/pod.yaml").spec.volumes[0], secret: { secretName: tokenSecret } });
  const object = {
    metadata: {
      name,
      labels: template("overlays/daemonset/daemon-set.yaml").metadata.labels,
      ownerReferences: [{ name: owner }],
    },
    spec: { ...spec, nodeName: node },
    status: status ?? { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  };
  return { object, port: Number(URL.parse(apiUrl)?.port), silentAt };
}

export function kubeconfig(current, ...names) {
  return {
    "current-context": current,
    contexts: names.map((name) => ({ name, context: { cluster: "c" } })),
    clusters: [{ name: "c", cluster: { server: "https://127.0.0.1:6443" } }],
  };
}

export class FakeCluster {
  folder = temporaryFolder();
  env = {
    ...PRIVATE_FOLDERS,
    PATH: this.folder,
    FAKE_CLUSTER: this.folder,
    NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node"),
  };
  #state = { config: kubeconfig("dev", "dev", "prod"), pods: [], objects: [], secrets: {}, forbidden: [] };

  constructor(state) {
    const script = `#!/bin/sh\nexec "${process.execPath}" "${import.meta.dirname}/fake-kubectl.ts" "$@"\n`;
    this.write("kubectl", script, { mode: 0o755 });
    this.change(state);
  }

  write(name, content, options) {
    writeFileSync(join(this.folder, name), content, options);
    return join(this.folder, name);
  }

  change(state) {
    if (state?.objects) rmSync(join(this.folder, "deleted"), { force: true });
    renameSync(
      this.write("next.json", JSON.stringify(Object.assign(this.#state, state))),
      join(this.folder, "cluster.json"),
    );
  }

  silence(name) {
    this.write(`silent-${name}`, "");
  }

  /** Lists every start of kubectl, with its process id, its arguments and its environment. */
  get calls() {
    return this.#lines("calls");
  }

  /** Lists every command that would have changed the cluster, with the objects that it was given. */
  get changes() {
    return this.#lines("changes");
  }

  #lines(name) {
    const file = join(this.folder, name);
    return existsSync(file)
      ? readFileSync(file, "utf8")
          .split("\n")
          .slice(0, -1)
          .map((line) => JSON.parse(line))
      : [];
  }

  /** Starts a command in a process group of its own, as a shell does. `finished` also waits until no kubectl is left. */
  start(args, env = {}) {
    const options = {
      cwd: this.folder,
      env: { ...this.env, ...env },
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
    };
    const child = spawn(process.execPath, [MAIN, ...args], options);
    commands.push(child);
    const started = { child, stdout: "", stderr: "" };
    child.stdout.on("data", (chunk) => (started.stdout += chunk));
    child.stderr.on("data", (chunk) => (started.stderr += chunk));
    started.finished = once(child, "close").then(async ([code]) => {
      await until("no kubectl is left", () => !this.calls.some(({ pid }) => isRunning(pid)));
      return { code, stdout: started.stdout, stderr: started.stderr };
    });
    return started;
  }

  run(args, env) {
    return this.start(args, env).finished;
  }

  /** Resolves to the output of a command that must succeed. */
  async output(args, env) {
    const { code, stdout, stderr } = await this.run(args, env);
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }
}

/** In a container nothing may reap an orphan, which then stays as a zombie. */
function isRunning(pid) {
  try {
    process.kill(pid, 0);
    return !existsSync("/proc") || !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}
