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
  /** These serve the site with an intermediate certificate. */
  readonly siteP384: string;
  readonly siteRsa: string;
}

type Ports = [
  plain: number,
  logged: number,
  tls: number,
  h2: number,
  site: number,
  siteHttp1: number,
  siteP384: number,
  siteRsa: number,
];

export class Target {
  readonly urls: Urls;
  /** This is the path of the CA certificates that are behind those of the TLS ports. */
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
    const ports = (await Array.fromAsync({ length: 8 }, () => freePort())) as Ports;
    const [plain, logged, tls, h2, site, siteHttp1, siteP384, siteRsa] = ports;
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
      siteP384: at("https", siteP384),
      siteRsa: at("https", siteRsa),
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
function configuration(folder: string, [plain, logged, tls, h2, site, siteHttp1, siteP384, siteRsa]: Ports): string {
  const response = `default_type application/json; return 200 '${MOVIE}';`;
  const securedBy = (name: string): string =>
    `ssl_certificate ${folder}/${name}.pem; ssl_certificate_key ${folder}/${name}.key;`;
  const secured = securedBy("server");
  const ofSite = writeSite(folder, `http://127.0.0.1:${plain}`);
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
      map $connection_requests $clock { "~(\\d)(\\d)$" 0$1:0$2; default 00:00; }
      server {
        listen 127.0.0.1:${plain} backlog=4096;
        location / { ${response} }
        location ${CATALOG_PATH} { default_type application/json; ${catalogDirectives(1)} }
        location ${LARGE_CATALOG_PATH} { default_type application/json; ${catalogDirectives(10)} }
        location /api { default_type application/json; return 200 '${MOVIES}'; }
        ${writeRecordedApi(folder)}
        location ${FAILING_PATH} { default_type application/json; return 503 '${FAILURE}'; }
        ${plainSiteOf(folder)}
        location /login { add_header set-cookie "session=$request_id; Path=/; HttpOnly"; ${response} }
        location /moved { absolute_redirect off; return 302 /here; }
        location /cookies { ${sixCookies(() => "Expires=Wed, 01 Jan 2098 00:00:00 GMT")} ${response} }
        location /expiring { ${sixCookies((day) => `Expires=Wed, 0${day} Jan 2098 10:$clock GMT`)} ${response} }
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
        ${secured} ${ofSite}
      }
      server { listen 127.0.0.1:${siteP384} ssl http2 backlog=4096; ${securedBy("server-p384")} ${ofSite} }
      server { listen 127.0.0.1:${siteRsa} ssl http2 backlog=4096; ${securedBy("server-rsa")} ${ofSite} }
    }`;
}

/** Returns the directives that give six cookies new values in each response. */
function sixCookies(expiryOf: (number: number) => string): string {
  const directiveOf = (n: number): string =>
    `add_header set-cookie "c${n}=$request_id; Path=/; ${expiryOf(n)}; HttpOnly";`;
  return [1, 2, 3, 4, 5, 6].map(directiveOf).join(" ");
}

/** The options with which `openssl req` makes each kind of key. */
const KEYS = {
  p256: "-newkey ec -pkeyopt ec_paramgen_curve:P-256",
  p384: "-newkey ec -pkeyopt ec_paramgen_curve:P-384 -sha384",
  rsa: "-newkey rsa:2048",
};

/** Creates throwaway CAs, and three certificates for 127.0.0.1. Two come with an intermediate, as those of real sites do. */
function makeCertificates(folder: string): void {
  const issue = (name: string, key: keyof typeof KEYS, by: string | null, extensions: readonly string[]): string => {
    const args = [
      `req -x509 -config /dev/null ${KEYS[key]} -nodes -keyout ${name}.key -out ${name}.pem -days 2 -subj /CN=${name}`,
      ...(by === null ? [] : [`-CA ${by}.pem -CAkey ${by}.key`]),
      ...extensions.map((extension) => `-addext ${extension}`),
    ];
    execFileSync("openssl", args.join(" ").split(" "), { cwd: folder, stdio: ["ignore", "ignore", "pipe"] });
    return readFileSync(join(folder, `${name}.pem`), "utf8");
  };
  const ofAuthority = ["basicConstraints=critical,CA:TRUE"];
  const ofServer = ["subjectAltName=IP:127.0.0.1,DNS:localhost"];
  const roots = (["p256", "p384", "rsa"] as const).map((key) => issue(`root-${key}`, key, null, ofAuthority));
  writeFileSync(join(folder, "authority.pem"), roots.join(""));
  issue("server", "p256", "root-p256", ofServer);
  for (const key of ["p384", "rsa"] as const) {
    const intermediate = issue(`intermediate-${key}`, key, `root-${key}`, ofAuthority);
    const own = issue(`server-${key}`, key === "rsa" ? "rsa" : "p256", `intermediate-${key}`, ofServer);
    writeFileSync(join(folder, `server-${key}.pem`), own + intermediate);
  }
}
