// Keeps the result of a compilation in the user's cache, until anything that it was made from changes.
//
// An entry has the questions that the compilation asked about the disk, and its result. The result is encrypted with a
// key made from the answers. So it opens only while all answers are the same and the entry is undamaged, and a password
// in a test's code can be read only by somebody who has that code.

import { createCipheriv, createDecipheriv, hash, randomBytes } from "node:crypto";
import { join, resolve } from "node:path";
import { deserialize, serialize } from "node:v8";
import { cacheFolder } from "../../common/cache.mjs";
import { orElse } from "../../common/or-else.ts";
import { compilerVersion } from "./compiler-version.ts";
import { Disk, type Question } from "./disk.ts";
import { readEntry, writeEntry } from "./entries.ts";
import type { Builder } from "./inputs.ts";

export interface Compilation<Result> {
  /** Holds, as JSON data, all that the result depends on besides the disk. With null, nothing is kept. */
  readonly settings: unknown;
  /** The result must be data that `structuredClone` can copy. */
  compile(builder: Builder): Promise<Result>;
  /** Checks the inputs that are not on the disk. */
  isCurrent?(result: Result): Promise<boolean>;
}

const CIPHER = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** A cache that cannot be read or written only costs time, so its errors are not reported. */
export async function compileOnce<Result>({ settings, compile, isCurrent }: Compilation<Result>): Promise<Result> {
  const entry = settings === null ? null : orElse(() => entryFor(settings), null);
  const kept = entry && orElse(() => load(entry) as Result, null);
  if (kept !== null && (await isCurrent?.(kept)) !== false) return kept;
  const { Inputs, PLAIN_BUILDER } = await import("./inputs.ts");
  if (entry === null) return compile(PLAIN_BUILDER);
  const inputs = new Inputs();
  const result = await compile(inputs);
  if (inputs.isComplete) orElse(() => store(entry, inputs.questions, inputs.answers, result), undefined);
  return result;
}

interface Entry {
  readonly folder: string;
  readonly name: string;
  keyOf(answers: readonly string[]): Buffer;
}

function entryFor(settings: unknown): Entry | null {
  const chosen = process.env["LOADSWARM_COMPILED_TESTS"];
  if (chosen === "off") return null;
  const folder = chosen ? resolve(chosen) : join(cacheFolder(), "tests");
  const identity = JSON.stringify([compilerVersion(), settings]);
  const keyOf: Entry["keyOf"] = (answers) => hash("sha256", identity + JSON.stringify(answers), "buffer");
  return { folder, name: hash("sha256", identity), keyOf };
}

function answersTo(questions: readonly Question[]): string[] {
  const disk = new Disk();
  return questions.map((question) => disk.answer(question));
}

function load({ folder, name, keyOf }: Entry): unknown {
  const bytes = readEntry(folder, name);
  const end = 4 + bytes.readUInt32BE();
  const questions = decrypted(bytes.subarray(4, end), keyOf([])) as Question[];
  return decrypted(bytes.subarray(end), keyOf(answersTo(questions)));
}

function store(entry: Entry, questions: readonly Question[], answers: readonly string[], result: unknown): void {
  const key = entry.keyOf(answers);
  // If a file has changed meanwhile, the result may hold either content.
  if (!key.equals(entry.keyOf(answersTo(questions)))) return;
  const head = encrypted(questions, entry.keyOf([]));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(head.length);
  writeEntry(entry.folder, entry.name, Buffer.concat([length, head, encrypted(result, key)]));
}

function encrypted(value: unknown, key: Buffer): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce);
  return Buffer.concat([nonce, cipher.update(serialize(value)), cipher.final(), cipher.getAuthTag()]);
}

/** Throws if the key is wrong or the bytes are damaged. */
function decrypted(bytes: Buffer, key: Buffer): unknown {
  const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
  const plain = decipher.setAuthTag(bytes.subarray(-TAG_BYTES)).update(bytes.subarray(NONCE_BYTES, -TAG_BYTES));
  decipher.final();
  return deserialize(plain);
}
