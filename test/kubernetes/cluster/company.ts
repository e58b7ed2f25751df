// Makes the namespace `my-team` as a company would: with policies, a private CA, and a user who is only its admin.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Hit } from "../../chaos/nginx-log.ts";
import { ADDRESS } from "./address.ts";
import { blockBelow } from "./manual.ts";
import { bed } from "./steps.ts";

export const SECURE_TARGET = "https://shop.example.com:8443";
/** Only the user reaches the API server at this address, so an outage of it leaves the cluster itself alone. */
const VPN = "127.0.0.2";

const POLICIES = `
apiVersion: v1
kind: Namespace
metadata: { name: my-team, labels: { pod-security.kubernetes.io/enforce: restricted } }
---
apiVersion: v1
kind: LimitRange
metadata: { name: small, namespace: my-team }
spec: { limits: [{ type: Container, max: { cpu: 500m } }] }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: owners }
spec:
  matchConstraints: { resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }] }
  validations: [{ expression: "'team' in object.metadata.labels", message: every pod needs the label team }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: owners }
spec:
  policyName: owners
  validationActions: [Deny]
  matchResources: { namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: my-team } } }
`;

const NGINX = `
master_process off;
pid secure.pid;
events {}
http {
  log_format hits '$arg_run $msec $remote_addr $arg_k';
  access_log secure.log hits;
  keepalive_requests 10000000;
  keepalive_timeout 600s;
  server {
    listen ${ADDRESS}:8443 ssl;
    ssl_certificate shop.pem;
    ssl_certificate_key shop.key;
    return 200 ok;
  }
}`;

/** Also writes the user's kubeconfig `team`, the manual's `pods.yaml` and the authority `ca.pem`. */
export async function setUpCompany(): Promise<void> {
  bed.write("policies.yaml", POLICIES);
  bed.write("secure.conf", NGINX);
  bed.write("pods.yaml", blockBelow("Policies"));
  const certificate = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
  // This nginx ends with the cluster.
  await bed.cluster.run(`kubectl apply -f policies.yaml
    kubectl -n my-team create rolebinding ana --clusterrole admin --user ana
    kubectl -n my-team create secret generic login --from-literal=word=company
    ${certificate} -subj /CN=Company -keyout ca.key -out ca.pem
    ${certificate} -subj /CN=shop -addext subjectAltName=DNS:shop.example.com -CA ca.pem -CAkey ca.key -keyout shop.key -out shop.pem
    nginx -p "$PWD" -c secure.conf -e ../logs/secure.log &>/dev/null
    kubectl config view --flatten >team; export KUBECONFIG=team
    kubectl config set users.admin.act-as ana
    kubectl config set-cluster test --server https://${VPN}:6443 --tls-server-name ${ADDRESS}`);
}

/** Returns the requests of a run to `SECURE_TARGET`. */
export function secureHits(run: string): Hit[] {
  const log = readFileSync(join(bed.cluster.home, "secure.log"), "utf8");
  const lines = log.matchAll(new RegExp(`^${run} (\\S+) (\\S+) (\\d+)\n`, "gm"));
  return Array.from(lines, ([, seconds, from, k]) => ({ atMs: 1000 * Number(seconds), from: from!, k: Number(k) }));
}

/** Drops the user's packets to the API server meanwhile, and closes no connection. */
export async function duringOutage<T>(wait: () => Promise<T>): Promise<T> {
  const rule = `INPUT -d ${VPN} -j DROP`;
  await bed.cluster.run(`iptables -A ${rule}`);
  return wait().finally(() => bed.cluster.run(`iptables -D ${rule}`));
}
