// Provides the bundle that agents run for a k6 script, from the cache or from the compiler.

import { hash } from "node:crypto";
import { access, constants, readFile } from "node:fs/promises";
import { dirname, relative, resolve } from "node:path";
import { LoadswarmError } from "../../../../common/errors.ts";
import { fileReason } from "../../../../common/file-errors.ts";
import { compileOnce } from "../../../../loader/cache/compile-once.ts";
import type { Bundle } from "../../runtime/contract.ts";
import { download } from "./download.ts";
import { refuseAbsent } from "./extensions.ts";
import type { FetchUrl, Sources } from "./imports.ts";
import { checkInstalled, findManifest } from "./manifest.ts";

export interface CompiledScript {
  readonly bundle: Bundle;
  /** The absolute paths of the local files that went into the bundle. */
  readonly files: string[];
  /** Throws if one of the named exports, or the init code, uses an extension of k6. */
  checkExtensions(exports: readonly string[]): void;
  /** Identifies the script by its modules as they were written, so the result does not depend on the compiler. */
  hashSources(): Promise<string>;
}

/** Rejects with a `LoadswarmError` whose message begins with the file and line of what is wrong or not supported. */
export async function compileScript(
  file: string,
  options: Partial<Omit<Sources, "builder" | "shared" | "compilesFetchClients">> = {},
): Promise<CompiledScript> {
  const { text, root, required = [], lackingNode = [] } = options;
  if (text === undefined)
    await access(file, constants.R_OK).catch((error: unknown) => {
      const message = `The script ${file} cannot be read, because ${fileReason(error, "read")}.`;
      throw new LoadswarmError("PLAN_UNREADABLE", message, "Check the path.", error);
    });
  const entry = resolve(file);
  const manifest = findManifest(dirname(entry), root, (each) => each.shared !== undefined);
  const shared = manifest?.shared ?? [];
  const downloads = new Map<string, ReturnType<FetchUrl>>();
  const fetchUrl: FetchUrl = (url) => downloads.getOrInsertComputed(url, options.fetchUrl ?? download);
  // The compiled script holds the error of a failed download, if only a `require` asks for it.
  const hashDownloads = (urls: readonly string[]): Promise<string[]> =>
    Promise.all(urls.map((url) => fetchUrl(url).then((module) => hash("sha256", JSON.stringify(module)), String)));
  const { bundle, files, manifests, absentExtensions, urls } = await compileOnce({
    // An archive is unpacked into another folder each time.
    settings: root === undefined ? ["k6", entry, text && hash("sha256", text), required, lackingNode, shared] : null,
    async compile(builder) {
      const { compile } = await import("./compiler.ts");
      const used = new Set<string>();
      const noting: FetchUrl = (url) => {
        used.add(url);
        return fetchUrl(url);
      };
      const compiled = await compile(entry, { ...options, builder, fetchUrl: noting, shared });
      return { ...compiled, urls: [...used], hashes: await hashDownloads([...used]) };
    },
    isCurrent: async (kept) => (await hashDownloads(kept.urls)).every((now, i) => now === kept.hashes[i]),
  });
  // An archive has only the packages that its script imports.
  if (manifest !== undefined && root === undefined) checkInstalled(manifest, dirname(entry), files);
  return {
    bundle,
    files: [...new Set([...files, ...manifests, ...(manifest === undefined ? [] : [manifest.file])])],
    checkExtensions: (exports) => refuseAbsent(absentExtensions, exports),
    hashSources: () => hashOf(dirname(file), files, new Map(urls.map((url) => [url, fetchUrl(url)])), text),
  };
}

/** Agents of different releases compare this hash, so its formula must stay as it is. */
async function hashOf(
  folder: string,
  files: readonly string[],
  downloads: ReadonlyMap<string, ReturnType<FetchUrl>>,
  text: Uint8Array | undefined,
): Promise<string> {
  const lines = text === undefined ? [] : [hash("sha256", text)];
  for (const file of files) lines.push(`${relative(folder, file)} ${hash("sha256", await readFile(file))}`);
  for (const [url, downloaded] of downloads) lines.push(`${url} ${hash("sha256", (await downloaded).text)}`);
  return hash("sha256", [...new Set(lines)].sort().join("\n"));
}
