// Defines how a sandbox process is started: what Node's permission model allows, and which variables it inherits.

import { mkdirSync, realpathSync } from "node:fs";
import { getCompileCacheDir } from "node:module";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { exists } from "../../common/exists.ts";
import { trustVariables } from "../../net/system-trust.ts";
import { mayHaveTimestamps } from "../../timing/kernel-timestamps.ts";

export interface Restrictions {
  readonly execArgv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

/** These variables tune Node or are needed on Windows. None holds a secret. */
const INHERITED = ["SystemRoot", "TZ", "UV_THREADPOOL_SIZE"];
/** These name the trusted certificates. Node may parse all of those at its start, so only a sandbox with a network gets them. */
const INHERITED_FOR_TLS = ["NODE_EXTRA_CA_CERTS", "NODE_USE_SYSTEM_CA", "SSL_CERT_DIR", "SSL_CERT_FILE"];
/**
 * A script allocates a buffer for each large body, and glibc reuses the memory of those below these sizes. With the agent's
 * lower threshold (cli/heap.ts), the kernel would provide new pages for each, which takes a third of a request's CPU time.
 */
const MALLOC = { MALLOC_MMAP_THRESHOLD_: String(2 ** 20), MALLOC_TRIM_THRESHOLD_: String(32 * 2 ** 20) };

const SOURCES = dirname(dirname(import.meta.dirname));
/** In an installed package this is the folder of the bundles. */
const ENTRY_POINTS = dirname(fileURLToPath(new URL("./main.ts", import.meta.url)));

export function restrictionsOf(hasNetwork: boolean): Restrictions {
  const cache = compileCache();
  const program = [SOURCES, ENTRY_POINTS, join(dirname(SOURCES), "package.json")];
  const readable = [...program, ...packageFolders(), ...cache];
  const names = hasNetwork ? [...INHERITED, ...INHERITED_FOR_TLS] : INHERITED;
  const inherited = names.flatMap((name) => (name in process.env ? [[name, inheritedValue(name)]] : []));
  // Threads call the system for timestamps on Linux, and for finer timers on Windows.
  const needsFfi = mayHaveTimestamps() || process.platform === "win32";
  return {
    execArgv: [
      "--permission",
      "--no-warnings",
      "--allow-worker",
      // Give the young generation the same limit as a load thread's (threads/spawn.ts). V8 would let it grow to 64 MB.
      "--max-semi-space-size=4",
      // So little survives a collection of the young generation that waking helper threads costs more than it saves.
      "--no-parallel-scavenge",
      ...(hasNetwork ? ["--allow-net"] : []),
      ...(hasNetwork && needsFfi ? ["--allow-ffi"] : []),
      ...[...new Set(readable)].map((path) => `--allow-fs-read=${path}`),
      ...cache.map((path) => `--allow-fs-write=${path}`),
    ],
    env: Object.fromEntries([
      ...inherited,
      ...Object.entries(MALLOC),
      ...Object.entries(hasNetwork ? trustVariables(process.env) : {}),
      ...cache.map((path) => ["NODE_COMPILE_CACHE", path]),
    ]),
    // Node lets every thread read the working directory, whatever the flags say.
    cwd: import.meta.dirname,
  };
}

/** Returns a variable's value with file paths made absolute, because the sandbox has another working directory. */
function inheritedValue(name: string): string {
  const value = process.env[name]!;
  return value !== "" && /^(NODE_EXTRA_CA_CERTS|SSL_CERT_FILE)$/.test(name) ? resolve(value) : value;
}

/**
 * Returns the folder of the sandboxes' compile cache, if they can have a cache. Without a cache, each thread takes half
 * a second to strip types. Node uses a cache only if it may write to the folder, so each thread drops that permission
 * before a script runs. The agent never loads code from this folder.
 */
function compileCache(): string[] {
  const own = getCompileCacheDir();
  if (own === undefined) return [];
  const folder = join(dirname(own), "sandbox");
  try {
    // The permission model grants the content of a folder only if the folder exists when the process starts.
    mkdirSync(folder, { recursive: true });
    return [folder];
  } catch {
    return [];
  }
}

/** Returns the folders in which Node looks for packages, and those that the packages are linked from. */
function packageFolders(): string[] {
  const linked = ancestorsOf(realpathSync(fileURLToPath(import.meta.resolve("parse5"))));
  const searched = ancestorsOf(SOURCES).map((folder) => join(folder, "node_modules"));
  return [...searched.filter(exists), ...linked.filter((folder) => basename(folder) === "node_modules")];
}

function ancestorsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...ancestorsOf(parent)];
}
