// Stands in for the kubelets of many nodes, and for the agents in their pods. It reports the status of each pod, confirms
// its end, and forwards ports to an API that lists the running pods as the members of a swarm.

import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { createInterface } from "node:readline";
import { forward } from "../../client/kubernetes/api-server.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";

const SLOW_PULL_MS = 3000;
const RESOURCES = { cpu: "4", memory: "8Gi", pods: "110" };

export class SimulatedNodes {
  /** This maps a node's name to how it pulls images: "slowly", "throttled", which always fails, or "for ever". */
  pulls = new Map();
  errors = [];
  #plane;
  #down = new Set();
  #seen = new Set();
  #running = new Map();
  #api = createServer((request, response) => response.end(JSON.stringify(this.#respond(request.url))));
  #kubelet = createSecureServer({ key: KEY, cert: CERTIFICATE });

  constructor(plane) {
    this.#plane = plane;
  }

  /** These are the pods whose agents are members of the swarm. */
  get running() {
    return [...this.#running.values()].filter(({ spec }) => !this.#down.has(spec.nodeName));
  }

  async start(names, labels) {
    await Promise.all([this.#api, this.#kubelet].map((each) => once(each.listen(0, "127.0.0.1").unref(), "listening")));
    this.#kubelet.on("upgrade", (_, socket) => forward(socket.on("error", () => {}).unref(), this.#api.address().port));
    const status = {
      capacity: RESOURCES,
      allocatable: RESOURCES,
      conditions: [{ type: "Ready", status: "True", lastHeartbeatTime: new Date() }],
      addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
      daemonEndpoints: { kubeletEndpoint: { Port: this.#kubelet.address().port } },
    };
    for (const name of names) await this.#plane.call("POST", "/api/v1/nodes", { metadata: { name, labels }, status });
    this.#watch().catch((error) => this.errors.push(error));
  }

  /** The API server ends a watch that falls behind. A new one begins with all pods. */
  async #watch() {
    for (;;) {
      const events = await this.#plane.open("GET", "/api/v1/pods?watch=true&resourceVersion=0");
      for await (const line of createInterface(events)) {
        const event = JSON.parse(line);
        if (event.type !== "ERROR") this.#onEvent(event);
      }
    }
  }

  /** The controller manager then taints the node and marks its pods as not ready. */
  async fail(name) {
    this.#down.add(name);
    const conditions = [{ type: "Ready", status: "Unknown", lastHeartbeatTime: new Date(Date.now() + 1000) }];
    await this.#plane.call("PATCH", `/api/v1/nodes/${name}/status`, { status: { conditions } });
  }

  async taint(name, taint) {
    await this.#plane.call("PATCH", `/api/v1/nodes/${name}`, { spec: { taints: [taint] } });
  }

  #respond(path) {
    const share = 1 / this.running.length;
    const members = this.running.map(({ metadata: { name } }) => ({
      id: name,
      name,
      state: "alive",
      weight: 2,
      share,
    }));
    return path === "/api/v1/members" ? { members, quorum: true } : { runs: [] };
  }

  #onEvent({ type, object: pod }) {
    const { uid, deletionTimestamp } = pod.metadata;
    const node = pod.spec.nodeName;
    if (deletionTimestamp) this.#running.delete(uid);
    const step = `${uid} ${deletionTimestamp ? "ends" : "starts"}`;
    if (type === "DELETED" || !node || this.#down.has(node) || this.#seen.has(step)) return;
    this.#seen.add(step);
    if (deletionTimestamp) return this.#send("DELETE", pod, "?gracePeriodSeconds=0");
    const pull = this.pulls.get(node);
    if (pull === undefined) return this.#run(pod);
    const throttled = { reason: "ImagePullBackOff", message: "429 Too Many Requests" };
    this.#report(pod, "Pending", {
      state: { waiting: pull === "throttled" ? throttled : { reason: "ContainerCreating" } },
    });
    if (pull === "slowly") setTimeout(() => this.#run(pod), SLOW_PULL_MS);
  }

  #run(pod) {
    if (this.#seen.has(`${pod.metadata.uid} ends`)) return;
    this.#running.set(pod.metadata.uid, pod);
    this.#report(pod, "Running", { ready: true, imageID: "sha256:1", state: { running: {} } });
  }

  #report(pod, phase, container) {
    // A pod that has been ready for a minute spares a rolling update its pause after each batch.
    const lastTransitionTime = new Date(Date.now() - 60_000);
    const conditions = [{ type: "Ready", status: container.ready ? "True" : "False", lastTransitionTime }];
    const containerStatuses = [{ name: "agent", image: pod.spec.containers[0].image, ...container }];
    this.#send("PATCH", pod, "/status", { status: { phase, conditions, containerStatuses } });
  }

  #send(method, { metadata }, suffix, body) {
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}${suffix}`;
    this.#plane.call(method, path, body).catch((error) => error.status === 404 || this.errors.push(error));
  }
}
