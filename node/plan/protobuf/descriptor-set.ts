// Builds types from the binary descriptors of .proto files, as a protoset file and server reflection provide them.

import { createRequire } from "node:module";
import type { Root, Type } from "protobufjs";
import { withoutGeneratedCode } from "./wire.ts";

const require = createRequire(import.meta.url);
const protobuf = require("protobufjs") as typeof import("protobufjs");
const descriptors = require("protobufjs/ext/descriptor.js") as Record<string, Type> & { root: Root };
withoutGeneratedCode(descriptors.root.resolveAll() as Root);

/** A decoded `google.protobuf.FileDescriptorProto`. */
export interface FileDescriptor {
  readonly name: string;
  readonly dependency: readonly string[];
}

export function decodeFile(bytes: Uint8Array): FileDescriptor {
  return descriptors["FileDescriptorProto"]!.decode(bytes) as unknown as FileDescriptor;
}

export function decodeFileSet(bytes: Uint8Array): readonly FileDescriptor[] {
  return (descriptors["FileDescriptorSet"]!.decode(bytes) as unknown as { file: FileDescriptor[] }).file;
}

/** Builds the types without protobufjs's code generation, because the descriptors may come from an untrusted target. */
export function rootOf(files: readonly FileDescriptor[]): Root {
  const { fromDescriptor } = protobuf.Root as unknown as { fromDescriptor(set: object): Root };
  const distinct = [...new Map(files.map((file) => [file.name, file])).values()];
  return withoutGeneratedCode(fromDescriptor({ file: distinct }));
}
