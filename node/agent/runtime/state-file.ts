// Saves the core's stable state in the state directory, and finds the state that a killed process left there.
//
// The file name is a hash of the kernel's boot id, the network namespace and the agent's listen address. Only one
// process at a time can listen on that address, so the port acts as the file's lock: an agent that has bound the port
// knows that the file's last writer is dead, even if the directory is shared or was copied. The same boot id also means
// that the kernel still has every write, so no write needs an fsync.

import { hash } from "node:crypto";
import * as fs from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { privateKeyFromRaw } from "@libp2p/crypto/keys";
import type { Ed25519PrivateKey } from "@libp2p/interface";
import { fileReason } from "../../common/file-errors.ts";
import type { SelfDescription } from "../../core/events.ts";
import type { MemberId } from "../../core/records.ts";
import type { StableState } from "../../core/stable-state.ts";
import { signSuccessor } from "../../wire/signing.ts";
import type { Logger } from "../log.ts";

/** Increase this when `Content` or `StableState` changes. A file in another format is ignored. */
const FORMAT = 1;
/** The header holds the length and the SHA-256 of the content. Bytes after the content are left from earlier writes. */
const HEADER_BYTES = 4 + 32;
/** The state of 10,000 members takes a few megabytes, so a larger file is damaged. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** Other agents' state files are removed at this age. If the owner is still alive, it recreates the file in its next run. */
const ABANDONED_MS = 30 * 86_400_000;
const FILE_NAME = /^[0-9a-f]{32}\.state$/;

interface Content {
  readonly format: number;
  /** Identifies the file on disk, to detect a copied file. A copy may lack later Paxos votes, so it must not be used. */
  readonly inode: string;
  readonly state: StableState | null;
  /** The private keys of the agents in `state.agents`. */
  readonly keys: ReadonlyMap<MemberId, Uint8Array>;
}

export interface Owner {
  readonly id: MemberId;
  readonly key: Ed25519PrivateKey;
  /** The agent's listen address. Null if the system chose the port, because the next process will get another port. */
  readonly boundTo: string | null;
}

type Log = Pick<Logger, "info" | "warn">;

export class StateFile {
  inherited: SelfDescription["inherited"];
  readonly #path: string;
  readonly #log: Log;
  readonly #keys: Map<MemberId, Uint8Array>;
  #descriptor: number | null = null;
  #state: StableState | null = null;
  #hasFailed = false;

  private constructor(path: string, owner: Owner, log: Log) {
    this.#path = path;
    this.#log = log;
    this.#keys = new Map([[owner.id, owner.key.raw]]);
  }

