// Asks a target for the types of its services (grpc/grpc: doc/server-reflection.md), in version v1 or else v1alpha.

import { createHash } from "node:crypto";
import type { Root, Type } from "protobufjs";
import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import { decodeFile, type FileDescriptor, rootOf } from "../../plan/protobuf/descriptor-set.ts";
import { parseBuiltIn, textSource } from "../../plan/protobuf/sources.ts";
import { withoutGeneratedCode } from "../../plan/protobuf/wire.ts";
import { numberOfCode } from "../../plan/schema/grpc-codes.ts";
import { framed, WRONG_TYPE } from "./framing.ts";
import type { GrpcStream, StreamUser } from "./stream.ts";

/** The paths of reflection v1 and v1alpha, tried in this order. Both versions use the same messages. */
export const REFLECTION_PATHS = ["v1", "v1alpha"].map(
  (version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
);
export const UNIMPLEMENTED = String(numberOfCode("UNIMPLEMENTED"));

/**
 * Limits the target's protobuf descriptors. At this size, building the types blocks a load thread for about a second.
 * Even Google's largest APIs are smaller.
 */
const MAX_DESCRIPTOR_BYTES = 8 * 1024 * 1024;
/** Limits the reflection requests, because a target could keep naming new imports forever. */
const MAX_QUESTIONS = 10_000;
const TOO_LARGE = errorDetail("too_large", "the target's descriptors exceed 8 MiB or 10,000 files");

const MESSAGES = `syntax = "proto3";
  message Question { oneof kind { string file = 3; string symbol = 4; string services = 7; } }
  message Answer { Files files = 4; Services services = 6; Refusal refusal = 7; }
  message Files { repeated bytes files = 1; }
  message Services { repeated Service services = 1; }
  message Service { string name = 1; }
  message Refusal { int32 code = 1; string message = 2; }`;
const TYPES = withoutGeneratedCode(parseBuiltIn([textSource("reflection.proto", MESSAGES)]));
const [QUESTION, ANSWER] = ["Question", "Answer"].map((name) => TYPES.lookupType(name)) as [Type, Type];

interface Question {
  readonly file?: string;
  readonly symbol?: string;
  readonly services?: "*";
}

interface Answer {
  readonly files: { readonly files: readonly Uint8Array[] } | null;
  readonly services: { readonly services: readonly { readonly name: string }[] } | null;
  readonly refusal: { readonly message: string } | null;
}

/** Returns the cached types for the reflection responses whose hash is `digest`, or calls `build` if there are none. */
type RootCache = (digest: string, build: () => Root) => Root;

/** Sends one reflection request at a time: first for the services' files, then for each missing import. */
export class Reflection implements StreamUser {
  stream: GrpcStream | null = null;
  /** The target's types. Null until the stream has ended with status OK. */
  root: Root | null = null;
  readonly #service: string | null;
  readonly #open: Question[];
  readonly #files = new Map<string, FileDescriptor>();
  readonly #digest = createHash("sha256");
  readonly #cached: RootCache;
  #asked: Question | null = null;
  #sizeBytes = 0;

  /** If `service` is null, asks for every service that the target lists. */
  constructor(service: string | null, cached: RootCache = (_, build) => build()) {
    this.#cached = cached;
    this.#service = service;
    this.#open = [service === null ? { services: "*" } : { symbol: service }];
  }

  next(): Uint8Array | "end" | "wait" {
    if (this.#asked !== null) return "wait";
    let question = this.#open.shift();
    while (question?.file !== undefined && this.#files.has(question.file)) question = this.#open.shift();
    if (question === undefined) return "end";
    this.#asked = question;
    return framed(QUESTION.encode(question).finish());
  }

  onMessage(message: Buffer): ErrorDetail | null {
    this.#sizeBytes += message.length;
    if (this.#sizeBytes > MAX_DESCRIPTOR_BYTES || this.stream!.received > MAX_QUESTIONS) return TOO_LARGE;
    this.#digest.update(message);
    try {
      const { files, services, refusal } = ANSWER.decode(Buffer.from(message)) as unknown as Answer;
      // Fail only if the target does not know `#service` itself. Any other missing file or service may not be needed.
      if (refusal !== null && this.#asked?.symbol === this.#service)
        return errorDetail("other", `the target does not know the service ${this.#service}`);
      for (const { name } of services?.services ?? []) this.#open.push({ symbol: name });
      for (const file of (files?.files ?? []).map(decodeFile)) {
        if (!this.#files.has(file.name)) for (const name of file.dependency) this.#open.push({ file: name });
        this.#files.set(file.name, file);
      }
    } catch {
      return WRONG_TYPE;
    }
    this.#asked = null;
    this.stream!.resume();
    return null;
  }

  result(): Buffer | ErrorDetail {
    if (this.#asked !== null) return errorDetail("protocol", "the target ended the stream without an answer");
    try {
      this.root = this.#cached(this.#digest.digest("hex"), () => rootOf([...this.#files.values()]));
      return Buffer.alloc(0);
    } catch (error) {
      return errorDetail(
        "protocol",
        `the target's descriptors are invalid: ${withoutValues((error as Error).message)}`,
      );
    }
  }
}
