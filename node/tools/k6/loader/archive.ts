// Reads and writes k6's archives. An archive is a tar file with `metadata.json`, the script as `data`, and the script's
// modules and files below `file/` and `https/`.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, sep } from "node:path";
import { packTar, unpackTar } from "modern-tar";
import { MAX_NESTING, tooDeepAt } from "../../../common/code-limits.ts";
import { LoadswarmError } from "../../../common/errors.ts";
import { fileReason } from "../../../common/file-errors.ts";
import type { Variables } from "../../../loader/options/environment.ts";
import { archivedPath } from "./archive-paths.ts";
import type { CompiledScript, compileScript } from "./compile/compile.ts";
import type { Entries } from "./options/values.ts";
import { moduleExporting } from "./remote-script.ts";

/** Limits the files in an archive. Each is written to disk, so even a small archive could take long to unpack. */
const MAX_ENTRIES = 20_000;
const BLOCK_BYTES = 512;

export interface ArchiveContent {
  /** The absolute path or the URL of the script. */
  readonly entry: string;
  readonly script: Uint8Array;
  readonly options: Readonly<Entries>;
  readonly env: Variables;
  /** The contents of all other files, keyed by absolute path. A downloaded module is keyed by its URL. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

export interface UnpackedArchive extends ArchiveContent {
  /** The temporary folder that holds the unpacked files. It corresponds to `/` in the archive. */
  readonly root: string;
  compile(compiler: typeof compileScript): Promise<CompiledScript>;
  remove(): void;
}

export async function pack(
  { entry, script, options, env, files }: ArchiveContent,
  version: string,
): Promise<Uint8Array> {
  const urlOf = (path: string): string =>
    isUrl(path) ? path : `file://${archivedPath(path).split("/").map(encodeURIComponent).join("/")}`;
  const metadata = {
    type: "js",
    options,
    filename: urlOf(entry),
    pwd: urlOf(isUrl(entry) ? process.cwd() : dirname(entry)),
    env,
    compatibilityMode: "extended",
    k6version: version,
    goos: process.platform,
  };
  const others = new Map([...files].filter(([path]) => path !== entry).map(([path, body]) => [nameOf(path), body]));
  const entries: (readonly [string, Uint8Array])[] = [
    ["metadata.json", Buffer.from(`${JSON.stringify(metadata, null, 2)}\n`)],
    ["data", script],
    ...[...others].sort(([a], [b]) => (a < b ? -1 : 1)),
  ];
  return packTar(entries.map(([name, body]) => ({ header: { name, size: body.byteLength, mode: 0o644 }, body })));
}

function isUrl(path: string): boolean {
  return /^https?:\/\//.test(path);
}

function nameOf(path: string): string {
  return isUrl(path) ? path.replace(/^\w+:\//, "https") : `file${archivedPath(path)}`;
}

/** Writes the files into a temporary folder. `name` is for messages. @throws LoadswarmError PLAN_UNREADABLE */
export async function unpack(bytes: Uint8Array, name: string): Promise<UnpackedArchive> {
  const content = await readArchive(bytes, name);
  const isRemote = isUrl(content.entry);
  const entry = isRemote ? "/remote.js" : content.entry;
  const files = new Map(content.files).set(content.entry, content.script);
  if (isRemote) files.set(entry, moduleExporting(new URL(content.entry)));
  let root = "";
  const remove = (): void => rmSync(root, { recursive: true, force: true });
  try {
    root = realpathSync(mkdtempSync(join(tmpdir(), "loadswarm-archive-")));
    for (const [path, body] of files) {
      if (isUrl(path)) continue;
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), body);
    }
  } catch (error) {
    if (root !== "") remove();
    const message = `the archive ${name} cannot be unpacked, because ${fileReason(error, "write")}`;
    throw new LoadswarmError("PLAN_UNREADABLE", message, "", error);
  }
  return { ...content, entry, root, remove, compile: (compiler) => compileIn(root, entry, files, compiler, name) };
}

