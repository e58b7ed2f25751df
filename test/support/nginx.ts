// Runs nginx as an independent target, whose access log shows what really arrived.
// Needs: nginx

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./free-port.ts";
import { until } from "./until.ts";

const BINARY = ["/usr/sbin/nginx", "/usr/local/sbin/nginx", "/usr/bin/nginx"].find((path) => existsSync(path));

/** This is the reason why nginx cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const nginxMissing = BINARY === undefined ? "nginx is not installed (apt-get install nginx)" : null;

export interface LogLine {
  /** The response was complete at this time, in seconds since the epoch. */
  readonly at: number;
  readonly uri: string;
  readonly status: number;
  /** The protocol is "HTTP/1.1" or "HTTP/2.0". */
  readonly protocol: string;
}

/**
 * These options add TLS and HTTP/2 ports, on which nginx closes a connection after `requestsPerConnection` requests.
 */
export interface SecureOptions {
  /** The key and the certificate are in PEM format. */
  readonly key: string;
  readonly certificate: string;
  readonly requestsPerConnection: number;
}

export class Nginx {
  readonly url: string;
  /**
   * These URLs serve HTTP/2 without TLS, both versions with TLS, and only HTTP/1.1 with TLS. They work only with
   * `SecureOptions`.
   */
  readonly h2c: string;
  readonly h2: string;
  readonly https: string;
  readonly #folder: string;
  readonly #process: ChildProcess;

  private constructor(folder: string, [port, h2c, h2, https]: readonly number[], process: ChildProcess) {
    this.#folder = folder;
    this.#process = process;
    this.url = `http://127.0.0.1:${port}`;
    this.h2c = `http://127.0.0.1:${h2c}`;
    this.h2 = `https://localhost:${h2}`;
    this.https = `https://localhost:${https}`;
  }

  static async start(secure?: SecureOptions): Promise<Nginx> {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-nginx-"));
    const ports = [await freePort(), await freePort(), await freePort(), await freePort()];
    const more = secure === undefined ? "" : secureServers(folder, ports, secure);
    writeFileSync(join(folder, "nginx.conf"), configuration(folder, ports[0]!, more));
    execFileSync(BINARY!, ["-t", "-q", "-c", join(folder, "nginx.conf"), "-p", folder]);
    const child = spawn(BINARY!, ["-c", join(folder, "nginx.conf"), "-p", folder, "-g", "daemon off;"], {
      stdio: "ignore",
    });
    const nginx = new Nginx(folder, ports, child);
    await until("nginx is ready", () => fetch(`${nginx.url}/ready`).catch(() => null));
    return nginx;
  }

  log(): LogLine[] {
    return readFileSync(join(this.#folder, "access.log"), "utf8")
      .split("\n")
      .filter((line) => line !== "" && !line.includes(" /ready "))
      .map((line) => {
        const [at, uri, status, protocol] = line.split(" ");
        return { at: Number(at), uri: uri!, status: Number(status), protocol: protocol! };
      });
  }

  async stop(): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#process.kill("SIGTERM");
    await gone;
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Configures one worker that logs every request at once and keeps connections open for the whole test. */
function configuration(folder: string, port: number, more: string): string {
  return `
    worker_processes 1;
    pid ${folder}/nginx.pid;
    error_log ${folder}/error.log;
    events { worker_connections 4096; }
    http {
      log_format timed '$msec $request_uri $status $server_protocol';
      access_log ${folder}/access.log timed;
      client_body_temp_path ${folder}/body;
      proxy_temp_path ${folder}/proxy;
      fastcgi_temp_path ${folder}/fastcgi;
      uwsgi_temp_path ${folder}/uwsgi;
      scgi_temp_path ${folder}/scgi;
      keepalive_requests 10000000;
      keepalive_timeout 600s;
      server {
        listen 127.0.0.1:${port} backlog=4096;
        location / { return 200 "ok"; }
      }
      ${more}
    }`;
}

function secureServers(folder: string, [, h2c, h2, https]: readonly number[], secure: SecureOptions): string {
  writeFileSync(join(folder, "key.pem"), secure.key);
  writeFileSync(join(folder, "certificate.pem"), secure.certificate);
  const common = `ssl_certificate ${folder}/certificate.pem; ssl_certificate_key ${folder}/key.pem;
    keepalive_requests ${secure.requestsPerConnection}; location / { return 200 "ok"; }`;
  return `
      server { listen 127.0.0.1:${h2c} http2 backlog=4096; ${common} }
      server { listen 127.0.0.1:${h2} ssl http2 backlog=4096; ${common} }
      server { listen 127.0.0.1:${https} ssl backlog=4096; ${common} }`;
}
