// Looks up the gRPC methods that a plan calls, with their request and response types.

import { createRequire } from "node:module";
import type { Method, NamespaceBase, Root } from "protobufjs";
import { type Read, bad, good } from "../syntax/read-result.ts";
import { writtenSteps } from "../syntax/step-tree.ts";
import { didYouMean } from "../syntax/suggest.ts";
import type { Descriptor } from "../types.ts";
import { type MessageType, messageType } from "./proto-json.ts";

/** protobufjs is loaded lazily, so that only plans with gRPC calls pay for it. */
const require = createRequire(import.meta.url);
const protobuf = (): typeof import("protobufjs") => require("protobufjs");

/** The error message for an unknown method lists at most this many known methods. */
const SUGGESTIONS = 20;

/** Matches `package.Service/Method`, optionally preceded by the origin of a target. */
export const CALLED = /^(https?:\/\/[^/?#]+\/)?((?:[A-Za-z_]\w*\.)*[A-Za-z_]\w*\/[A-Za-z_]\w*)$/;

/** Returns the `package.Service/Method` part of a step's `grpc` value. */
export function methodCalled(written: string): string {
  return CALLED.exec(written)![2]!;
}

export interface Rpc {
  readonly request: MessageType;
  readonly response: MessageType;
}

/** Returns the paths of the .proto files that a canonical document names but does not embed yet. */
export function protoPaths(document: string): string[] {
  const { protos } = JSON.parse(document) as { protos?: unknown };
  return typeof protos === "string" ? [protos] : Array.isArray(protos) ? (protos as string[]) : [];
}

/** Returns the distinct gRPC methods that a canonical document calls. */
export function methodsCalled(document: string): string[] {
  const called = writtenSteps(JSON.parse(document)).flatMap(([, { grpc }]) =>
    typeof grpc === "string" ? [methodCalled(grpc)] : [],
  );
  return [...new Set(called)];
}

/** Returns the document with its .proto paths replaced by the descriptor. The caller must parse the result again. */
export function withProtos(document: string, protos: Descriptor): string {
  return JSON.stringify({ ...(JSON.parse(document) as object), protos });
}

export class Protos {
  readonly #root: Root;
  readonly #methods: readonly string[];
  /** The methods that the .proto files define but the plan does not embed. They are used only for suggestions. */
  readonly #others: readonly string[];
  /** Lookups are cached, because many steps may call the same method. */
  readonly #found = new Map<string, Read<Rpc>>();

  private constructor(root: Root, others: readonly string[]) {
    this.#root = root;
    this.#methods = methodsOf(root);
    this.#others = others;
  }

  /** Builds the types of a descriptor that `readDescriptor` has accepted. */
  static read({ nested, others = [] }: Descriptor): Read<Protos> {
    try {
      const root = protobuf().Root.fromJSON({ nested: nested as Record<string, never> });
      root.resolveAll();
      return good(new Protos(root, others));
    } catch (error) {
      return bad(`has types that cannot be resolved: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  /** Looks up a method by its name in the form `package.Service/Method`. */
  find(name: string): Read<Rpc> {
    const known = this.#found.get(name);
    if (known !== undefined) return known;
    const found = this.#methods.includes(name) ? this.#read(name) : this.#unknownMethod(name);
    this.#found.set(name, found);
    return found;
  }

  #read(name: string): Read<Rpc> {
    const method = methodIn(this.#root, name);
    if (method.requestStream === true || method.responseStream === true) {
      return bad(`names the streaming method ${name}; only unary methods can be called`);
    }
    return good({
      request: messageType(method.resolvedRequestType!),
      response: messageType(method.resolvedResponseType!),
    });
  }

  #unknownMethod(name: string): Read<never> {
    const all = [...this.#methods, ...this.#others].slice(0, SUGGESTIONS);
    const help =
      all.length === 0 ? "list the file that defines it under protos" : `the known methods are ${all.join(", ")}`;
    return bad(`names the method ${name}, which no .proto file of the plan defines${didYouMean(name, all)}; ${help}`);
  }
}

/** Returns a method with its types resolved. `name` must be one of `methodsOf(root)`. */
export function methodIn(root: Root, name: string): Method {
  const [service, method] = name.split("/") as [string, string];
  return root.lookupService(service).methods[method]!.resolve() as Method;
}

/** Returns the names of all methods in a namespace and its children, in the form `package.Service/Method`. */
export function methodsOf(space: NamespaceBase): string[] {
  const { Namespace, Service } = protobuf();
  const own =
    space instanceof Service ? Object.keys(space.methods).map((method) => `${space.fullName.slice(1)}/${method}`) : [];
  return [...own, ...space.nestedArray.flatMap((each) => (each instanceof Namespace ? methodsOf(each) : []))];
}