  /**
   * Opens the state file and logs whether this agent replaces a killed agent. Returns null if a restarted agent could
   * not use the file. Never throws.
   */
  static open(directory: string, owner: Owner, log: Log): StateFile | null {
    const host = hostIdentity();
    if (owner.boundTo === null || host === null) {
      log.info(
        asNewMember(host === null ? "only Linux can tell that an earlier agent is dead" : "it has no fixed port"),
      );
      return null;
    }
    const name = `${hash("sha256", `${host} ${owner.boundTo}`).slice(0, 32)}.state`;
    const file = new StateFile(join(directory, "agents", name), owner, log);
    file.#start(owner.id);
    void removeAbandoned(dirname(file.#path));
    return file;
  }

  #start(self: MemberId): void {
    const found = read(this.#path);
    const state = typeof found === "string" ? null : (found?.state ?? null);
    if (typeof found === "object") for (const [id, key] of found?.keys ?? []) this.#keys.set(id, key);
    // Take over the state only if the file is writable. Otherwise this agent's later Paxos votes would not be saved.
    const failure = this.#tryWrite(state);
    this.#hasFailed = failure !== null;
    if (failure !== null) return this.#log.warn(`${asNewMember(failure)}; ${CANNOT_RESUME}`);
    if (typeof found === "string") return this.#log.warn(asNewMember(`${this.#path} is not used: ${found}`));
    if (state === null)
      return this.#log.info(asNewMember(`${dirname(this.#path)} has no state of a run from this machine and address`));
    const keyOf = (id: MemberId) => privateKeyFromRaw(this.#keys.get(id)!) as Ed25519PrivateKey;
    const predecessors = state.agents.map((id) => ({ id, signature: signSuccessor(self, keyOf(id)) }));
    this.inherited = { state, predecessors };
    const facts = { predecessor: state.agents.at(-1), runs: state.runs.map(({ id }) => id) };
    this.#log.info(facts, "this agent takes the place of one that ended during a run");
  }

  /** Writes the state synchronously, without fsync. If the write fails, the file is emptied. */
  write(state: StableState | null): void {
    const failure = this.#tryWrite(state);
    if (failure !== null && !this.#hasFailed) this.#log.warn(`${failure}; ${CANNOT_RESUME}`);
    this.#hasFailed = failure !== null;
  }

  /** Closes the file, and deletes it unless it still holds this agent's votes for a run. */
  close(): void {
    if (this.#state === null) attempt(() => fs.rmSync(this.#path));
    this.#closeDescriptor();
  }

  #tryWrite(state: StableState | null): string | null {
    try {
      const descriptor = this.#opened();
      const keys = new Map(state?.agents.map((id) => [id, this.#keys.get(id)!]));
      const content = serialize({ format: FORMAT, inode: inodeOf(descriptor), state, keys } satisfies Content);
      const bytes = Buffer.concat([Buffer.alloc(4), hash("sha256", content, "buffer"), content]);
      bytes.writeUInt32BE(content.length);
      // Overwrite in place, which needs no new space or directory entry. The checksum detects a partial write.
      for (let at = 0; at < bytes.length;) at += fs.writeSync(descriptor, bytes, at, bytes.length - at, at);
      this.#state = state;
      return null;
    } catch (error) {
      attempt(() => fs.ftruncateSync(this.#descriptor!));
      attempt(() => fs.rmSync(this.#path));
      this.#closeDescriptor();
      this.#state = null;
      return `${this.#path} cannot be written: ${fileReason(error, "write")}`;
    }
  }

  #opened(): number {
    if (this.#descriptor !== null && fs.fstatSync(this.#descriptor).nlink > 0) return this.#descriptor;
    this.#closeDescriptor();
    fs.mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
    const { O_RDWR, O_CREAT, O_NOFOLLOW } = fs.constants;
    this.#descriptor = fs.openSync(this.#path, O_RDWR | O_CREAT | O_NOFOLLOW, 0o600);
    return this.#descriptor;
  }

  #closeDescriptor(): void {
    attempt(() => fs.closeSync(this.#descriptor!));
    this.#descriptor = null;
  }
}

const CANNOT_RESUME = "this agent cannot rejoin its run after a restart, so choose another --state-dir";

function asNewMember(reason: string): string {
  return `this agent starts as a new member, because ${reason}`;
}

/** Returns the file's content, the reason why it is not used, or null if there is no file. */
function read(path: string): Content | string | null {
  try {
    const status = fs.statSync(path, { throwIfNoEntry: false });
    if (status === undefined) return null;
    const bytes = status.isFile() && status.size <= MAX_FILE_BYTES ? fs.readFileSync(path) : Buffer.alloc(0);
    const end = HEADER_BYTES + (bytes.length < HEADER_BYTES ? 0 : bytes.readUInt32BE());
    const serialized = bytes.subarray(HEADER_BYTES, end);
    if (!hash("sha256", serialized, "buffer").equals(bytes.subarray(4, HEADER_BYTES))) return "it is damaged";
    const content = deserialize(serialized) as Content;
    if (content.format !== FORMAT) return "another release has written it";
    return content.inode === inodeOf(path) ? content : "it is a copy";
  } catch (error) {
    return fileReason(error, "read");
  }
}

function inodeOf(file: string | number): string {
  const { ino, birthtimeNs } =
    typeof file === "string" ? fs.statSync(file, { bigint: true }) : fs.fstatSync(file, { bigint: true });
  return `${ino} ${birthtimeNs}`;
}

/** Returns the boot id and the network namespace, which stay the same when a container restarts within its pod. */
function hostIdentity(): string | null {
  try {
    return `${fs.readFileSync("/proc/sys/kernel/random/boot_id", "latin1")} ${fs.readlinkSync("/proc/self/ns/net")}`;
  } catch {
    return null;
  }
}

/** Removes old state files that killed pods left on a shared volume. Ignores errors, as a leftover only wastes space. */
async function removeAbandoned(folder: string): Promise<void> {
  for (const name of await readdir(folder).catch(() => [])) {
    const status = FILE_NAME.test(name) ? await stat(join(folder, name)).catch(() => null) : null;
    if (status !== null && Date.now() - status.mtimeMs > ABANDONED_MS) await rm(join(folder, name)).catch(() => {});
  }
}

function attempt(work: () => void): void {
  try {
    work();
  } catch {
    // Ignore the error. Either the file is already gone, or the disk is read-only for the next process too.
  }
}
