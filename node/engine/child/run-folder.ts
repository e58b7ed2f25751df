// The folder in which an agent runs a test of another program, and what the test has been seen to do with files.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { entriesMatching, isInside } from "../../common/folders.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { AUTHORITIES, PACKED_FILES, PYTHON_PACKAGES, TIME_ZONE, unpacked } from "../../plan/own-files.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Variables } from "../programs/program.ts";
import { timeZoneVariables } from "../programs/time-zone.ts";
import { LISTS_VARIABLES, Misses, type Reader } from "../recording/misses.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { RunInputs } from "../resources.ts";
import { unpackArchives } from "./archive.ts";
import { folderOnDisk, temporaryFolder } from "./process.ts";
import { type FileLine, RunFiles } from "./run-files.ts";

/** The files lie this deep in the temporary folder, so that a path such as ../data/users.csv is known for a relative one. */
const NESTING = "_/_/_/_/_";
/** A test that asks whether a file exists has this long to create it. Only then does the file count as missed. */
const CREATION_MS = 2000;
/** The agent gets a turn after this many files were written. */
const FILES_PER_TURN = 50;

/** What a process has been seen to do for the first time. Paths are absolute. */
export interface Uses {
  /** These were opened for reading. `probed` are those that were only asked for. */
  readonly read?: readonly string[];
  readonly probed?: readonly string[];
  /** `missed` are those of `read` that did not exist, and `absent` those of `probed`. */
  readonly missed?: readonly string[];
  readonly absent?: readonly string[];
  /** Each is a folder with a pattern for its entries. */
  readonly listed?: readonly string[];
  /** These were opened for writing. `appended` are those that are known to keep their content. */
  readonly written?: readonly string[];
  readonly appended?: readonly string[];
  /** The variables that were read in vain. "*" means that the test went through all of them. */
  readonly unset?: readonly string[];
  /** The variables that a library, and not the test's own code, has read in vain. */
  readonly unsetInLibraries?: readonly string[];
  /** The Python modules that were not found, each with who wanted it. */
  readonly imports?: readonly (readonly [name: string, reader: Reader])[];
  /** True if the process may send nothing more. */
  readonly isFinal?: boolean;
}

export interface FolderOptions {
  readonly prefix: string;
  readonly inputs: RunInputs["files"];
  readonly archives?: RunInputs["archives"];
  /** The working directory and the other folders that must exist, relative to `root`. */
  readonly folders: readonly [cwd: string, ...others: string[]];
  /** Without it, the files that the test writes do not come back. */
  readonly mailbox: FileLine | null;
  /** The files of JMeter's listeners. */
  readonly outputs?: readonly string[];
  warn(text: string): void;
}

export class RunFolder {
  readonly root: string;
  readonly cwd: string;
  /** The test's HOME. It lies outside `root`, so that the caches of libraries do not come back. */
  readonly home: string;
  /** The Python packages of the user lie here, outside `root`, so that they are not searched for changes. */
  readonly packages: string;
  /** These give the test the time zone of its user. */
  readonly variables: Variables;
  readonly files: RunFiles;
  /** Resolves when the files have been written. No process may read them earlier. */
  readonly ready: Promise<void>;
  readonly #temporary: ReturnType<typeof temporaryFolder>;
  /** Holds the packages if some are compiled, because those are large. */
  readonly #onDisk: ReturnType<typeof temporaryFolder> | null;
  readonly #removed = new AbortController();
  readonly #warn: FolderOptions["warn"];
  readonly #misses = new Misses((name) => entriesMatching(this.#pathOf(name)).length);
  /** When each missing file was asked for. */
  readonly #probed = new Map<string, number>();
  #hasStrayFile = false;
  #isSmall = true;

