// Runs etcd, the API server, the controller manager and the scheduler on loopback. That needs neither root nor cgroups.
// Needs: kubernetes

import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Agent, request } from "undici";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import { PROGRAM_FOLDERS, tool } from "../manifest.ts";

const PROGRAMS = [
  "etcd",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kubectl",
  "openssl",
  "setpriv",
];
const CONTROLLERS = "daemonset,deployment,replicaset,garbagecollector,namespace,serviceaccount,nodelifecycle";

/** This is the reason why no control plane can be started, or null if one can. */
export const controlPlaneMissing = PROGRAMS.every(tool) ? null : `this needs ${PROGRAMS.join(", ")}, as in .ci/install`;

export class ControlPlane {
  #folder = mkdtempSync(join(tmpdir(), "loadswarm-control-plane-"));
  /** Commands that get these variables have the cluster as their context `test`. */
  env = {
    PATH: PROGRAM_FOLDERS.join(delimiter),
    HOME: this.#folder,
    KUBECONFIG: join(this.#folder, "kubeconfig"),
  };
  #token = randomUUID();
  #children = [];
  #server;
  #dispatcher;

  async start() {
    const [etcd, peers, port] = [await freePort(), await freePort(), await freePort()];
    const subject = "-subj /CN=kubernetes -addext subjectAltName=IP:127.0.0.1";
    const certificate = `req -x509 -newkey rsa:2048 -nodes ${subject} -keyout key.pem -out certificate.pem`;
    execFileSync(tool("openssl"), certificate.split(" "), { cwd: this.#folder, stdio: "ignore" });
    this.#server = `https://127.0.0.1:${port}`;
    this.#dispatcher = new Agent({
      connect: { ca: readFileSync(join(this.#folder, "certificate.pem")) },
      allowH2: false,
      connections: 5,
    });
    writeFileSync(join(this.#folder, "tokens.csv"), `${this.#token},admin,admin,system:masters\n`);
    const kubeconfig = {
      "current-context": "test",
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
      clusters: [{ name: "test", cluster: { server: this.#server, "certificate-authority": "certificate.pem" } }],
      users: [{ name: "admin", user: { token: this.#token } }],
    };
    writeFileSync(this.env.KUBECONFIG, JSON.stringify(kubeconfig));

    const store = `http://127.0.0.1:${etcd}`;
    this.#spawn(`etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls ${store} --advertise-client-urls ${store}
      --listen-peer-urls http://127.0.0.1:${peers}`);
    this.#spawn(`kube-apiserver --etcd-servers ${store} --bind-address 127.0.0.1 --secure-port ${port}
      --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/16
      --tls-cert-file certificate.pem --tls-private-key-file key.pem --token-auth-file tokens.csv
      --kubelet-preferred-address-types InternalIP --enable-priority-and-fairness=false
      --service-account-issuer https://kubernetes.default.svc --service-account-key-file key.pem
      --service-account-signing-key-file key.pem`);
    await until("the API server is ready", () => this.call("GET", "/readyz").catch(() => null), 240_000);
    const common = "--kubeconfig kubeconfig --leader-elect=false --secure-port 0";
    // The simulated nodes send no heartbeats, and say themselves when they are down.
    this.#spawn(`kube-controller-manager ${common} --controllers ${CONTROLLERS} --kube-api-qps 500 --kube-api-burst 500
      --node-monitor-grace-period 1h --node-monitor-period 1s`);
    this.#spawn(`kube-scheduler ${common} --kube-api-qps 500 --kube-api-burst 500`);
  }

  /** Resolves to the response's body, which is a stream. */
  async open(method, path, body) {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await request(this.#server + path, {
      method,
      headers: { authorization: `Bearer ${this.#token}`, "content-type": type },
      body: body && JSON.stringify(body),
      dispatcher: this.#dispatcher,
    });
    if (response.statusCode < 300) return response.body;
    throw Object.assign(new Error(`${method} ${path}: ${await response.body.text()}`), { status: response.statusCode });
  }

  async call(method, path, body) {
    return (await this.open(method, path, body)).text();
  }

  async stop() {
    await this.#dispatcher?.destroy();
    const running = this.#children.filter((child) => child.kill("SIGKILL"));
    await Promise.all(running.map((child) => once(child, "exit")));
    rmSync(this.#folder, { recursive: true });
  }

  /** The kernel ends the program with the test, even if that is killed. */
  #spawn(line) {
    const [program, ...args] = line.split(/\s+/);
    const log = openSync(join(this.#folder, `${program}.log`), "w");
    // Go then collects garbage less often, which saves CPU time.
    const options = { cwd: this.#folder, env: { GOGC: "400" }, stdio: ["ignore", log, log] };
    this.#children.push(spawn(tool("setpriv"), ["--pdeathsig", "KILL", tool(program), ...args], options));
  }
}
