// Stands in for kubectl. It reads its cluster from the folder in FAKE_CLUSTER, and forwards ports to agents on loopback.
// Its messages are those of kubectl 1.34 with a real API server.

import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";

const folder = process.env.FAKE_CLUSTER;
const cluster = JSON.parse(readFileSync(join(folder, "cluster.json"), "utf8"));
const args = process.argv.slice(2);
const [command, kind, name] = args.filter((each) => !each.startsWith("--"));
const flag = (wanted) => args.find((each) => each.startsWith(`--${wanted}=`))?.slice(wanted.length + 3);
const namespace = flag("namespace");
appendFileSync(join(folder, "calls"), `${JSON.stringify({ pid: process.pid, args, env: process.env })}\n`);

function fail(text) {
  console.error(text);
  process.exit(1);
}

function authorise(verb, resource, what, prefix = "Error from server (Forbidden):") {
  if (!cluster.forbidden.includes(`${verb} ${resource}`)) return;
  const where = `in API group "" in the namespace "${namespace}"`;
  fail(`${prefix} ${what} is forbidden: User "bob" cannot ${verb} resource "${resource}" ${where}`);
}

const notFound = (resource, what) => fail(`Error from server (NotFound): ${resource} "${what}" not found`);
const print = (object) => console.log(JSON.stringify(object));

/** Reviews of rights are answered, and what would change the cluster is only recorded. */
function change() {
  const { items } = JSON.parse(args.includes("--filename=-") ? readFileSync(0, "utf8") : '{"items":[]}');
  if (items[0]?.kind === "Pod" && flag("dry-run") === "server") return;
  if (items[0]?.kind !== "SelfSubjectAccessReview")
    return appendFileSync(join(folder, "changes"), `${JSON.stringify({ command, items })}\n`);
  for (const { verb, resource } of items.map(({ spec }) => spec.resourceAttributes))
    console.log(String(!cluster.forbidden.includes(`${verb} ${resource}`)));
}

const isOfKind = (object, kinds) => kinds.includes(object.kind.toLowerCase().replace(/y$/, ""));

/** The objects of a kind are gone once that kind has been deleted, unless the cluster `keeps` them. */
function isDeleted(object) {
  return existsSync(join(folder, "deleted")) && isOfKind(object, readFileSync(join(folder, "deleted"), "utf8"));
}

/** `kuberc` has the user's defaults for the flags of `delete`. A kubectl that `isOld` has no --interactive. */
function remove() {
  if (args.includes("--help")) return console.log(cluster.isOld ? "--wait=true" : "-i, --interactive=false");
  if (cluster.isOld && flag("interactive")) fail("error: unknown flag: --interactive");
  const setting = (wanted, usual) => flag(wanted) ?? cluster.kuberc?.[wanted] ?? usual;
  if (setting("interactive", "false") === "true" || setting("dry-run", "none") !== "none") return;
  appendFileSync(join(folder, "deleted"), `${kind}\n`);
  change();
}

/** Returns the objects that earlier commands have sent. */
function created() {
  const path = join(folder, "changes");
  const lines = existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : [];
  return lines.flatMap((line) => JSON.parse(line).items);
}

function get() {
  if (kind === "jobs.batch" && flag("selector")) return print({ items: [] });
  if (kind === "jobs.batch" && flag("field-selector")) {
    const isNamed = (object) =>
      object.kind === "Job" && flag("field-selector") === `metadata.name=${object.metadata.name}`;
    return print({
      items: [...cluster.objects, ...created()].filter((object) => isNamed(object) && !isDeleted(object)),
    });
  }
  if (/[,.]/.test(kind) || ["events", "nodes"].includes(kind)) {
    const [, test] = /^app\.kubernetes\.io\/name=(loadswarm-test-.*)/.exec(flag("selector")) ?? [];
    const isOfTest = ({ metadata }) => test === undefined || metadata.labels?.["app.kubernetes.io/name"] === test;
    const isWanted = (object) => isOfKind(object, kind) && isOfTest(object) && (cluster.keeps || !isDeleted(object));
    return print({ items: cluster.objects.filter(isWanted) });
  }
  if (kind === "pods") {
    authorise("list", "pods", "pods");
    const [label, value] = flag("selector").split("=");
    const pods = cluster.pods
      .map(({ object }) => object)
      .filter(({ metadata: { labels } }) => label in labels && labels[label] === (value ?? labels[label]));
    return print({ items: namespace === "load" ? pods : [] });
  }
  authorise("get", `${kind}s`, `${kind}s "${name}"`);
  if (kind === "namespace")
    return ["load", "default"].includes(name)
      ? print({ metadata: { name, labels: cluster.labels } })
      : notFound("namespaces", name);
  if (kind === "persistentvolumeclaim") {
    const claim = cluster.objects.find((each) => each.kind === "PersistentVolumeClaim" && each.metadata.name === name);
    return claim ? print(claim) : notFound("persistentvolumeclaims", name);
  }
  if (!(name in cluster.secrets)) return notFound("secrets", name);
  const texts = typeof cluster.secrets[name] === "string" ? { tokens: cluster.secrets[name] } : cluster.secrets[name];
  return print({
    data: Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString("base64")])),
  });
}

/** A silent node keeps its connections open and passes nothing on, and a new forward to it never opens. */
function forward(pod) {
  authorise("get", "pods", `pods "${pod}"`);
  authorise("create", "pods/portforward", `pods "${pod}"`, "error: error upgrading connection:");
  const { port, silentAt } = cluster.pods.find(({ object }) => object.metadata.name === pod) ?? notFound("pods", pod);
  const mark = join(folder, `silent-${pod}`);
  if (existsSync(mark)) return setInterval(() => {}, 1000);
  const server = createServer((near) => {
    if (port === null) fail("error: lost connection to pod");
    const far = connect(port, "127.0.0.1");
    far.on("error", () => near.destroy());
    far.on("data", (chunk) => existsSync(mark) || near.write(chunk)).on("end", () => existsSync(mark) || near.end());
    near.on("error", () => {}).on("close", () => far.destroy());
    near.on("data", (chunk) => {
      if (existsSync(mark)) return;
      far.write(chunk);
      if (silentAt !== undefined && chunk.includes(silentAt)) writeFileSync(mark, "");
    });
  });
  return server.listen(0, flag("address"), () =>
    console.log(`Forwarding from 127.0.0.1:${server.address().port} -> ${name.slice(1)}`),
  );
}

if (cluster.configError) fail(cluster.configError);
else if (command === "config") print(cluster.config);
else if (cluster.error) fail(cluster.error);
else if (cluster.hangs) {
  console.error(cluster.hangs);
  setInterval(() => {}, 1000);
} else if (command === "get") get();
else if (command === "api-versions") console.log(["apps/v1", ...(cluster.apiVersions ?? []), "v1"].join("\n"));
else if (command === "delete") remove();
else if (command === "logs") console.log(cluster.log);
else if (command !== "port-forward") change();
else forward(kind.slice("pod/".length));
