// Runs a real MQTT broker, and a subscriber that records what the broker receives.
// Needs: mosquitto

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generate, type Packet, parser as newParser } from "mqtt-packet";
import { freePort } from "./free-port.ts";

const BINARY = ["/usr/sbin/mosquitto", "/usr/local/sbin/mosquitto"].find((path) => existsSync(path));

/** This is the reason why Mosquitto cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const mosquittoMissing = BINARY === undefined ? "mosquitto is not installed (apt-get install mosquitto)" : null;

export interface Received {
  readonly topic: string;
  readonly text: string;
  readonly qos: number;
  readonly retain: boolean;
}

export class Mosquitto implements AsyncDisposable {
  readonly port: number;
  readonly #folder: string;
  readonly #process: ChildProcess;

  private constructor(port: number, folder: string, process: ChildProcess) {
    this.port = port;
    this.#folder = folder;
    this.#process = process;
  }

  /** Starts a broker that accepts only the given user. */
  static async start(username: string, password: string): Promise<Mosquitto> {
    const folder = mkdtempSync(join(tmpdir(), "loadswarm-mosquitto-"));
    const [port, passwords, configuration] = [
      await freePort(),
      join(folder, "passwords"),
      join(folder, "mosquitto.conf"),
    ];
    execFileSync("mosquitto_passwd", ["-b", "-c", passwords, username, password]);
    writeFileSync(
      configuration,
      `listener ${port} 127.0.0.1\nallow_anonymous false\npassword_file ${passwords}\nuser root\n`,
    );
    const broker = new Mosquitto(port, folder, spawn(BINARY!, ["-c", configuration], { stdio: "ignore" }));
    while (!(await isListening(port))) await new Promise((resolve) => setTimeout(resolve, 20));
    return broker;
  }

  /** Subscribes to all topics and returns a list that grows with every message. */
  async listen(username: string, password: string): Promise<Received[]> {
    const received: Received[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    const socket = connect(this.port, "127.0.0.1");
    const parser = newParser();
    parser.on("packet", (packet: Packet) => {
      if (packet.cmd === "connack")
        socket.write(generate({ cmd: "subscribe", messageId: 1, subscriptions: [{ topic: "#", qos: 0 }] }));
      if (packet.cmd === "suback") resolve();
      if (packet.cmd === "publish")
        received.push({ topic: packet.topic, text: String(packet.payload), qos: packet.qos, retain: packet.retain });
    });
    socket.on("data", (bytes: Buffer) => void parser.parse(bytes));
    socket.on("error", () => {});
    socket.write(
      generate({
        cmd: "connect",
        protocolId: "MQTT",
        protocolVersion: 4,
        clean: true,
        clientId: "listener",
        keepalive: 0,
        username,
        password: Buffer.from(password),
      }),
    );
    await promise;
    return received;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#process.kill("SIGKILL");
    await gone;
    rmSync(this.#folder, { recursive: true });
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}
