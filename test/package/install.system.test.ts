// Installs the package as users do, outside the checkout and with the system's Node, and uses it against a real server.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { delimiter, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { ROOT } from "../conventions/repository.ts";
import { temporaryFolder } from "../support/cli.ts";
import { IS_NIGHTLY, itNightly } from "../support/nightly.ts";

const home = temporaryFolder();
const manifest = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
/** The user's environment has nothing of this checkout, nor of the npm script that runs the test. */
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(LOADSWARM_|NODE_(TEST|COMPILE)|npm_(?!config_registry))/.test(name),
    ),
  ),
  PATH: process.env.PATH.split(delimiter)
    .filter((folder) => !folder.includes("node_modules"))
    .join(delimiter),
  XDG_CACHE_HOME: join(home, "cache"),
  XDG_STATE_HOME: join(home, "state"),
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  npm_config_update_notifier: "false",
};

function execute(file, args, options = {}) {
  return new Promise((resolve) =>
    execFile(file, args, { cwd: home, env, ...options }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    ),
  );
}

async function succeed(file, args, options) {
  const result = await execute(file, args, options);
  assert.equal(result.code, 0, `${file} ${args.join(" ")}\n${result.stdout}\n${result.stderr}`);
  return result;
}

const hits = new Map();
let lastHitAtMs;
const server = createServer((request, response) => {
  hits.set(request.url, (hits.get(request.url) ?? 0) + 1);
  lastHitAtMs = performance.now();
  response.end("ok");
});
let target;
const tarball = join(home, `loadswarm-${manifest.version}.tgz`);
const repository = join(home, "repository.git");

/** Installs another version of Node, and returns its path. */
async function nodeOf(version) {
  const cwd = join(home, `node-${version}`);
  mkdirSync(cwd);
  writeFileSync(
    join(cwd, "package.json"),
    JSON.stringify({ dependencies: { node: version }, allowScripts: { node: true } }),
  );
  await succeed("npm", ["install"], { cwd });
  return join(cwd, "node_modules/node/bin/node");
}

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  target = `http://127.0.0.1:${server.address().port}`;
  await succeed("npm", ["pack", "--pack-destination", home], { cwd: ROOT });
  if (!IS_NIGHTLY) return;
  // npm clones a repository with all of its history, which takes longer than the installation. This one has one commit.
  await succeed("git", ["init", "--bare", "--initial-branch=main", repository]);
  await succeed("git", ["fetch", "--depth=1", pathToFileURL(ROOT).href, "HEAD:refs/heads/main"], { cwd: repository });
});
after(() => {
  server.close().closeAllConnections();
  rmSync(home, { recursive: true, force: true });
});

/** Counts a file with several names once, as esbuild's binary has after its install script. */
function sizeBytes(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const sizes = new Map(
    files.map((entry) => statSync(join(entry.parentPath, entry.name))).map(({ ino, size }) => [ino, size]),
  );
  return sizes.values().reduce((sum, size) => sum + size, 0);
}

it("has no script that npm runs when installing", () => {
  const scripts = ["preinstall", "install", "postinstall", "prepare", "prepack", "build"];
  assert.deepEqual(
    scripts.filter((name) => name in manifest.scripts),
    [],
  );
});

