// Distributes the files of runs in the swarm.
//
// Each file has keepers: the first members in an order that depends on the file's hash. An uploaded file is copied to
// its keepers, so that it survives the loss of the receiving agent and any agent can find it. For a run, agents fetch
// files from their neighbours, and ask the keepers only if that takes long.

import { setTimeout as sleep } from "node:timers/promises";
import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
import type { BlobContent, BlobNetwork, BlobSource, Reachable } from "../../mesh/network.ts";
import type { BlobRef, Plan } from "../../plan/types.ts";
import type { BlobStore } from "./blob-store.ts";
import { type Attempt, Download } from "./download.ts";
import { sizeText } from "./limits.ts";

/** This many other agents get a copy of an upload. More copies would survive more crashes, but slow the upload down. */
const COPIES = 2;
/** How many members are tried as keepers of a file's copies. It exceeds `COPIES` because members may die or join. */
const MAX_KEEPERS = 6;
/** This many files of a plan are transferred at once, which hides the round trips of small files. */
const FILES_AT_ONCE = 4;
/** `spreadToAll` offers a file to this many agents at a time. Each offer needs a connection. */
const OFFERS_AT_ONCE = 32;
/** The pause between rounds of asking the neighbours for a file grows from `MIN_RETRY_MS` to `MAX_RETRY_MS`. */
const MIN_RETRY_MS = 100;
const MAX_RETRY_MS = 1000;
/** Only every nth attempt to fetch a file asks the members that keep its copies, or a large swarm would overload them. */
const ROUNDS_PER_KEEPERS = 10;
/** The timeout for copying a file during an upload or a publication. A millisecond is added for each kilobyte. */
const MIN_COPY_TIMEOUT_MS = 15_000;

/** A plan was refused because no other agent took a copy of one of its files. Publishing it again may succeed. */
export class NoCopyError extends LoadswarmError {
  constructor(name: string) {
    const hint = "try again; the other agents may be unreachable, or their --max-files-size may leave no room";
    super(
      "UNREACHABLE",
      `no other agent took a copy of the file ${JSON.stringify(name)}, so the plan was not published`,
      hint,
    );
  }
}

export class SwarmFiles implements BlobSource {
  readonly #store: BlobStore;
  readonly #network: BlobNetwork;
  readonly #others: () => readonly Reachable[];
  readonly #downloads = new Map<string, Download>();
  readonly #closed = new AbortController();

  /** `others` returns the other members that are alive and can hold files. */
  constructor(store: BlobStore, network: BlobNetwork, others: () => readonly Reachable[]) {
    this.#store = store;
    this.#network = network;
    this.#others = others;
  }

  get(sha256: string): BlobContent | undefined {
    return this.#store.contentOf(sha256);
  }

