// Runs a real Mosquitto with listeners for TCP, TLS and WebSocket, and reads what it logs.
// Needs: mosquitto

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { freePort } from "../free-port.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

export class MosquittoServer extends BrokerProcess {
  url = "";
  tlsUrl = "";
  wsUrl = "";
  readonly #logFile = this.write("log", "");

  /** The user may read and write `open/#`, and only write `lost/#`. */
  static async start(): Promise<MosquittoServer> {
    const server = new MosquittoServer();
    const [plain, tls, ws] = [await freePort(), await freePort(), await freePort()];
    const passwords = server.write("passwords", "");
    execFileSync("mosquitto_passwd", ["-b", passwords, LOGIN.username, LOGIN.password], { stdio: "ignore" });
    const rules = [`user ${LOGIN.username}`, "topic readwrite open/#", "topic write lost/#"];
    const lines = [
      "user root",
      "allow_anonymous false",
      "max_keepalive 120",
      `password_file ${passwords}`,
      `acl_file ${server.write("acl", rules.join("\n"))}`,
      "log_type all",
      "log_dest stderr",
      `log_dest file ${server.#logFile}`,
      `listener ${plain} 127.0.0.1`,
      `listener ${tls} 127.0.0.1`,
      `certfile ${server.certificate}`,
      `keyfile ${server.key}`,
      `listener ${ws} 127.0.0.1`,
      "socket_domain ipv4",
      "protocol websockets",
    ];
    await server.start("/usr/sbin/mosquitto", ["-c", server.write("conf", lines.join("\n"))], /version \S+ running/);
    server.url = `mqtt://127.0.0.1:${plain}`;
    server.tlsUrl = `mqtts://127.0.0.1:${tls}`;
    server.wsUrl = `mqtt+ws://127.0.0.1:${ws}`;
    return server;
  }

  get log(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  /** Returns the messages that the broker says it has received. */
  get received(): { client: string; qos: number; topic: string; sizeBytes: number }[] {
    const lines = this.log.matchAll(
      /Received PUBLISH from (\S+) \(d\d, q(\d), r\d, m\d+, '(.*?)', \.\.\. \((\d+) bytes/g,
    );
    return Array.from(lines, ([, client, qos, topic, size]) => ({ client, qos: +qos, topic, sizeBytes: +size }));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
