// Stores the entries of the cache as files that are private to the user, and bounds their size.

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { orElse } from "../../common/or-else.ts";

/** With lower bounds, tests would be compiled again sooner. One with several large packages takes about 6 MiB. */
export const MAX_CACHE_BYTES = 256 * 2 ** 20;
export const MAX_ENTRIES = 500;
/** Matches the entries and their drafts. Nothing else in the folder is ever deleted. */
const OWN_NAME = /^[\da-f]{64}\.compiled(?:\.[\da-f-]{36})?$/;

/** Throws if there is no such entry of this user. */
export function readEntry(folder: string, name: string): Buffer {
  const file = join(folder, `${name}.compiled`);
  const stats = statSync(file);
  // An entry holds code that will be run.
  if (!stats.isFile() || stats.uid !== (process.getuid?.() ?? stats.uid)) throw new Error(`${file} is not ours`);
  orElse(() => utimesSync(file, new Date(), new Date()), undefined);
  return readFileSync(file);
}

/** Replaces an entry atomically, and deletes those that were used longest ago. Throws if the folder cannot be written. */
export function writeEntry(folder: string, name: string, bytes: Uint8Array): void {
  if (bytes.length > MAX_CACHE_BYTES) return;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  makeRoom(folder, bytes.length);
  const file = join(folder, `${name}.compiled`);
  const draft = `${file}.${randomUUID()}`;
  try {
    writeFileSync(draft, bytes, { mode: 0o600, flag: "wx" });
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
}

function makeRoom(folder: string, neededBytes: number): void {
  const entries = readdirSync(folder)
    .filter((name) => OWN_NAME.test(name))
    .map((name) => ({ file: join(folder, name), stats: statSync(join(folder, name), { throwIfNoEntry: false }) }))
    .sort((a, b) => (b.stats?.mtimeMs ?? 0) - (a.stats?.mtimeMs ?? 0));
  let totalBytes = neededBytes;
  for (const [i, { file, stats }] of entries.entries()) {
    totalBytes += stats?.size ?? 0;
    if (totalBytes > MAX_CACHE_BYTES || i + 1 >= MAX_ENTRIES) rmSync(file, { force: true });
  }
}
