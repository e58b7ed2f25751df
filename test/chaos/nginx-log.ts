// Runs nginx as the target outside the swarm's network. Its access log records the sender and time of every request.
// Needs: nginx

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "../support/until.ts";

const PORT = 8080;
const NGINX = "/usr/sbin/nginx";

/** Returns the reason why nginx cannot be used, or null if it is available. */
export function nginxMissing(): string | null {
  try {
    execFileSync(NGINX, ["-v"], { stdio: "ignore" });
    return null;
  } catch {
    return "nginx is not installed (apt-get install nginx)";
  }
}

/** One request as recorded in the target's access log. */
export interface Hit {
  /** The time of the request, in milliseconds since the epoch. */
  readonly atMs: number;
  /** The IP address of the agent that sent the request. */
  readonly from: string;
  /** The number of the arrival in the swarm-wide sequence. */
  readonly k: number;
}

export class NginxTarget {
  readonly url: string;
  readonly #folder: string;
  readonly #process: ChildProcess;

  private constructor(folder: string, ip: string, process: ChildProcess) {
    this.#folder = folder;
    this.#process = process;
    this.url = `http://${ip}:${PORT}`;
  }

  /** `enter` is a command that runs nginx in another network. */
  static async start(ip: string, enter: readonly string[] = []): Promise<NginxTarget> {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-target-"));
    writeFileSync(join(folder, "nginx.conf"), configuration(folder, ip));
    // nginx runs at a higher priority than the agents, so that a busy host does not distort the timestamps in its log.
    const nginx = [NGINX, "-p", folder, "-c", join(folder, "nginx.conf")];
    const guarded = ["setpriv", "--pdeathsig", "KILL", ...nginx];
    const child = spawn("nice", ["-n", "-10", ...enter, ...guarded], { stdio: "ignore" });
    // nginx writes this file after it has opened its port.
    await until("nginx listens", () => existsSync(join(folder, "nginx.pid")));
    return new NginxTarget(folder, ip, child);
  }

  /** Plans request this path, which puts the run id and the arrival number into the access log. */
  static readonly path = "/hit?run={{ run }}&k={{ iterationInTest }}";

  /** Returns all requests of a run, sorted by time. */
  hits(run: string): Hit[] {
    const hits: Hit[] = [];
    for (const line of this.#log().split("\n")) {
      const [seconds, from, uri] = line.split(" ");
      const [, of, k] = /^\/hit\?run=([^&]+)&k=(\d+)$/.exec(uri ?? "") ?? [];
      if (of === run) hits.push({ atMs: Math.round(Number(seconds) * 1000), from: from!, k: Number(k) });
    }
    return hits;
  }

  /** Returns the ids of the runs that have sent requests. */
  runs(): string[] {
    return [...new Set(this.#log().match(/(?<= \/hit\?run=)[^&]+(?=&)/g))];
  }

  /** Returns the number of requests for any other path. */
  count(path: string): number {
    return this.#log().split(` ${path}\n`).length - 1;
  }

  /** Empties the access log. */
  clearLog(): void {
    truncateSync(join(this.#folder, "access.log"));
  }

  async stop(): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#process.kill("SIGTERM");
    await gone;
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #log(): string {
    return readFileSync(join(this.#folder, "access.log"), "utf8");
  }
}

/** Configures nginx with one process, an unbuffered access log, and connections that stay open for the whole run. */
function configuration(folder: string, ip: string): string {
  return `
    daemon off;
    master_process off;
    pid ${folder}/nginx.pid;
    error_log ${folder}/error.log;
    events { worker_connections 4096; }
    http {
      log_format hits '$msec $remote_addr $request_uri';
      access_log ${folder}/access.log hits;
      client_body_temp_path ${folder}/body;
      proxy_temp_path ${folder}/proxy;
      fastcgi_temp_path ${folder}/fastcgi;
      uwsgi_temp_path ${folder}/uwsgi;
      scgi_temp_path ${folder}/scgi;
      keepalive_requests 10000000;
      keepalive_timeout 600s;
      server {
        listen ${ip}:${PORT} backlog=4096;
        location / { return 200 "ok"; }
      }
    }`;
}
