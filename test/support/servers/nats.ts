// Runs a real NATS server with JetStream, a login and optional TLS.
// Needs: nats

import { existsSync } from "node:fs";
import { connect } from "@nats-io/transport-node";
import { freePort } from "../free-port.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

const BINARY = ["/usr/sbin/nats-server", "/usr/bin/nats-server", "/usr/local/bin/nats-server"].find(existsSync);

/** This is the reason why NATS cannot be used, or null if it can. Tests then skip, and in CI they fail. */
export const natsMissing = BINARY === undefined ? "NATS is not installed (apt-get install nats-server)" : null;

interface Reply {
  readonly error?: { readonly description: string };
  readonly state: { readonly messages: number };
}

export class Nats extends BrokerProcess {
  port!: number;
  url!: string;
  tlsUrl!: string;

  /** The user may not use subjects that begin with `forbidden.`. `authorization` replaces that user. */
  static async start(authorization?: string): Promise<Nats> {
    if (BINARY === undefined) throw new Error(natsMissing!);
    const nats = new Nats();
    nats.port = await freePort();
    nats.url = `nats://127.0.0.1:${nats.port}`;
    nats.tlsUrl = `nats+tls://localhost:${nats.port}`;
    const permissions = `{ publish: { deny: "forbidden.>" }, subscribe: { deny: "forbidden.>" } }`;
    const user = `{ user: ${LOGIN.username}, password: "${LOGIN.password}", permissions: ${permissions} }`;
    const settings = [
      `listen: 127.0.0.1:${nats.port}`,
      `jetstream { store_dir: "${nats.folder}", max_file: 1GB }`,
      `tls { cert_file: "${nats.certificate}", key_file: "${nats.key}", timeout: 30 }`,
      "allow_non_tls: true",
      `authorization { timeout: 30, ${authorization ?? `users: [${user}]`} }`,
    ];
    await nats.start(BINARY, ["-c", nats.write("nats.conf", settings.join("\n"))], /Server is ready/);
    return nats;
  }

  client() {
    return connect({ servers: this.url, user: LOGIN.username, pass: LOGIN.password, tls: null, reconnect: false });
  }

  /** Creates a stream that stores the subject `name` and those below it. */
  async create(name: string): Promise<void> {
    await this.#ask(`STREAM.CREATE.${name}`, JSON.stringify({ name, subjects: [name, `${name}.>`] }));
  }

  /** Returns the number of messages that the server has stored in a stream. */
  async count(name: string): Promise<number> {
    return (await this.#ask(`STREAM.INFO.${name}`, "")).state.messages;
  }

  async #ask(subject: string, body: string) {
    const client = await this.client();
    const reply = (await client.request(`$JS.API.${subject}`, body, { timeout: 30_000 })).json<Reply>();
    await client.close();
    if (reply.error !== undefined) throw new Error(reply.error.description);
    return reply;
  }
}
