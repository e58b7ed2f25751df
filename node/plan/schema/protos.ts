// Looks up the gRPC methods that a plan calls, with their request and response types.

import { createRequire } from "node:module";
import type { Method, NamespaceBase, Root } from "protobufjs";
import { isMap } from "../syntax/is-map.ts";
import { type Read, attempt, bad, good } from "../syntax/read-result.ts";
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
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

export function rpcOf(method: Method): Rpc {
  return {
    request: messageType(method.resolvedRequestType!),
    response: messageType(method.resolvedResponseType!),
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
  };
}

/** Returns the types in a valid `protos` key, or null if it still names files. */
export function embeddedIn(written: unknown): Descriptor | null {
  if (written === undefined) return { nested: {} };
  if (!isMap(written)) return null;
  if ("nested" in written) return written as unknown as Descriptor;
  return "files" in written ? null : { nested: {}, reflect: true };
}

/** Returns the distinct gRPC methods that a canonical document calls. */
export function methodsCalled(document: string): string[] {
  const called = writtenSteps(JSON.parse(document)).flatMap(([, { grpc }]) =>
    typeof grpc === "string" ? [methodCalled(grpc)] : [],
  );
  return [...new Set(called)];
}

export class Protos {
  readonly #reflects: boolean;
  readonly #root: Root;
  readonly #methods: readonly string[];
  /** The methods that the .proto files define but the plan does not embed. They are used only for suggestions. */
  readonly #others: readonly string[];
  /** Lookups are cached, because many steps may call the same method. */
  readonly #found = new Map<string, Read<Rpc>>();

  private constructor(root: Root, others: readonly string[], reflects: boolean) {
    this.#reflects = reflects;
    this.#root = root;
    this.#methods = methodsOf(root);
    this.#others = others;
  }

  /** Builds the types of a descriptor that `readDescriptor` has accepted. */
  static read({ nested, others = [], reflect }: Descriptor): Read<Protos> {
    return attempt("has types that cannot be resolved", () => {
      const root = protobuf().Root.fromJSON({ nested: nested as Record<string, never> });
      root.resolveAll();
      return new Protos(root, others, reflect === true);
    });
  }

  /** Returns true if the method's types must be fetched from the target by server reflection. */
  isReflected(name: string): boolean {
    return this.#reflects && !this.#methods.includes(name);
  }

  /** Looks up a method by its name in the form `package.Service/Method`. */
  find(name: string): Read<Rpc> {
    return this.#found.getOrInsertComputed(name, () =>
      this.#methods.includes(name) ? good(rpcOf(methodIn(this.#root, name))) : this.#unknownMethod(name),
    );
  }

  #unknownMethod(name: string): Read<never> {
    const all = [...this.#methods, ...this.#others].slice(0, SUGGESTIONS);
    const help =
      all.length === 0
        ? "list the file that defines it under protos, or set protos: { reflect: true }"
        : `the known methods are ${all.join(", ")}`;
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
