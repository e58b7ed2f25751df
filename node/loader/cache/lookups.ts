// Lists every place at which esbuild may look for an import. It tells only where it has found a file, but a new file at
// an earlier place changes the bundle too. Listing a place too many costs at most a compilation.

import { readFileSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { orElse } from "../../common/or-else.ts";
import { isMap } from "../../plan/syntax/is-map.ts";
import { ABSENT, isFolder, type Question } from "./disk.ts";

type Json = Readonly<Record<string, unknown>>;

/** With one of these files, Yarn's Plug'n'Play takes packages from archives. */
const PLUG_AND_PLAY = [".pnp.cjs", ".pnp.js", ".pnp.data.json"];
/** Matches a string, a comment or a trailing comma of a tsconfig.json. */
const JSON_WITH_COMMENTS = /("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\/|,(?=(?:\s|\/\/.*\n|\/\*[^]*?\*\/)*[}\]])/g;

/** The methods throw if they meet something whose effect they cannot follow. */
export class Lookups {
  readonly #ask: (question: Question) => string;
  readonly #done = new Set<string>();
  readonly #manifests = new Map<string, Json>();
  /** These come from all tsconfig.json files so far: the folders that names may start from, and each `paths`. */
  readonly #bases = new Set<string>();
  readonly #aliases: unknown[] = [];
  readonly #configFolders = new Set<string>();

  constructor(ask: (question: Question) => string) {
    this.#ask = ask;
  }

  /** Asks for the settings that apply to the files of a folder. */
  settings(folder: string, readsTsconfig: boolean): void {
    if (!this.#isNew("settings", folder, String(readsTsconfig))) return;
    this.#manifest(folder);
    if (PLUG_AND_PLAY.some((name) => this.#ask(["content", join(folder, name)]) !== ABSENT))
      throw new Error("Plug'n'Play is in use");
    if (readsTsconfig && !folder.split(sep).includes("node_modules"))
      for (const name of ["tsconfig.json", "jsconfig.json"]) this.#tsconfig(join(folder, name));
    this.settings(dirname(folder), readsTsconfig);
  }

  /** Asks for all that an import in `folder` can stand for. Call `settings` first. */
  import(folder: string, specifier: string): void {
    // The same import may lead elsewhere once another tsconfig.json has been read.
    if (!this.#isNew("import", folder, specifier, String(this.#aliases.length))) return;
    // esbuild tries again without a query or a fragment.
    const plain = specifier.replace(/(?<=.)[?#].*/, "");
    if (plain !== specifier) this.import(folder, plain);
    if (/^\.\.?(?:[/\\]|$)/.test(specifier) || isAbsolute(specifier)) return this.#path(resolve(folder, specifier));
    for (const target of [specifier, ...this.#aliases.flatMap((paths) => targetsOf(paths, specifier))])
      for (const base of this.#bases) for (const path of this.#inConfig(base, target)) this.#path(path);
    const [name = ""] = /^(?:@[^/]*\/)?[^/]*/.exec(specifier) ?? [];
    const subpath = `.${specifier.slice(name.length)}`;
    for (const above of ancestorsOf(folder)) {
      const manifest = this.#manifest(above);
      for (const target of targetsOf(manifest["imports"], specifier)) this.import(above, target);
      if (manifest["name"] === name) this.#exports(above, subpath);
      if (this.#ask(["folder", join(above, "node_modules")]) === ABSENT) continue;
      this.#path(join(above, "node_modules", specifier));
      this.#exports(join(above, "node_modules", name), subpath);
    }
  }

  #isNew(...parts: string[]): boolean {
    return this.#done.size < this.#done.add(parts.join("\0")).size;
  }

  /** A path stands for a file with any extension, or for a folder's main file or index. */
  #path(path: string): void {
    if (!this.#isNew("path", path) || this.#ask(["folder", dirname(path)]) === ABSENT) return;
    this.#ask(["name", dirname(path), basename(path)]);
    if (!isFolder(path)) return;
    this.#ask(["name", path, "index"]);
    const { main, module, browser } = this.#manifest(path);
    for (const target of [main, module, browser]) if (typeof target === "string") this.#path(resolve(path, target));
  }

  #exports(folder: string, subpath: string): void {
    const { exports } = this.#manifest(folder);
    const hasSubpaths = isMap(exports) && Object.keys(exports).some((key) => key.startsWith("."));
    for (const target of targetsOf(hasSubpaths ? exports : { ".": exports }, subpath))
      for (const each of [target, orElse(() => decodeURIComponent(target), target)]) this.#path(resolve(folder, each));
  }

  #manifest(folder: string): Json {
    const known = this.#manifests.get(folder);
    if (known !== undefined) return known;
    const manifest = this.#read(join(folder, "package.json")) ?? {};
    this.#manifests.set(folder, manifest);
    for (const target of isMap(manifest["browser"]) ? stringsIn(manifest["browser"]) : []) {
      this.#path(resolve(folder, target));
      this.import(folder, target);
    }
    return manifest;
  }

  #tsconfig(file: string): void {
    const config = this.#isNew("tsconfig", file) ? this.#read(file) : null;
    if (config === null) return;
    const folder = dirname(file);
    const { baseUrl, paths } = isMap(config["compilerOptions"]) ? config["compilerOptions"] : ({} as Json);
    this.#configFolders.add(folder);
    this.#aliases.push(paths);
    if (paths !== undefined) this.#bases.add(folder);
    for (const base of stringsIn(baseUrl).flatMap((url) => this.#inConfig(folder, url))) this.#bases.add(base);
    for (const name of stringsIn(config["extends"])) {
      const isPath = name.startsWith(".") || isAbsolute(name);
      const roots = isPath ? [folder] : ancestorsOf(folder).map((above) => join(above, "node_modules"));
      for (const root of roots) {
        const path = resolve(root, name);
        const ofPackage = isPath ? {} : this.#manifest(join(root, /^(?:@[^/]*\/)?[^/]*/.exec(name)![0]));
        if ("exports" in ofPackage || "tsconfig" in ofPackage) throw new Error(`${name} may stand for another file`);
        for (const each of [path, `${path}.json`, join(path, "tsconfig.json")]) this.#tsconfig(each);
      }
    }
    // esbuild takes relative paths from where a linked file really is.
    this.#tsconfig(this.#ask(["folder", file]));
  }

  #inConfig(base: string, path: string): string[] {
    if (!path.includes("${configDir}")) return [resolve(base, path)];
    return Array.from(this.#configFolders, (folder) => resolve(path.replace("${configDir}", () => folder)));
  }

  #read(file: string): Json | null {
    if (this.#ask(["content", file]) === ABSENT) return null;
    const text = readFileSync(file, "utf8").replace(/^\ufeff/, "");
    const json: unknown = orElse(() => JSON.parse(text), null) ?? JSON.parse(text.replace(JSON_WITH_COMMENTS, "$1"));
    return isMap(json) ? json : {};
  }
}

function ancestorsOf(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...ancestorsOf(dirname(folder))];
}

function stringsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(stringsIn) : [];
}

/** Returns what `exports`, `imports` or `paths` give for a name under any condition. */
function targetsOf(map: unknown, name: string): string[] {
  return Object.entries(isMap(map) ? map : {}).flatMap(([key, value]) => {
    if (key === name) return stringsIn(value);
    const [head = "", tail] = key.split("*");
    if (!name.startsWith(head)) return [];
    const rest = name.slice(head.length, name.length - (tail?.length ?? 0));
    if (tail === undefined) return key.endsWith("/") ? stringsIn(value).map((target) => target + rest) : [];
    return name.endsWith(tail) ? stringsIn(value).map((target) => target.replaceAll("*", () => rest)) : [];
  });
}
