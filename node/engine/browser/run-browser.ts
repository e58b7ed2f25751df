// The agent's handle on the browser of one run. It starts the browser process, starts another if that has died, and
// sends the script's screenshots to the command.

import { fork } from "node:child_process";
import type { GuardPolicy } from "../../net/guard.ts";
import { loginFileOf } from "../../net/network.ts";
import type { Plan } from "../../plan/types.ts";
import { keepText } from "../child/output.ts";
import { temporaryFolder } from "../child/process.ts";
import { encoded, PIECE_BYTES } from "../child/run-files.ts";
import { SupervisedProcess } from "../child/supervision.ts";
import type { Mailbox } from "../mailbox/mailbox.ts";
import type { BrowserIdentity, RunInputs } from "../resources.ts";
import { launchSettingsOf } from "./chromium.ts";
import type {
  BrowserSettings,
  FileToSave,
  FromAgent,
  FromBrowser,
  MemoryMessage,
  ToAgent,
  ToBrowser,
} from "./messages.ts";

/** Chromium gets only these variables of the agent, none of which holds a secret. */
const INHERITED =
  /^(?:PATH|LANG|LC_\w+|TZ|DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|FONTCONFIG_\w+|LD_LIBRARY_PATH|SystemRoot)$/i;
const MAX_STDERR_LENGTH = 4096;
/** The process reports once a second. With a lower value, it would be killed on an overloaded machine. */
const MAX_SILENT_SECONDS = 60;

class BrowserProcess extends SupervisedProcess {
  readonly ready: Promise<BrowserIdentity>;
  readonly #stderr: { readonly text: string };

  constructor(settings: BrowserSettings, onMessage: (message: FromBrowser) => void) {
    const folder = temporaryFolder("loadswarm-browser-");
    const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name));
    const child = fork(new URL("./host/main.ts", import.meta.url), [], {
      execArgv: [],
      env: { ...Object.fromEntries(inherited), HOME: folder.path, TMPDIR: folder.path, TEMP: folder.path },
      cwd: folder.path,
      // Chromium joins the group of this process, so that one signal ends them all.
      detached: true,
      serialization: "advanced",
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    super(child);
    this.#stderr = keepText(child.stderr!, "first", MAX_STDERR_LENGTH);
    const { promise, resolve, reject } = Promise.withResolvers<BrowserIdentity>();
    this.ready = promise;
    promise.catch(() => {});
    child.on("message", (message: FromBrowser | ToAgent) => {
      this.silentSeconds = 0;
      if (message.kind === "ready") resolve(message.identity);
      else if (message.kind !== "alive") onMessage(message);
    });
    child.on("exit", () => this.sendKill());
    void this.ended.then((why) => {
      folder.remove();
      reject(new Error(`the browser ${settings.path} could not be started: ${why}`));
    });
    this.killIfSilent(() => MAX_SILENT_SECONDS);
    this.send({ kind: "start", settings });
  }

  send(message: ToBrowser | FromAgent): void {
    if (this.child.connected) this.child.send(message, () => {});
  }

  protected sendKill(): void {
    try {
      process.kill(-this.child.pid!, "SIGKILL");
    } catch {
      // Windows has no groups. Chromium then ends because its pipe closes.
      this.child.kill("SIGKILL");
    }
  }

  protected explainEnd(): string {
    return this.#stderr.text.trim() || `it ended with ${this.cause}`;
  }
}

export interface RunBrowserOptions {
  readonly path: string;
  readonly guard: GuardPolicy;
  mailbox(): Mailbox | null;
}

export class RunBrowser {
  onMessage: (message: FromBrowser) => void = () => {};
  readonly #options: RunBrowserOptions;
  readonly #settings: BrowserSettings;
  #process: BrowserProcess | null = null;

  constructor(plan: Plan, files: RunInputs["files"], options: RunBrowserOptions) {
    const names = Object.keys(plan.proxies ?? {}).map(loginFileOf);
    const logins = names.flatMap((name) => (name in files ? [[name, Buffer.from(files[name]!)]] : []));
    const { path, guard } = (this.#options = options);
    this.#settings = {
      path,
      guard,
      network: plan,
      logins: Object.fromEntries(logins),
      ...launchSettingsOf(process.env),
    };
  }

  start(): Promise<BrowserIdentity> {
    return this.#running().ready;
  }

  send(message: ToBrowser | FileToSave | MemoryMessage): void {
    if (message.kind === "file") this.#save(message);
    else (message.kind === "call" ? this.#running() : this.#process)?.send(message);
  }

  /** A later call starts another browser. */
  async end(): Promise<void> {
    const ending = this.#process;
    this.#process = null;
    await ending?.kill("its run is over");
  }

  #running(): BrowserProcess {
    if (this.#process !== null) return this.#process;
    const started = new BrowserProcess(this.#settings, (message) => this.onMessage(message));
    void started.ended.then((why) => {
      if (this.#process !== started) return;
      this.#process = null;
      this.onMessage({ kind: "failed", visit: null, text: `The browser has ended: ${why}` });
    });
    return (this.#process = started);
  }

  #save({ name, bytes }: FileToSave): void {
    if (!/\.(?:png|jpe?g)$/i.test(name)) return;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const data = Buffer.from(bytes.subarray(at, at + PIECE_BYTES)).toString("base64");
      const letter = encoded({ kind: at === 0 ? "rewritten" : "appended", name, stage: 1, data });
      this.#options.mailbox()?.post({ process: 0, data: letter }, true);
    }
  }
}