  async keep(file: BlobRef, from: string): Promise<boolean> {
    const sender = this.#others().find(({ id }) => id === from) ?? { id: from, addresses: [] };
    // Also ask the neighbours, which may have the file already. The sender may be busy serving all other agents.
    const peers = () => [sender, ...this.#neighbours().filter(({ id }) => id !== from)];
    // Return false if the store has no room. The sender then offers the file to the next member.
    return this.#store.renew(file) || (await this.#find(file, peers).catch(() => false));
  }

  /** Copies a local file to `COPIES` other members. Resolves to false if there are other members and none took a copy. */
  async spread(file: BlobRef): Promise<boolean> {
    const keepers = this.#keepersOf(file);
    if (keepers.length === 0) return true;
    const signal = this.#deadlineOf(file);
    const copy = async () => {
      for (let next = keepers.shift(); next !== undefined && !signal.aborted; next = keepers.shift())
        if (await this.#network.offer(next, file, signal).catch(() => false)) return true;
      return false;
    };
    return (await Promise.all(Array.from({ length: COPIES }, copy))).includes(true);
  }

  /** Offers a local file to all other members until `until` aborts. Members that miss the offer must fetch the file. */
  async spreadToAll(file: BlobRef, until: AbortSignal): Promise<void> {
    const offer = async (member: Reachable): Promise<void> => {
      if (!until.aborted) await this.#network.offer(member, file, AbortSignal.any([until, this.#deadlineOf(file)]));
    };
    await eachAtOnce(shuffled(this.#others()), (member) => offer(member).catch(() => {}), OFFERS_AT_ONCE);
  }

  /**
   * Makes sure that this agent and its peers have the files of a plan that is about to be published. Returns an error
   * for each file that nobody has. Throws UNREACHABLE if there is no room, or if no other agent takes a copy.
   */
  async prepare(plan: Plan): Promise<PlanDiagnostic[]> {
    const tooLarge = this.sizeRefusalOf(plan);
    if (tooLarge !== null) return [{ path: "files", line: 1, column: 1, message: tooLarge }];
    const faults: PlanDiagnostic[] = [];
    await eachAtOnce(Object.entries(plan.files ?? {}), async ([name, file]) => {
      const peers = () => [...this.#keepersOf(file), ...this.#neighbours()];
      if (!this.#store.renew(file) && !(await this.#find(file, peers))) {
        const upload = `use \`loadswarm run --to\`, or upload it first with PUT /api/v1/blobs/${file.sha256}`;
        const message = `no agent has the file ${JSON.stringify(name)} of ${sizeText(file.sizeBytes)}; ${upload}`;
        faults.push({ path: `files.${name}`, line: 1, column: 1, message });
      } else if (!(await this.spread(file))) {
        throw new NoCopyError(name);
      }
    });
    return faults;
  }

  /** Returns why this agent cannot hold the files of a plan, or null if it can. */
  sizeRefusalOf(plan: Plan): string | null {
    const sizes = new Map(Object.values(plan.files ?? {}).map((file) => [file.sha256, file.sizeBytes]));
    const totalBytes = sizes.values().reduce((sum, sizeBytes) => sum + sizeBytes, 0);
    const { maxFilesBytes } = this.#store;
    if (totalBytes <= maxFilesBytes) return null;
    return `the files have ${sizeText(totalBytes)} together, and --max-files-size allows ${sizeText(maxFilesBytes)}`;
  }

  /** Resolves when this agent has all the files, however long that takes. Rejects if aborted, or if there is no room. */
  fetch(files: readonly BlobRef[], signal: AbortSignal): Promise<void> {
    return eachAtOnce(files, (file) =>
      this.#withDownload(file, async (download) => {
        for (let round = 1; ; round++) {
          const keepers = round % ROUNDS_PER_KEEPERS === 0 ? shuffled(this.#keepersOf(file)) : [];
          if ((await download.attempt([...this.#neighbours(), ...keepers], signal)) === "held") return;
          await sleep(Math.min(round * MIN_RETRY_MS, MAX_RETRY_MS) * (0.5 + Math.random()), null, { signal });
        }
      }),
    );
  }

  close(): void {
    this.#closed.abort();
  }

  /** Fetches a file, giving up as soon as no peer seems to have it. Resolves to whether the store now has the file. */
  #find(file: BlobRef, peers: () => readonly Reachable[]): Promise<boolean> {
    const signal = this.#deadlineOf(file);
    return this.#withDownload(file, async (download) => {
      let outcome: Attempt;
      while ((outcome = await download.attempt(peers(), signal)) === "later") await sleep(MIN_RETRY_MS);
      return outcome === "held";
    });
  }

  /** Callers that want the same file share one download, so that the file is in memory only once. */
  async #withDownload<T>(file: BlobRef, use: (download: Download) => Promise<T>): Promise<T> {
    const key = `${file.sha256} ${file.sizeBytes}`;
    const download = this.#downloads.getOrInsertComputed(key, () => new Download(file, this.#store, this.#network));
    download.users++;
    try {
      return await use(download);
    } finally {
      if (--download.users === 0) {
        download.discard();
        this.#downloads.delete(key);
      }
    }
  }

  #deadlineOf({ sizeBytes }: BlobRef): AbortSignal {
    const timeout = AbortSignal.timeout(MIN_COPY_TIMEOUT_MS + Math.ceil(sizeBytes / 1000));
    return AbortSignal.any([this.#closed.signal, timeout]);
  }

  #neighbours(): Reachable[] {
    return shuffled(this.#network.linked().map((id) => ({ id, addresses: [] })));
  }

  /** Picks the members that keep copies of a file. With rendezvous hashing, a join or leave barely changes the order. */
  #keepersOf({ sha256 }: BlobRef): Reachable[] {
    const seed = Number.parseInt(sha256.slice(0, 8), 16);
    return this.#others()
      .map((member) => ({ member, rank: hashOf(member.id, seed) }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, MAX_KEEPERS)
      .map(({ member }) => member);
  }
}

/** Computes FNV-1a from a seed. A cryptographic hash of thousands of members would hold up the main thread. */
function hashOf(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}

function shuffled<T>(items: readonly T[]): T[] {
  return items
    .map((item) => ({ item, rank: Math.random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}

async function eachAtOnce<T>(
  items: readonly T[],
  work: (item: T) => Promise<void>,
  atOnce = FILES_AT_ONCE,
): Promise<void> {
  const left = items.values();
  const worker = async () => {
    for (const item of left) await work(item);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}
