// Sends messages in a bare loop over a server's client library, and prints how many were acknowledged. Like a VU, each
// connection has one message in flight. The arguments are the URL, the connections, the size and the seconds.

import { LOGIN } from "../../test/support/servers/broker-process.ts";

type Send = () => Promise<unknown>;

const [target, connections, sizeBytes, seconds] = process.argv.slice(2);
const { protocol, hostname, host, port } = new URL(target!);
const payload = Buffer.alloc(Number(sizeBytes), "x");

const CLIENTS: Readonly<Record<string, () => Promise<Send>>> = {
  async "nats:"() {
    const { connect } = await import("@nats-io/transport-node");
    const client = await connect({ servers: host, user: LOGIN.username, pass: LOGIN.password, tls: null });
    return () => {
      client.publish("bench", payload);
      return client.flush();
    };
  },
  async "amqp:"() {
    const { connect } = await import("amqplib");
    const connection = await connect({ hostname, port: Number(port), ...LOGIN }, { noDelay: true });
    const channel = await connection.createConfirmChannel();
    return () =>
      new Promise((resolve, reject) => {
        channel.sendToQueue("bench", payload, { mandatory: true }, (error) => (error ? reject(error) : resolve(null)));
      });
  },
  async "kafka:"() {
    const { Producer } = await import("@platformatic/kafka");
    const producer = new Producer({ clientId: "bench", bootstrapBrokers: [host] });
    return () => producer.send({ acks: -1, messages: [{ topic: "bench", value: payload }] });
  },
  async "postgres:"() {
    const { Client } = await import("pg");
    const client = await new Client(target).connect();
    return () => client.query("SELECT 1");
  },
  async "redis:"() {
    const { Redis } = await import("iovalkey");
    const client = new Redis({ host: hostname, port: Number(port), ...LOGIN });
    return () => client.set("bench", payload);
  },
};

const senders = await Promise.all(Array.from({ length: Number(connections) }, CLIENTS[protocol]!));
let count = 0;
setTimeout(() => process.stdout.write(`${count}\n`, () => process.exit()), Number(seconds) * 1000);
await Promise.all(
  senders.map(async (send) => {
    for (; ; count++) await send();
  }),
);
