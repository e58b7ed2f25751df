// Runs a real RabbitMQ node with a plain and a TLS port. Its port mapper and its distribution port are its own too.
// Needs: rabbitmq

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Channel, connect } from "amqplib";
import { freePort } from "../free-port.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

/** The command of the same name on the PATH is a wrapper, which changes to the system's user and folders. */
const BINARY = "/usr/lib/rabbitmq/bin/rabbitmq-server";

/** This is the reason why RabbitMQ cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const rabbitMqMissing = existsSync(BINARY)
  ? null
  : "RabbitMQ is not installed (apt-get install rabbitmq-server)";

export class RabbitMq extends BrokerProcess {
  port!: number;
  url!: string;
  tlsUrl!: string;
  #mapper!: ChildProcess;

  static async start(): Promise<RabbitMq> {
    if (rabbitMqMissing !== null) throw new Error(rabbitMqMissing);
    const rabbit = new RabbitMq();
    const [port, tlsPort, mapperPort] = [await freePort(), await freePort(), await freePort()];
    Object.assign(rabbit, { port, url: `amqp://127.0.0.1:${port}`, tlsUrl: `amqps://localhost:${tlsPort}` });
    const settings = {
      "listeners.tcp.1": `127.0.0.1:${port}`,
      "listeners.ssl.1": `127.0.0.1:${tlsPort}`,
      "ssl_options.certfile": rabbit.certificate,
      "ssl_options.keyfile": rabbit.key,
      default_user: LOGIN.username,
      default_pass: LOGIN.password,
      "log.console": true,
      "log.file": false,
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
    rabbit.#mapper = spawn("epmd", ["-address", "127.0.0.1", "-port", String(mapperPort)], { stdio: "ignore" });
    process.once("exit", () => rabbit.#mapper.kill("SIGKILL"));
    const env = {
      HOME: rabbit.folder,
      ERL_EPMD_PORT: mapperPort,
      ERL_EPMD_ADDRESS: "127.0.0.1",
      RABBITMQ_NODENAME: `test${port}@localhost`,
      RABBITMQ_DIST_PORT: await freePort(),
      RABBITMQ_CONF_ENV_FILE: rabbit.write("env.conf", ""),
      RABBITMQ_CONFIG_FILE: rabbit.write("rabbitmq.conf", lines.join("")),
      RABBITMQ_ENABLED_PLUGINS_FILE: rabbit.write("plugins", "[]."),
      RABBITMQ_MNESIA_BASE: join(rabbit.folder, "data"),
      RABBITMQ_LOG_BASE: join(rabbit.folder, "log"),
      // With this flag the script becomes the Erlang process, so that signals reach the broker itself.
      RABBITMQ_ALLOW_INPUT: "1",
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:
        "-noinput -start_epmd false -kernel inet_dist_use_interface {127,0,0,1} " +
        "+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none +P 65536 +Q 16384",
    };
    await rabbit.start(BINARY, [], /Server startup complete/, env).catch(async (error) => {
      await rabbit.stop();
      throw error;
    });
    return rabbit;
  }

  /** Calls `use` with a channel of a new connection. */
  async withChannel<T>(use: (channel: Channel) => Promise<T>): Promise<T> {
    const connection = await connect({ hostname: "127.0.0.1", port: this.port, ...LOGIN });
    try {
      return await use(await connection.createChannel());
    } finally {
      await connection.close();
    }
  }

  create(queue: string, options = {}): Promise<unknown> {
    return this.withChannel((channel) => channel.assertQueue(queue, options));
  }

  /** Returns the number of messages in a queue. */
  async count(queue: string): Promise<number> {
    return (await this.withChannel((channel) => channel.checkQueue(queue))).messageCount;
  }

  override async stop(): Promise<void> {
    this.#mapper.kill("SIGKILL");
    await super.stop();
  }
}
