// Lists the files that a plan refers to, which the publishing command must read and name under `files`.

import type { Path } from "./syntax/diagnostics.ts";
import { identityTemplates } from "./syntax/identity.ts";
import { type Values, isMap } from "./syntax/is-map.ts";
import { writtenSteps } from "./syntax/step-tree.ts";

/** `name` is the path as it is written, relative to the plan, and the file's key under `files`. */
export type FileReference = { readonly name: string; readonly path: Path } & (
  | { readonly kind: "body" | "tls" }
  | { readonly kind: "table"; readonly table: string; readonly format: "csv" | "json" }
);

/** Returns the references of a canonical document. A file that is used in several places is listed for each. */
export function fileReferences(document: string): FileReference[] {
  const values = JSON.parse(document) as Values;
  return [...tableFiles(values["data"]), ...tlsFiles(values["tls"]), ...bodyFiles(values)];
}

/** Returns true if the client certificate is a template, so that table rows may name more files to read. */
export function hasIdentityRows(document: string): boolean {
  return document.includes('"tls"') && identityTemplates((JSON.parse(document) as Values)["tls"]).length > 0;
}

function* tableFiles(data: unknown): Generator<FileReference> {
  for (const [table, written] of Object.entries((data ?? {}) as Record<string, Values>)) {
    for (const format of ["csv", "json"] as const) {
      const name = written[format];
      if (typeof name === "string") yield { kind: "table", name, path: ["data", table, format], table, format };
    }
  }
}

export function* tlsFiles(tls: unknown): Generator<FileReference> {
  for (const key of ["ca", "cert", "key", "pfx"]) {
    const name = isMap(tls) ? tls[key] : undefined;
    if (typeof name === "string" && !name.includes("{{") && !name.includes("-----BEGIN"))
      yield { kind: "tls", name, path: ["tls", key] };
  }
}

function* bodyFiles(document: Values): Generator<FileReference> {
  for (const [at, step] of writtenSteps(document)) {
    if (typeof step["bodyFile"] === "string") yield { kind: "body", name: step["bodyFile"], path: [...at, "bodyFile"] };
    // Skip `message` in a gRPC call, because a protobuf field may be named `file` without referring to a file.
    const payloads = (step["grpc"] === undefined ? ["body", "send", "message"] : ["body"]).map(
      (key): [Path, unknown] => [[key], step[key]],
    );
    for (const [name, part] of Object.entries(step["multipart"] ?? {})) {
      if (!Array.isArray(part)) payloads.push([["multipart", name], part]);
      else payloads.push(...part.map((each, i): [Path, unknown] => [["multipart", name, i], each]));
    }
    for (const [path, payload] of payloads) {
      if (isMap(payload) && typeof payload["file"] === "string")
        yield { kind: "body", name: payload["file"], path: [...at, ...path, "file"] };
    }
  }
}
