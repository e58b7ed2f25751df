// The gRPC methods that a plan calls, with what they take and answer.

import { createRequire } from "node:module";
import type { Method, NamespaceBase, Root } from "protobufjs";
import { type Read, bad, good } from "../syntax/read-result.ts";
import { didYouMean } from "../syntax/suggest.ts";
import type { Descriptor } from "../types.ts";
import { methodCalled } from "./grpc.ts";
import { type MessageType, messageType } from "./proto-json.ts";

/** Loaded for plans that have calls. */
const require = createRequire(import.meta.url);
const protobuf = (): typeof import("protobufjs") => require("protobufjs");

/** How many are named to whoever has named another one. */
const SUGGESTIONS = 20;

export interface Rpc {
  readonly request: MessageType;
  readonly answer: MessageType;
}

/** The files that a canonical document of `parsePlan` names and does not hold. */
export function protoPaths(document: string): string[] {
  const { protos } = JSON.parse(document) as { protos?: unknown };
  return typeof protos === "string" ? [protos] : Array.isArray(protos) ? (protos as string[]) : [];
}

/** Methods of the calls in such a document. */
export function methodsCalled(document: string): string[] {
  const { scenarios } = JSON.parse(document) as { scenarios: Record<string, { flow: { grpc?: string }[] }> };
  const called = Object.values(scenarios).flatMap(({ flow }) =>
    flow.flatMap(({ grpc }) => (grpc === undefined ? [] : [methodCalled(grpc)])),
  );
  return [...new Set(called)];
}

/** The document with what is in the files in the place of their names. To be parsed again. */
export function withProtos(document: string, protos: Descriptor): string {
  return JSON.stringify({ ...(JSON.parse(document) as object), protos });
}

export class Protos {
  readonly #root: Root;
  readonly #methods: readonly string[];
  /** Methods that the files have and the plan does not carry. */
  readonly #others: readonly string[];
  /** Many steps may call the same. */
  readonly #found = new Map<string, Read<Rpc>>();

  private constructor(root: Root, others: readonly string[]) {
    this.#root = root;
    this.#methods = methodsOf(root);
    this.#others = others;
  }

  /** Of a descriptor that `readDescriptor` has accepted. */
  static read({ nested, others = [] }: Descriptor): Read<Protos> {
    try {
      const root = protobuf().Root.fromJSON({ nested: nested as Record<string, never> });
      root.resolveAll();
      return good(new Protos(root, others));
    } catch (error) {
      return bad(`has types that do not fit together: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  /** `name`: `package.Service/Method`. */
  find(name: string): Read<Rpc> {
    const known = this.#found.get(name);
    if (known !== undefined) return known;
    const found = this.#methods.includes(name) ? this.#read(name) : this.#misses(name);
    this.#found.set(name, found);
    return found;
  }

  #read(name: string): Read<Rpc> {
    const method = methodIn(this.#root, name);
    if (method.requestStream === true || method.responseStream === true) {
      return bad(`is the method ${name}, which streams: only those with one message each way can be called`);
    }
    return good({
      request: messageType(method.resolvedRequestType!),
      answer: messageType(method.resolvedResponseType!),
    });
  }

  #misses(name: string): Read<never> {
    const all = [...this.#methods, ...this.#others].slice(0, SUGGESTIONS);
    const help = all.length === 0 ? "name the file that tells of it under protos" : `known are ${all.join(", ")}`;
    return bad(`is the method ${name}, which no .proto file of the plan has${didYouMean(name, all)}; ${help}`);
  }
}

/** One of `methodsOf(root)`, with its types. */
export function methodIn(root: Root, name: string): Method {
  const [service, method] = name.split("/") as [string, string];
  return root.lookupService(service).methods[method]!.resolve() as Method;
}

/** All methods below a namespace, as `package.Service/Method`. */
export function methodsOf(space: NamespaceBase): string[] {
  const { Namespace, Service } = protobuf();
  const own =
    space instanceof Service ? Object.keys(space.methods).map((method) => `${space.fullName.slice(1)}/${method}`) : [];
  return [...own, ...space.nestedArray.flatMap((each) => (each instanceof Namespace ? methodsOf(each) : []))];
}
