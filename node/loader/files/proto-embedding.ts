// Replaces the .proto files that a plan names with the types that its calls need.

import { methodsCalled } from "../../plan/schema/protos.ts";
import { descriptorOf } from "./proto-descriptor.ts";
import { type Files, readProtos } from "./proto-files.ts";

interface Settings {
  readonly files?: string | readonly string[];
  readonly importPaths?: readonly string[];
  readonly reflect?: boolean;
}

/** Returns `document` unchanged if it names no .proto file. Otherwise the caller must parse the result again. */
export function withEmbeddedProtos(document: string, folder: string, disk: Files): string {
  const values = JSON.parse(document) as { protos?: Settings | NonNullable<Settings["files"]> };
  const { protos = {} } = values;
  const settings = typeof protos === "string" || Array.isArray(protos) ? { files: protos } : protos;
  const { files, importPaths, reflect } = settings as Settings;
  if (files === undefined) return document;
  const root = readProtos([files].flat(), folder, disk, importPaths);
  const named = Array.from(document.matchAll(/"@type":"(?:[^"]*\/)?([\w.]+)"/g), ([, name]) => name!);
  const descriptor = descriptorOf(root, methodsCalled(document), named);
  return JSON.stringify({ ...values, protos: reflect === true ? { nested: descriptor.nested, reflect } : descriptor });
}
