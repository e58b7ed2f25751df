// Gives processes a pod's memory limit, in a new cgroup (v1 or v2) below the test's own. It changes no other cgroup.

import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "./until.ts";

const V1 = { limit: "memory.limit_in_bytes", swap: "memory.swappiness", events: "memory.oom_control", used: "rss" };
const V2 = { limit: "memory.max", swap: "memory.swap.max", events: "memory.events", used: "anon" };

/** This waits for the end of its stdin, and then removes the cgroup once its processes have left. */
const CLEAN_UP = 'read line; for i in $(seq 120); do [ -d "$0" ] || exit; rmdir "$0" || sleep 1; done';

let made = 0;

export class MemoryCgroup {
  readonly #folder: string;
  readonly #files: typeof V1;

  constructor(limitBytes: number) {
    const own = readFileSync("/proc/self/cgroup", "utf8");
    const ofV1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
    const parent = ofV1 === undefined ? /^0::(.*)$/m.exec(own)![1] : `memory${ofV1}`;
    this.#files = ofV1 === undefined ? V2 : V1;
    this.#folder = join("/sys/fs/cgroup", parent, `loadswarm-test-${process.pid}-${made++}`);
    mkdirSync(this.#folder);
    try {
      writeFileSync(join(this.#folder, this.#files.limit), String(limitBytes), { flag: "r+" });
      // A pod has no swap.
      if (existsSync(join(this.#folder, this.#files.swap))) writeFileSync(join(this.#folder, this.#files.swap), "0");
    } catch (error) {
      rmdirSync(this.#folder);
      throw error;
    }
    // A test that is killed cannot remove the cgroup itself.
    spawn("sh", ["-c", CLEAN_UP, this.#folder], { detached: true, stdio: ["pipe", "ignore", "ignore"] }).unref();
  }

  /** Returns the `skip` option of a test that needs such a cgroup. In CI the test runs anyway, and fails. */
  static skip(): string | false {
    try {
      rmdirSync(new MemoryCgroup(2 ** 30).#folder);
      return false;
    } catch (error) {
      return !process.env["CI"] && `no memory cgroup can be made: ${(error as Error).message}`;
    }
  }

  get oomKills(): number {
    return this.#field(this.#files.events, "oom_kill");
  }

  /** The memory of the processes, without the page cache. */
  get usedBytes(): number {
    return this.#field("memory.stat", this.#files.used);
  }

  /** Returns the arguments of `spawn` that run a command in this cgroup, with a hard limit on its descriptors. */
  command(words: readonly string[], descriptors: number): [program: string, args: string[]] {
    const line = `echo $$ >"$0" && ulimit -n ${descriptors} && exec "$@"`;
    return ["sh", ["-c", line, join(this.#folder, "cgroup.procs"), ...words]];
  }

  /** Kills the processes that were started in the cgroup, and removes it. */
  async remove(): Promise<void> {
    await until("the cgroup is empty", () => {
      try {
        for (const pid of this.#read("cgroup.procs").match(/^[1-9]\d*/gm) ?? []) process.kill(Number(pid), "SIGKILL");
        rmdirSync(this.#folder);
        return true;
      } catch {
        return false;
      }
    });
  }

  #read(file: string): string {
    return readFileSync(join(this.#folder, file), "utf8");
  }

  #field(file: string, name: string): number {
    return Number(new RegExp(`^${name} (\\d+)$`, "m").exec(this.#read(file))![1]);
  }
}
