// Runs a real Redis server that requires a password and has a plain and a TLS port.
// Needs: redis

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CERTIFICATE, KEY } from "../engine/certificate.ts";
import { temporaryFolder } from "./cli.ts";
import { freePort } from "./free-port.ts";

const BINARY = ["/usr/bin/redis-server", "/usr/local/bin/redis-server"].find((path) => existsSync(path));

/** This is the reason why Redis cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const redisMissing = BINARY === undefined ? "Redis is not installed (apt-get install redis-server)" : null;

export interface Redis {
  readonly port: number;
  readonly tlsPort: number;
  /** The path of the server's self-signed certificate. */
  readonly certificate: string;
  /** Runs a command with Redis's own client and returns the reply. */
  call(...words: string[]): string;
  stop(): Promise<void>;
}

export async function startRedis(password: string): Promise<Redis> {
  if (BINARY === undefined) throw new Error(redisMissing!);
  const folder = temporaryFolder();
  const [certificate, key] = [join(folder, "cert.pem"), join(folder, "key.pem")];
  writeFileSync(certificate, CERTIFICATE);
  writeFileSync(key, KEY);
  const [port, tlsPort] = [await freePort(), await freePort()];
  const settings = {
    bind: "127.0.0.1",
    port,
    dir: folder,
    save: "",
    requirepass: password,
    "tls-port": tlsPort,
    "tls-cert-file": certificate,
    "tls-key-file": key,
    "tls-auth-clients": "no",
  };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const child = spawn(BINARY, flags, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  let log = "";
  await new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (chunk) => /Ready to accept/.test((log += String(chunk))) && resolve());
    void exited.then(() => reject(new Error(`Redis did not start: ${log}`)));
  });
  const env = { ...process.env, REDISCLI_AUTH: password };
  return {
    port,
    tlsPort,
    certificate,
    call: (...words) => execFileSync("redis-cli", ["-p", String(port), ...words], { env, encoding: "utf8" }).trim(),
    async stop() {
      child.kill("SIGKILL");
      await exited;
      rmSync(folder, { recursive: true });
    },
  };
}
