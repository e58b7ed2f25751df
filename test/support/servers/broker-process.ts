// Runs the process of a real broker in a folder of its own, and lets a test kill it, freeze it and start it again.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { temporaryFolder } from "../cli.ts";

/** Every broker accepts this user and no other. */
export const LOGIN = { username: "tester", password: "open-sesame" };

export class BrokerProcess {
  readonly folder = temporaryFolder();
  /** The paths of a self-signed certificate for localhost and of its key. */
  readonly certificate = this.write("cert.pem", CERTIFICATE);
  readonly key = this.write("key.pem", KEY);
  #launch!: [command: string, args: string[], ready: RegExp, env: object];
  #child: ChildProcess | null = null;
  readonly #killOnExit = () => this.#child?.kill("SIGKILL");

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Resolves when the output of the process matches `ready`. */
  async start(command: string, args: string[], ready: RegExp, env = {}): Promise<void> {
    this.#launch = [command, args, ready, env];
    const child = spawn(command, args, { cwd: this.folder, env: { ...process.env, ...env }, stdio: "pipe" });
    this.#child = child;
    process.once("exit", this.#killOnExit);
    let log = "";
    await new Promise<void>((resolve, reject) => {
      const read = (chunk: Buffer) => ready.test((log = log.slice(-20_000) + chunk)) && resolve();
      child.stdout.on("data", read);
      child.stderr.on("data", read);
      child.once("error", reject);
      child.once("close", () => reject(new Error(`${command} did not start: ${log}`)));
    });
  }

  /** Starts the broker again with the same ports and data. */
  restart(): Promise<void> {
    return this.start(...this.#launch);
  }

  /** A frozen broker still has its ports open, but reads nothing and never replies. */
  async freeze(): Promise<void> {
    this.#child!.kill("SIGSTOP");
    // A signal stops the threads one by one, so on a busy machine one of them could still answer the next message.
    const tasks = `/proc/${this.#child!.pid}/task`;
    const isStopped = (task: string) => /\) T /.test(readFileSync(join(tasks, task, "stat"), "utf8"));
    do await sleep(10);
    while (existsSync(tasks) && !readdirSync(tasks).every(isStopped));
  }

  thaw(): void {
    this.#child!.kill("SIGCONT");
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    process.off("exit", this.#killOnExit);
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
