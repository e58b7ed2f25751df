// Builds the image as an OCI archive without a Docker daemon, from a few Debian packages, this Node and the agent:
// npm run -s image -- --out loadswarm.tar [--name loadswarm:TAG]
//
// Tests can thus run the image where no base image can be pulled.
// It needs Debian's apt-get and dpkg, and it builds for this machine's architecture. Unlike the Dockerfile's image, the
// result has no shell and no package manager.

import { execFileSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { assemble } from "./assemble.ts";
import { type ImageConfig, writeImage } from "./oci.ts";

/** These packages hold the libraries that Node links to and the base files in /etc. */
const PACKAGES = ["base-files", "libc6", "libgcc-s1", "libstdc++6", "libatomic1", "gcc-12-base", "netbase"];
const USER = 65532;

/** These settings equal the Dockerfile's, and a test compares the two. */
export const CONFIG: ImageConfig = {
  User: `${USER}:${USER}`,
  ExposedPorts: { "7400/tcp": {}, "7480/tcp": {}, "7481/tcp": {} },
  Env: [
    "PATH=/usr/local/bin:/usr/bin:/bin",
    "NODE_COMPILE_CACHE=/app/.cache",
    "NODE_COMPILE_CACHE_PORTABLE=1",
    "NODE_ENV=production",
    "MALLOC_MMAP_THRESHOLD_=32768",
  ],
  Entrypoint: ["node", "/app/bundles/main.mjs"],
  Cmd: ["agent"],
  WorkingDir: "/app",
  Labels: { "org.opencontainers.image.title": "loadswarm", "org.opencontainers.image.licenses": "MIT" },
};

/** Downloads the base packages and unpacks them without running their install scripts. */
function base(root: string, work: string): void {
  const debs = join(work, "debs");
  mkdirSync(debs);
  execFileSync("apt-get", ["download", "-q", ...PACKAGES], { cwd: debs, stdio: ["ignore", "ignore", "pipe"] });
  const status = join(root, "var/lib/dpkg/status.d");
  mkdirSync(status, { recursive: true });
  for (const deb of readdirSync(debs)) {
    execFileSync("dpkg-deb", ["-x", join(debs, deb), root]);
    // Vulnerability scanners look in this folder to learn which packages are installed.
    writeFileSync(join(status, deb.split("_")[0]!), execFileSync("dpkg-deb", ["-f", join(debs, deb)]));
  }
  for (const unread of ["usr/share/doc", "usr/share/man", "usr/share/locale", "usr/share/lintian"]) {
    rmSync(join(root, unread), { recursive: true, force: true });
  }
  mkdirSync(join(root, "etc"), { recursive: true });
  const noLogin = "/nonexistent:/usr/sbin/nologin";
  writeFileSync(
    join(root, "etc/passwd"),
    `root:x:0:0:root:${noLogin}\nloadswarm:x:${USER}:${USER}:loadswarm:${noLogin}\n`,
  );
  writeFileSync(join(root, "etc/group"), `root:x:0:\nloadswarm:x:${USER}:\n`);
  writeFileSync(join(root, "etc/nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files dns\n");
  for (const place of ["dev", "proc", "sys", "tmp"]) mkdirSync(join(root, place), { recursive: true });
  chmodSync(join(root, "tmp"), 0o1777);
}

/** Copies the running Node into the image, without its debug symbols if `strip` is installed. */
function node(root: string): void {
  const to = join(root, "usr/local/bin/node");
  mkdirSync(join(root, "usr/local/bin"), { recursive: true });
  copyFileSync(realpathSync(process.execPath), to);
  chmodSync(to, 0o755);
  try {
    execFileSync("strip", ["-s", to], { stdio: ["ignore", "ignore", "pipe"] });
  } catch {
    process.stderr.write("strip is missing (apt-get install binutils), so the image is 33 MB larger than necessary.\n");
  }
}

/**
 * Links /bin, /lib and /sbin into /usr as Debian does, so that packages with either layout end up in the same place.
 */
function mergeUsr(root: string): void {
  for (const name of ["bin", "sbin", "lib", "lib64"]) {
    const [old, now] = [join(root, name), join(root, "usr", name)];
    mkdirSync(now, { recursive: true });
    if (existsSync(old) && !lstatSync(old).isSymbolicLink()) {
      cpSync(old, now, { recursive: true, verbatimSymlinks: true });
      rmSync(old, { recursive: true });
    }
    if (!existsSync(old)) execFileSync("ln", ["-s", `usr/${name}`, old]);
  }
}

/** Builds the image into `archive` and returns its digest. */
export async function build(archive: string, name: string): Promise<string> {
  const work = mkdtempSync(join(tmpdir(), "loadswarm-image-"));
  try {
    const layers = ["base", "node", "app"].map((layer) => join(work, layer));
    for (const layer of layers) mkdirSync(layer);
    const [first, second, third] = layers as [string, string, string];
    base(first, work);
    mergeUsr(first);
    node(second);
    copyFileSync(new URL("loadswarm", import.meta.url), join(second, "usr/local/bin/loadswarm"));
    await assemble(join(third, "app"));
    // The container runs as a different user than the build, so every file must be world-readable.
    execFileSync("chmod", ["-R", "a+rX", ...layers]);
    return writeImage({ layers, config: CONFIG, name, work: join(work, "layout"), archive });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

if (import.meta.main) {
  const { version } = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
  const options = {
    out: { type: "string", default: "loadswarm.tar" },
    name: { type: "string", default: `loadswarm:${version}` },
  } as const;
  const { values } = parseArgs({ options });
  process.stdout.write(`${values.out}: ${values.name} ${await build(values.out, values.name)}\n`);
}