  constructor({ prefix, inputs, archives = [], folders, mailbox, outputs = [], warn }: FolderOptions) {
    this.#temporary = temporaryFolder(prefix);
    this.#onDisk = archives.length > 0 ? folderOnDisk() : null;
    this.#warn = warn;
    this.root = join(this.#temporary.path, NESTING);
    this.cwd = join(this.root, folders[0]);
    this.home = join(this.#temporary.path, "home");
    this.packages = join((this.#onDisk ?? this.#temporary).path, "site-packages");
    for (const path of [this.home, ...folders.map((name) => join(this.root, name))])
      mkdirSync(path, { recursive: true });
    this.variables = timeZoneVariables(inputs, join(this.#temporary.path, "zoneinfo"));
    this.files = new RunFiles(this.root, mailbox, outputs, warn);
    this.ready = this.#write(inputs)
      .then(() => unpackArchives(archives, this.packages, this.#removed.signal))
      .then(() => this.files.begin());
  }

  /**
   * Records in `series` what the test has missed, and tells the command which files it has used. Without `series`, the
   * misses are kept until a later call has one.
   */
  take(uses: Uses = {}, series: Recorder | null): void {
    const { read = [], probed = [], written = [], appended = [] } = uses;
    const misses = this.#misses;
    const nowMs = monotonicMs();
    for (const name of uses.unset ?? []) misses.noteVariable(name);
    for (const name of uses.unsetInLibraries ?? []) misses.noteVariable(name, "library");
    for (const [name, reader] of uses.imports ?? []) misses.noteImport(name, reader);
    if (uses.unset?.includes("*")) this.#warn(LISTS_VARIABLES);
    for (const pattern of uses.listed ?? []) misses.noteListing(this.#nameOf(pattern));
    for (const path of uses.missed ?? []) misses.noteFile(this.#nameOf(path));
    for (const path of uses.absent ?? []) this.#probed.getOrInsert(path, nowMs);
    for (const [path, atMs] of this.#probed) {
      if (!uses.isFinal && nowMs < atMs + CREATION_MS) break;
      this.#probed.delete(path);
      if (!existsSync(path)) misses.noteFile(this.#nameOf(path));
    }
    if (series !== null) misses.recordIn(series);
    const own = (paths: readonly string[]): string[] =>
      paths.filter((path) => isInside(this.root, path)).map((path) => relative(this.root, path));
    // Java reports the creation of a folder as a write too.
    const files = written.filter((path) => !existsSync(`${path}/`));
    this.files.tell({ read: own(read), probed: own(probed), written: own(files), appended: own(appended) });
    const stray = this.#hasStrayFile ? undefined : files.find((path) => this.#isStray(path));
    if (stray === undefined) return;
    this.#hasStrayFile = true;
    this.#warn(`The test writes ${this.#nameOf(stray)}, which lies outside its folder and so does not come back.`);
  }

  remove(): void {
    this.#removed.abort();
    this.files.close();
    if (this.#isSmall && this.#onDisk === null) return this.#temporary.remove();
    // Thousands of files would hold up the agent. A file that is being unpacked would bring its folder back.
    const removeAll = async (): Promise<void> => {
      for (const { path, remove } of [this.#temporary, this.#onDisk ?? []].flat())
        await rm(path, { recursive: true, force: true }).then(remove, () => {});
    };
    void this.ready.then(removeAll, removeAll);
  }

  #isStray(path: string): boolean {
    const isScratch = isInside(tmpdir(), path) && !isInside(this.#temporary.path, path);
    return !isInside(this.root, path) && !isScratch && !this.#nameOf(path).startsWith("~/.");
  }

  /** Returns the name by which the test would have looked for `path` on the user's machine. */
  #nameOf(path: string): string {
    if (isInside(this.#temporary.path, path) && !isInside(this.home, path)) return relative(this.cwd, path);
    // Java takes the home folder from the account, and not from HOME.
    const home = [this.home, homedir()].find((folder) => folder !== "/" && isInside(folder, path));
    return home === undefined ? path : `~/${relative(home, path)}`;
  }

  #pathOf(name: string): string {
    return name.startsWith("~/") ? join(homedir(), name.slice(2)) : resolve(this.cwd, name);
  }

  async #write({ [PACKED_FILES]: pack, ...listed }: RunInputs["files"]): Promise<void> {
    const unpackedIn = (folder: string, all: NonNullable<typeof pack>): (readonly [string, Uint8Array])[] =>
      unpacked(Buffer.from(all), LIMITS.packedFiles).map(([name, bytes]) => [join(folder, name), bytes]);
    const files = [
      ...Object.entries(listed).flatMap(([name, bytes]) => {
        if (name.startsWith(PYTHON_PACKAGES)) return unpackedIn(this.packages, bytes);
        return name === AUTHORITIES || name === TIME_ZONE
          ? []
          : [[join(this.root, name), new Uint8Array(bytes)] as const];
      }),
      ...(pack === undefined ? [] : unpackedIn(this.root, pack)),
    ];
    this.#isSmall = files.length < FILES_PER_TURN;
    for (const [i, [path, bytes]] of files.entries()) {
      if (i % FILES_PER_TURN === FILES_PER_TURN - 1) await nextTurn();
      if (this.#removed.signal.aborted) return;
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, bytes);
    }
  }
}
