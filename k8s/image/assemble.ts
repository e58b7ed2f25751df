// Installs loadswarm's npm package into a folder, with the dependencies of the lock file, a bill of materials, the
// bundles and their compile cache. That cache cuts the CPU time of a start from 1.7 s to 0.8 s.
// Run it as `node k8s/image/assemble.ts FOLDER`.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** Node never reads these files of a package, and they make up half of its size. The last is esbuild's second copy. */
const UNREAD = /\.(d\.[cm]?ts|map|md|markdown|tsbuildinfo)$|\/\.[^/]+$|\/esbuild\/bin$/;
/** The image expects the compile cache in this folder (NODE_COMPILE_CACHE). */
const CACHE = ".cache";
/** The agent that fills the compile cache must be done within this time. */
const READY_MS = 120_000;

interface Locked {
  readonly dev?: boolean;
  readonly optional?: boolean;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devOptional?: boolean;
  readonly peer?: boolean;
}

/** Returns the folders of the packages that the lock file lists as production dependencies. */
function packages(): string[] {
  const lock = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8")) as {
    packages: Record<string, Locked>;
  };
  const entries = Object.entries(lock.packages).filter(
    ([path, { dev, devOptional, peer }]) => path !== "" && !dev && !devOptional && !peer,
  );
  // npm has installed the optional packages for this platform, but also those of development tools.
  const wanted = new Set(entries.flatMap(([, { optionalDependencies = {} }]) => Object.keys(optionalDependencies)));
  const isWanted = (path: string): boolean =>
    wanted.has(path.split("node_modules/").at(-1)!) && existsSync(join(ROOT, path));
  return entries.filter(([path, { optional }]) => !optional || isWanted(path)).map(([path]) => path);
}

/** Copies one package without the packages nested in it, which the lock file lists separately. */
function copyPackage(path: string, to: string): void {
  const nested = join(ROOT, path, "node_modules");
  cpSync(join(ROOT, path), join(to, path), {
    recursive: true,
    filter: (source) => source !== nested && !UNREAD.test(source),
  });
}

/** Returns the CycloneDX bill of materials that npm generates from the lock file. */
function billOfMaterials(): string {
  const omit = ["dev", "peer"].flatMap((kind) => ["--omit", kind]);
  const args = ["sbom", "--package-lock-only", "--sbom-format", "cyclonedx", ...omit];
  return execFileSync("npm", args, {
    cwd: ROOT,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
    maxBuffer: 64 << 20,
  });
}

/** Starts an agent in the folder once, so that the modules it loads end up in the compile cache. */
async function compile(to: string): Promise<void> {
  const places = ["listen", "api", "health"].flatMap((option) => [`--${option}`, "127.0.0.1:0"]);
  const child = spawn(
    process.execPath,
    ["bundles/main.mjs", "agent", ...places, "--workers", "1", "--log-level", "error", "--json"],
    {
      cwd: to,
      // A portable cache names files relative to itself, so it stays valid at its path in the image.
      env: { PATH: process.env["PATH"], NODE_COMPILE_CACHE: join(to, CACHE), NODE_COMPILE_CACHE_PORTABLE: "1" },
      stdio: ["ignore", "pipe", "inherit"],
      timeout: READY_MS,
    },
  );
  const gone = once(child, "exit");
  const ready = once(createInterface(child.stdout), "line") as Promise<[string]>;
  const [line] = await Promise.race([ready, gone.then(() => Promise.reject(new Error("the agent did not start")))]);
  // The agent refuses this empty plan, but only after it has loaded the modules that publishing needs.
  await fetch(`${(JSON.parse(line) as { api: string }).api}/api/v1/runs`, { method: "POST", body: "{}" });
  child.kill("SIGTERM");
  await gone;
}

/**
 * Fills the folder `to` and creates it if needed. Throws if npm or a package is missing, or if the agent does not
 * start.
 */
export async function assemble(to: string): Promise<void> {
  mkdirSync(to, { recursive: true });
  const tarball = execFileSync("npm", ["pack", "--silent", "--pack-destination", to], {
    cwd: ROOT,
    encoding: "utf8",
  }).trim();
  execFileSync("tar", ["-xzf", tarball, "--strip-components=1"], { cwd: to });
  rmSync(join(to, tarball));
  for (const path of packages()) copyPackage(path, to);
  writeFileSync(join(to, "sbom.cdx.json"), billOfMaterials());
  const bundler = ["node/package/bundle.mjs", "bundles", "../"];
  const { message } = JSON.parse(execFileSync(process.execPath, bundler, { cwd: to, encoding: "utf8" }));
  if (message !== undefined) throw new Error(`the program could not be bundled: ${message}`);
  await compile(to);
}

if (import.meta.main) await assemble(process.argv[2]!);
