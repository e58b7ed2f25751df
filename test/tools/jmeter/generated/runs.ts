// Runs one command line under real JMeter, under loadswarm alone, and on three agents.

import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { filesIn } from "../../../../node/loader/files/project-files.ts";
import { findJava } from "../../../../node/tools/jmeter/runtime/find-jmeter.ts";
import { startTarget } from "../../../engine/support.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../../support/cli.ts";
import { JMETER } from "../../../support/jmeter.ts";
import { MAIN } from "../../../support/program.ts";

/** These flags halve the CPU time of a JVM that lives for seconds. */
const QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
const env = { ...process.env, ...PRIVATE_FOLDERS, JMETER_HOME: JMETER.home, JVM_ARGS: QUICK.join(" ") };

export class Runs {
  #folder = temporaryFolder();
  #agents = new AgentProcesses();
  #url;

  /** The agents work in folders of their own, so they find only the files that are sent to them. */
  async #startSwarm() {
    const flags = ["--workers", "1", "--allow-scripts", "--jmeter", JMETER.home];
    const first = await this.#agents.start({ env, name: "a", join: [], flags });
    await Promise.all(["b", "c"].map((name) => this.#agents.start({ env, name, join: [first.listen], flags })));
    await untilMembers(first.apiUrl, 3, 60_000);
    return first.apiUrl;
  }

  /** Runs plan.jmx in a new folder, for which @ stands in `args`. The target fails the paths that end in /fail. */
  async run(way: "jmeter" | "alone" | "swarm", files, args = [], { home = JMETER.home, ...more } = {}) {
    const cwd = mkdtempSync(join(this.#folder, way));
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, name)), { recursive: true });
      writeFileSync(join(cwd, name), text);
    }
    await using target = await startTarget(({ url }, response) =>
      response.writeHead(url.endsWith("/fail") ? 500 : 200).end("body"),
    );
    const to = way === "swarm" ? ["--to", await (this.#url ??= this.#startSwarm()), "--min-agents", "3"] : [];
    const real = [findJava(env), ...QUICK, "-jar", join(home, "bin/ApacheJMeter.jar"), "-j", "../jmeter.log"];
    const [program, ...words] = way === "jmeter" ? real : [process.execPath, MAIN, "jmeter", ...to];
    words.push(
      "-n",
      "-t",
      "plan.jmx",
      `-Jport=${new URL(target.url).port}`,
      ...args.map((arg) => arg.replace("@", cwd)),
    );
    const ended = await new Promise((done) =>
      execFile(
        program,
        words,
        { cwd, env: { ...env, JMETER_HOME: home, LATE: "shell", ...more }, timeout: 240_000 },
        (error, stdout, stderr) => done({ code: error === null ? 0 : error.code, output: stderr + stdout }),
      ),
    );
    const left = filesIn(cwd).map((path) => [relative(cwd, path), readFileSync(path, "utf8")]);
    return { ...ended, requests: target.seen.toSorted(), files: Object.fromEntries(left) };
  }

  async close() {
    await this.#agents.killAll();
    rmSync(this.#folder, { recursive: true });
  }
}