async function compileIn(
  root: string,
  entry: string,
  files: ArchiveContent["files"],
  compiler: typeof compileScript,
  name: string,
): Promise<CompiledScript> {
  const { download } = await import("./compile/download.ts");
  const fetchUrl = async (url: string) => {
    const stored = files.get(url.replace(/^http:/, "https:"));
    return stored === undefined ? download(url) : { text: Buffer.from(stored).toString(), url };
  };
  const compiled = await compiler(join(root, entry), { root, fetchUrl });
  const outside = compiled.files.find((path) => !path.startsWith(root + sep));
  if (outside !== undefined) throw damaged(name, `its script imports ${outside}, which is outside it`);
  // Remove the temporary folder's path from the bundle, or the plan would differ on every load.
  return { ...compiled, bundle: JSON.parse(JSON.stringify(compiled.bundle).replaceAll(root, "")) };
}

/** @throws LoadswarmError PLAN_UNREADABLE */
export async function readArchive(bytes: Uint8Array, name: string): Promise<ArchiveContent> {
  // A tar file ends with two blocks of zeros. Checking them detects a file cut off between two entries.
  const end = bytes.subarray(-2 * BLOCK_BYTES);
  if (bytes.length % BLOCK_BYTES !== 0 || end.length < 2 * BLOCK_BYTES || end.some((byte) => byte !== 0))
    throw damaged(name, "it is not a whole tar file");
  const entries = await unpackTar(bytes, { strict: true }).catch((error: Error) => {
    throw damaged(name, `it is damaged (${error.message})`);
  });
  if (entries.length > MAX_ENTRIES) throw damaged(name, `it has more than ${MAX_ENTRIES} entries`);
  const [own, files] = [new Map<string, Uint8Array>(), new Map<string, Uint8Array>()];
  for (const { header, data = new Uint8Array() } of entries) {
    const path = header.name.replace(/^\.\//, "");
    if (leadsOut(path) || path.startsWith("/")) throw damaged(name, `its path ${path} leads out of it`);
    // k6 adds a hard link from the script's own path to `data`.
    if (header.type === "directory" || (header.type === "link" && header.linkname === "data")) continue;
    if (header.type !== "file")
      throw damaged(name, `its entry ${path} is a link or a device, which may lead out of it`);
    if (path === "metadata.json" || path === "data") own.set(path, data);
    else if (path.startsWith("file/")) files.set(archivedPath(path.slice("file".length)), data);
    else if (path.startsWith("https/")) files.set(path.replace("/", "://"), data);
    else throw damaged(name, `its entry ${path} is neither below file/ nor below https/`);
  }
  const missing = ["metadata.json", "data"].find((path) => !own.has(path));
  if (missing !== undefined) throw damaged(name, `it has no ${missing}`);
  return { ...metadataOf(own.get("metadata.json")!, name), script: own.get("data")!, files };
}

function leadsOut(path: string): boolean {
  return path.split(/[/\\]/).includes("..");
}

function metadataOf(bytes: Uint8Array, name: string): Pick<ArchiveContent, "entry" | "options" | "env"> {
  const isObject = (value: unknown): value is Entries => typeof value === "object" && !Array.isArray(value);
  const text = Buffer.from(bytes).toString();
  if (tooDeepAt(text) !== null) throw damaged(name, `its metadata.json is nested more than ${MAX_NESTING} levels deep`);
  let filename: string, pwd: string, options: unknown, env: unknown;
  try {
    ({ filename, pwd, options = null, env = null } = JSON.parse(text));
    // For a script from stdin, imports are relative to the folder in which k6 was run.
    if (filename === "file:///-") filename = `${pwd}/-`;
    filename = isUrl(filename) ? new URL(filename).href : decodeURIComponent(filename.replace(/^file:\/\//, ""));
  } catch {
    throw damaged(name, "its metadata.json is not JSON with a filename");
  }
  if (leadsOut(filename)) throw damaged(name, `the path of its script, ${filename}, leads out of it`);
  if (!isObject(options) || !isObject(env) || Object.values(env ?? {}).some((value) => typeof value !== "string"))
    throw damaged(name, "the options or the variables in its metadata.json are not what k6 writes");
  const entry = isUrl(filename) ? filename : archivedPath(filename);
  return { entry, options: withoutUnset(options ?? {}), env: (env ?? {}) as Variables };
}

/** Drops `dns` if all its values are null, because k6 writes the key even when the option is not set. */
function withoutUnset({ dns, ...options }: Entries): Entries {
  return Object.values(dns ?? {}).some((value) => value !== null) ? { ...options, dns } : options;
}

function damaged(name: string, why: string): LoadswarmError {
  return new LoadswarmError(
    "PLAN_UNREADABLE",
    `the archive ${name} cannot be used: ${why}`,
    "Make it again with `k6 archive`.",
  );
}
