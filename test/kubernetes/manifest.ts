// Renders the folder k8s/ into objects for the tests, with the same tools that users run.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";

export const K8S = fileURLToPath(new URL("../../k8s", import.meta.url));
/** .ci/install installs programs into the first three folders, and Debian has some in the last two. */
export const PROGRAM_FOLDERS = [
  join(homedir(), ".cache/loadswarm-kubernetes/conda/bin"),
  join(homedir(), ".cache/loadswarm-kubernetes/bin"),
  join(homedir(), ".cache/loadswarm-actionlint/bin"),
  ...(process.env["PATH"] ?? "").split(delimiter),
  "/usr/sbin",
  "/sbin",
];

// Fields are untyped because the tests validate them against the API server's schema.
export type Fields = Record<string, any>;

export interface Manifest extends Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string } & Fields;
}

/** Returns the path of a tool, or null if it is not installed. */
export function tool(name: string): string | null {
  return PROGRAM_FOLDERS.map((folder) => join(folder, name)).find((file) => existsSync(file)) ?? null;
}

const TIMEOUT_MS = 60_000;

function run(file: string, args: readonly string[]): string {
  return execFileSync(file, args, { timeout: TIMEOUT_MS, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

/** This is the reason why overlays cannot be rendered, or null if they can. */
export const kustomizeMissing =
  (tool("kustomize") ?? tool("kubectl")) === null ? "Neither kustomize nor kubectl is installed." : null;

/** Renders a folder that has a kustomization.yaml, and throws the tool's error output if that fails. */
export function kustomized(folder: string): Manifest[] {
  if (kustomizeMissing !== null) throw new Error(kustomizeMissing);
  const kustomize = tool("kustomize");
  return objectsOf(
    kustomize === null ? run(tool("kubectl")!, ["kustomize", folder]) : run(kustomize, ["build", folder]),
  );
}

/** Renders an overlay as a user would write it, in a folder from which `pathTo` leads to k8s/. */
export function ownOverlay(kustomization: (pathTo: (part: string) => string) => string): Manifest[] {
  // The folder must reach k8s/ by a relative path, and it stays outside k8s/ because other tests may be listing that.
  mkdirSync(join(K8S, "../node_modules/.cache"), { recursive: true });
  const folder = mkdtempSync(join(K8S, "../node_modules/.cache/overlay-"));
  try {
    writeFileSync(
      join(folder, "kustomization.yaml"),
      kustomization((part) => relative(folder, join(K8S, part))),
    );
    return kustomized(folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function withComponents(components: readonly string[]): Manifest[] {
  return ownOverlay((pathTo) =>
    JSON.stringify({
      resources: [pathTo("overlays/daemonset")],
      components: components.map((name) => pathTo(`components/${name}`)),
    }),
  );
}

/** This is the reason why the chart cannot be rendered, or null if it can. */
export const helmMissing = tool("helm") === null ? "Helm is not installed." : null;

/** Runs a Helm command on the chart with the given values. It throws Helm's error output if the command fails. */
export function helm(command: readonly string[], values: Fields = {}): string {
  if (helmMissing !== null) throw new Error(helmMissing);
  const sets = Object.entries(values).flatMap(([key, value]) => ["--set-json", `${key}=${JSON.stringify(value)}`]);
  return run(tool("helm")!, [...command, join(K8S, "chart"), "--namespace", "loadswarm", ...sets]);
}

/** Renders the chart, and throws Helm's error output if the values are invalid. */
export function templated(values: Fields = {}): Manifest[] {
  return objectsOf(helm(["template", "loadswarm"], values));
}

/** Parses a stream of YAML documents as Kubernetes does, which uses YAML 1.1. */
export function objectsOf(text: string): Manifest[] {
  return parseAllDocuments(text, { version: "1.1" })
    .map((document) => document.toJS() as Manifest | null)
    .filter((object) => object !== null);
}

/** Returns `kind/name`, by which the tests look an object up. */
export function nameOf({ kind, metadata }: Manifest): string {
  return `${kind}/${metadata.name}`;
}

export function find(objects: readonly Manifest[], name: string): Manifest {
  const found = objects.find((object) => nameOf(object) === name);
  if (found === undefined) throw new Error(`no ${name} among ${objects.map(nameOf).join(", ")}`);
  return found;
}

/** Returns the pod templates of the objects, each with the name of the object that owns it. */
export function podsOf(
  objects: readonly Manifest[],
): { readonly owner: string; readonly metadata: Fields; readonly spec: Fields }[] {
  return objects.flatMap((object) => {
    const template = object["spec"]?.template;
    return template === undefined ? [] : [{ owner: nameOf(object), metadata: template.metadata, spec: template.spec }];
  });
}

export function memoryMiBOf({ memory }: Fields): number {
  return Number.parseInt(memory, 10) * { Mi: 1, Gi: 1024 }[memory.slice(-2)];
}