for (const [kind, source, flags] of [
  ["tarball", tarball, ["--ignore-scripts"]],
  ...(IS_NIGHTLY ? [["git", `git+${pathToFileURL(repository).href}`, ["--allow-git=root"]]] : []),
]) {
  describe(`a global installation from ${kind}`, () => {
    const prefix = join(home, kind);
    const command = join(prefix, "bin/loadswarm");
    before(() => succeed("npm", ["install", "-g", "--prefix", prefix, ...flags, source]));

    it("takes at most 132 MB, and runs a URL", async () => {
      assert.ok(sizeBytes(prefix) <= 132e6, `${sizeBytes(prefix)} bytes`);
      assert.equal((await succeed(command, ["--version"])).stdout, `${manifest.version}\n`);
      await succeed(command, ["run", `${target}/${kind}/url`, "-n", "7"]);
      assert.equal(hits.get(`/${kind}/url`), 7);
    });

    it("runs a k6 script that needs the compiler and libraries", async () => {
      writeFileSync(
        join(home, "script.ts"),
        `import http from "k6/http";
        import { parseHTML } from "k6/html";
        import papa from "https://jslib.k6.io/papaparse/5.1.1/index.js";
        export default function (): void {
          http.get(__ENV.BASE + parseHTML("<p>/script</p>").find("p").text() + papa.parse("a,b").data[0][1]);
        }`,
      );
      await succeed(command, ["run", "script.ts", "-i", "4", "-e", `BASE=${target}/${kind}`]);
      assert.equal(hits.get(`/${kind}/scriptb`), 4);
    });

    if (kind !== "tarball") return;

    it("runs a plan on three agents", async () => {
      const load = { executor: "per-vu-iterations", vus: 15, iterations: 2, flow: [{ get: `/${kind}/plan` }] };
      writeFileSync(join(home, "swarm.json"), JSON.stringify({ name: "swarm", target, scenarios: { load } }));
      const { stdout } = await succeed(command, [
        "run",
        "swarm.json",
        "--agents",
        "3",
        "--json",
        "-",
        "--html",
        "r.html",
      ]);
      const { agents, requests } = JSON.parse(stdout);
      assert.deepEqual([agents.reported, requests.total, hits.get(`/${kind}/plan`)], [3, 30, 30]);
      assert.match(readFileSync(join(home, "r.html"), "utf8"), /<svg/);
    });

    it("writes a plan whose schema an editor finds", async () => {
      await succeed(command, ["init", "first.yaml"]);
      const [, schema] = /\$schema=(\S+)/.exec(readFileSync(join(home, "first.yaml"), "utf8"));
      assert.ok(fileURLToPath(schema).startsWith(prefix) && existsSync(fileURLToPath(schema)), schema);
    });

    it("serves the console, which it bundles from its sources", async (t) => {
      const child = spawn(
        command,
        ["agent", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--workers", "1", "--json"],
        { env, stdio: ["ignore", "pipe", "ignore"] },
      );
      t.after(() => child.kill() && once(child, "exit"));
      const [ready] = await once(child.stdout, "data");
      const response = await fetch(`${JSON.parse(ready).api}/console/main.js`);
      assert.deepEqual([response.status, (await response.text()).length > 50_000], [200, true]);
    });

    it("writes to a descriptor that the shell has opened", async () => {
      await succeed("sh", ["-c", '"$0" run "$1" -n 3 --json /dev/fd/3 3>fd.json', command, `${target}/fd`]);
      assert.equal(JSON.parse(readFileSync(join(home, "fd.json"), "utf8")).requests.total, 3);
    });

    it("stops the load when the command is killed", async () => {
      const child = spawn(command, ["run", `${target}/killed`, "-d", "2m"], {
        env,
        stdio: ["ignore", "pipe", "ignore"],
      });
      while (!hits.has("/killed")) await sleep(20);
      child.kill("SIGKILL");
      const killedAtMs = performance.now();
      await once(child.stdout.resume(), "end");
      assert.ok(lastHitAtMs - killedAtMs < 10_000, `a request came ${lastHitAtMs - killedAtMs} ms after the kill`);
    });

    // Ubuntu 22.04 has this version, which cannot even parse most of the package.
    it("says in one sentence what to install if Node 12 starts it", async () => {
      const { code, stderr } = await execute(await nodeOf("12.22.12"), [command, "--version"]);
      assert.equal(code, 1);
      assert.match(stderr, /^loadswarm: Node 12\.22\.12 is too old .* install Node 26\.\d+ or later .*\n$/);
    });

    itNightly("runs a script on the oldest Node that it accepts", async () => {
      const oldest = await nodeOf(`${manifest.engines.node.slice(2)}.0`);
      await succeed(oldest, [command, "run", "script.ts", "-i", "2", "-e", `BASE=${target}/oldest`]);
      assert.equal(hits.get("/oldest/scriptb"), 2);
    });
  });
}

describe("an installation in a project", () => {
  const cwd = join(home, "project");
  before(async () => {
    mkdirSync(cwd);
    writeFileSync(join(cwd, "package.json"), JSON.stringify({ type: "module" }));
    if (IS_NIGHTLY) await succeed("npm", ["install", "--save-dev", tarball], { cwd });
    else symlinkSync(join(home, "tarball/lib/node_modules"), join(cwd, "node_modules"));
  });

  itNightly("works with npx", async () => {
    await succeed("npx", ["--no-install", "loadswarm", "run", `${target}/npx`, "-n", "2"], { cwd });
    assert.equal(hits.get("/npx"), 2);
  });

  it("gives a typed library that prints nothing and leaves no handle open", async () => {
    const program = `
      import { LoadswarmError, exitCode, publish, run, validate, type Summary } from "loadswarm";
      const load = { executor: "shared-iterations", vus: 1, iterations: 3, flow: [{ get: "/library/{{ env.WORD }}" }] };
      const plan = { name: "lib", target: "${target}", scenarios: { load }, thresholds: { http_reqs: ["count>3"] } };
      const summary: Summary = await run(plan, { env: { WORD: "a" } });
      // @ts-expect-error The summary has no such field.
      void summary.nothing;
      const checked = await validate({ name: "lib" });
      const refused = await publish(plan, { to: "${target}", env: { WORD: "a" } }).catch((error) => error);
      const stop = new AbortController();
      const stopped = await run("${target}/stopped", { duration: "1m", signal: stop.signal, onMessage: (line) => line.startsWith("run ") && stop.abort() });
      const code = refused instanceof LoadswarmError && refused.exitCode;
      console.log(JSON.stringify([summary.requests.total, exitCode(summary), checked.ok, checked.faults[0]?.path, code, stopped.state]));`;
    writeFileSync(join(cwd, "test.ts"), program);
    const options = ["--strict", "--module", "nodenext", "--target", "es2022", "--lib", "es2022,dom", "--types", ""];
    await succeed(process.execPath, [join(ROOT, "node_modules/typescript/bin/tsc"), ...options, "test.ts"], { cwd });
    const { stdout } = await succeed(process.execPath, ["test.js"], { cwd });
    assert.equal(stdout, `${JSON.stringify([3, 99, false, "scenarios", 112, "stopped"])}\n`);
    assert.equal(hits.get("/library/a"), 3);
  });
});
