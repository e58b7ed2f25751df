// Runs the target of all comparisons, an nginx with one worker on a core of its own, and reads its request count.

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "../../test/support/free-port.ts";
import { CATALOG_PATH, catalogDirectives, FAILING_PATH, FAILURE, LARGE_CATALOG_PATH, MOVIE, MOVIES } from "./bodies.ts";
import { CHANGING_PATH, REPEATING_PATH, writeRecordedApi } from "./bodies.ts";
import { type Pin, pinned } from "./pin.ts";
import { plainSiteOf, writeSite } from "./site.ts";

const BINARY = ["/usr/sbin/nginx", "/usr/local/sbin/nginx", "/usr/bin/nginx"].find((path) => existsSync(path));

export interface Urls {
  readonly plain: string;
  /** Requests to this URL go into an access log, with their time to the millisecond. */
  readonly logged: string;
  readonly failing: string;
  readonly changing: string;
  readonly repeating: string;
  readonly tls: string;
  readonly h2: string;
  readonly site: string;
  readonly siteHttp1: string;
}

type Ports = [plain: number, logged: number, tls: number, h2: number, site: number, siteHttp1: number];

export class Target {
  readonly urls: Urls;
  /** This is the path of the CA certificate that signed the certificate of the TLS ports. */
  readonly authority: string;
  readonly folder: string;
  readonly #process: ChildProcess;

  private constructor(folder: string, urls: Urls, process: ChildProcess) {
    this.folder = folder;
    this.urls = urls;
    this.authority = join(folder, "authority.pem");
    this.#process = process;
  }

  static async start(pin: Pin): Promise<Target> {
    if (BINARY === undefined) throw new Error("nginx is not installed: bench/peers/install.sh nginx");
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
    makeCertificates(folder);
    const ports = (await Array.fromAsync({ length: 6 }, () => freePort())) as Ports;
    const [plain, logged, tls, h2, site, siteHttp1] = ports;
    writeFileSync(join(folder, "nginx.conf"), configuration(folder, ports));
    const [command, ...args] = pinned(pin, [
      BINARY,
      "-c",
      join(folder, "nginx.conf"),
      "-p",
      folder,
      "-g",
      "daemon off;",
    ]);
    const child = spawn(command!, args, { stdio: "ignore" });
    const at = (scheme: string, port: number) => `${scheme}://127.0.0.1:${port}`;
    const urls = {
      plain: at("http", plain),
      failing: at("http", plain) + FAILING_PATH,
      changing: at("http", plain) + CHANGING_PATH,
      repeating: at("http", plain) + REPEATING_PATH,
      logged: at("http", logged),
      tls: at("https", tls),
      h2: at("https", h2),
      site: at("https", site),
      siteHttp1: at("https", siteHttp1),
    };
    const target = new Target(folder, urls, child);
    await target.#waitUntilReady();
    return target;
  }

  static version(): string {
    return spawnSync(BINARY!, ["-v"], { encoding: "utf8" }).stderr.replace("nginx version: ", "").trim();
  }

  /** Returns the number of requests served on all ports so far, including the request that asks for it. */
  async counted(): Promise<number> {
    const text = await (await fetch(`${this.urls.plain}/status`)).text();
    return Number(/^\s*\d+ \d+ (\d+)/m.exec(text)![1]);
  }

  /** Returns the times of the logged requests in ascending seconds since the epoch, and empties the log. */
  takeLog(): number[] {
    const file = join(this.folder, "access.log");
    const times = readFileSync(file, "latin1").split("\n").slice(0, -1).map(Number);
    truncateSync(file);
    return times.sort((a, b) => a - b);
  }

  async stop(): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#process.kill("SIGTERM");
    await gone;
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #waitUntilReady(): Promise<void> {
    for (let tries = 0; ; tries++) {
      try {
        await this.counted();
        return;
      } catch (cause) {
        if (tries === 100 || this.#process.exitCode !== null) throw new Error("nginx does not respond", { cause });
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }
}

/** Returns nginx's configuration. The access log is unbuffered, so a request appears in it at once. */
function configuration(folder: string, [plain, logged, tls, h2, site, siteHttp1]: Ports): string {
  const response = `default_type application/json; return 200 '${MOVIE}';`;
  const secured = `ssl_certificate ${folder}/server.pem; ssl_certificate_key ${folder}/server.key;`;
  return `
    worker_processes 1;
    pid ${folder}/nginx.pid;
    error_log ${folder}/error.log;
    worker_rlimit_nofile 131072;
    events { worker_connections 65536; }
    http {
      log_format instant '$msec';
      access_log off;
      client_body_temp_path ${folder}/body;
      proxy_temp_path ${folder}/proxy;
      fastcgi_temp_path ${folder}/fastcgi;
      uwsgi_temp_path ${folder}/uwsgi;
      scgi_temp_path ${folder}/scgi;
      keepalive_requests 1000000000;
      keepalive_timeout 600s;
      server {
        listen 127.0.0.1:${plain} backlog=4096;
        location / { ${response} }
        location ${CATALOG_PATH} { default_type application/json; ${catalogDirectives(1)} }
        location ${LARGE_CATALOG_PATH} { default_type application/json; ${catalogDirectives(10)} }
        location /api { default_type application/json; return 200 '${MOVIES}'; }
        ${writeRecordedApi(folder)}
        location ${FAILING_PATH} { default_type application/json; return 503 '${FAILURE}'; }
        ${plainSiteOf(folder)}
        location /status { stub_status; }
      }
      server {
        listen 127.0.0.1:${logged} backlog=4096;
        access_log ${folder}/access.log instant;
        location / { ${response} }
      }
      server { listen 127.0.0.1:${tls} ssl backlog=4096; ${secured} location / { ${response} } }
      server { listen 127.0.0.1:${h2} ssl http2 backlog=4096; ${secured} location / { ${response} } }
      server {
        listen 127.0.0.1:${site} ssl http2 backlog=4096;
        listen 127.0.0.1:${siteHttp1} ssl backlog=4096;
        ${secured} ${writeSite(folder, `http://127.0.0.1:${plain}`)}
      }
    }`;
}

/** Creates a throwaway CA and uses it to sign a certificate for 127.0.0.1. */
function makeCertificates(folder: string): void {
  const openssl = (...args: string[]) =>
    execFileSync("openssl", args, { cwd: folder, stdio: ["ignore", "ignore", "pipe"] });
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
  openssl(
    "req",
    "-x509",
    ...key,
    "-keyout",
    "authority.key",
    "-out",
    "authority.pem",
    "-days",
    "2",
    "-subj",
    "/CN=bench",
  );
  openssl("req", ...key, "-keyout", "server.key", "-out", "server.csr", "-subj", "/CN=127.0.0.1");
  writeFileSync(join(folder, "names"), "subjectAltName=IP:127.0.0.1,DNS:localhost\n");
  const signed = [
    "-CA",
    "authority.pem",
    "-CAkey",
    "authority.key",
    "-CAcreateserial",
    "-days",
    "2",
    "-extfile",
    "names",
  ];
  openssl("x509", "-req", "-in", "server.csr", ...signed, "-out", "server.pem");
}
