// Runs a real Kafka broker in KRaft mode, from the jars that fetch-kafka.sh has downloaded.
// Needs: kafka

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Admin } from "@platformatic/kafka";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { freePort } from "../free-port.ts";
import { until } from "../until.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

const JARS = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "loadswarm-kafka/jars");
/** These flags trade peak speed for a fast start and a small heap. */
const JAVA = ["-Xmx400m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", `${JARS}/*`];

/** This is the reason why Kafka cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const kafkaMissing = existsSync(JARS) ? null : "Kafka is not installed (test/support/servers/fetch-kafka.sh)";

export class Kafka extends BrokerProcess {
  /** This listener needs no login. */
  port!: number;
  url!: string;
  /** This listener needs TLS and a login with PLAIN or SCRAM-SHA-256. */
  tlsUrl!: string;
  /** This listener tells its clients that the broker is at `kafka.test`, on the same port. */
  renamedUrl!: string;

  static async start(): Promise<Kafka> {
    if (kafkaMissing !== null) throw new Error(kafkaMissing);
    const kafka = new Kafka();
    const [port, tls, renamed, controller] = [await freePort(), await freePort(), await freePort(), await freePort()];
    kafka.port = port;
    kafka.url = `kafka://127.0.0.1:${port}`;
    kafka.tlsUrl = `kafka+tls://localhost:${tls}`;
    kafka.renamedUrl = `kafka://127.0.0.1:${renamed}`;
    const listeners = Object.entries({ OPEN: port, SECURE: tls, RENAMED: renamed, CONTROLLER: controller });
    const security = "org.apache.kafka.common.security";
    const settings = {
      "process.roles": "broker,controller",
      "node.id": 1,
      "controller.quorum.voters": `1@127.0.0.1:${controller}`,
      "controller.listener.names": "CONTROLLER",
      listeners: listeners.map(([name, each]) => `${name}://127.0.0.1:${each}`).join(),
      "advertised.listeners": `OPEN://127.0.0.1:${port},SECURE://localhost:${tls},RENAMED://kafka.test:${renamed}`,
      "listener.security.protocol.map": "OPEN:PLAINTEXT,SECURE:SASL_SSL,RENAMED:PLAINTEXT,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "OPEN",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
      "listener.name.secure.plain.sasl.jaas.config": `${security}.plain.PlainLoginModule required user_${LOGIN.username}="${LOGIN.password}";`,
      "listener.name.secure.scram-sha-256.sasl.jaas.config": `${security}.scram.ScramLoginModule required;`,
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": kafka.write("keystore.pem", `${KEY}\n${CERTIFICATE}\n`),
      "log.dirs": join(kafka.folder, "data"),
      "log.cleaner.enable": false,
      "auto.create.topics.enable": false,
      "num.network.threads": 1,
      "num.io.threads": 2,
      "offsets.topic.num.partitions": 1,
      "offsets.topic.replication.factor": 1,
      "group.initial.rebalance.delay.ms": 0,
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
    const file = kafka.write("server.properties", lines.join(""));
    const scram = `SCRAM-SHA-256=[name=${LOGIN.username},password=${LOGIN.password}]`;
    const format = ["format", "--cluster-id", "bG9hZHN3YXJtLXRlc3RzIQ", "--config", file, "--add-scram", scram];
    await promisify(execFile)("java", [...JAVA, "kafka.tools.StorageTool", ...format]);
    await kafka.start("java", [...JAVA, "kafka.Kafka", file], /Kafka Server started/);
    return kafka;
  }

  /** Resolves when every partition of the new topic answers. */
  async create(topic: string, partitions = 3): Promise<void> {
    await this.#withAdmin((admin) => admin.createTopics({ topics: [topic], partitions, replicas: 1 }));
    await this.offsets(topic, partitions);
  }

  /** Raises the number of a topic's partitions, and resolves when all of them answer. */
  async grow(name: string, count: number): Promise<void> {
    await this.#withAdmin((admin) => admin.createPartitions({ topics: [{ name, count, assignments: null }] }));
    await until("the new partitions answer", () => this.offsets(name, count).catch(() => null));
  }

  /** Deletes the records of a topic's first partition that come before an offset, as retention would. */
  async deleteBefore(name: string, offset: number): Promise<void> {
    const partitions = [{ partition: 0, offset: BigInt(offset) }];
    await this.#withAdmin((admin) => admin.deleteRecords({ topics: [{ name, partitions }] }));
  }

  /** Returns the number of records in each partition of a topic. */
  async offsets(name: string, count = 3): Promise<number[]> {
    const partitions = Array.from({ length: count }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1n }));
    const [topic] = await this.#withAdmin((admin) => admin.listOffsets({ topics: [{ name, partitions }] }));
    return topic!.partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ offset }) => Number(offset));
  }

  async count(topic: string): Promise<number> {
    return (await this.offsets(topic)).reduce((sum, each) => sum + each);
  }

  async #withAdmin<T>(use: (admin: Admin) => Promise<T>): Promise<T> {
    const bootstrapBrokers = [`127.0.0.1:${this.port}`];
    const admin = new Admin({ clientId: "test", bootstrapBrokers, retries: 100, retryDelay: 100, timeout: 30_000 });
    try {
      return await use(admin);
    } finally {
      await admin.close();
    }
  }
}
