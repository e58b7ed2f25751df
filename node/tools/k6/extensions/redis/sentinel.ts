// Sends each command to the master that Redis's sentinels name, and follows their announcements of a new one.

import { checked, Connection } from "./connection.ts";
import type { Address, Options, Sentinels, Settings } from "./options.ts";
import { askInTurn, type Call, isOfServer, Pool, type Servers } from "./pool.ts";
import type { Command, Reply } from "./resp.ts";

/** While no sentinel answers, they are asked this often. More would load them, and less would miss a failover for longer. */
const ASK_AGAIN_MS = 1000;

export class Sentinel implements Servers {
  readonly #settings: Settings;
  readonly #ofSentinels: Settings;
  readonly #masterName: string;
  readonly #addresses: Address[];
  #master: Pool | null = null;
  /** True if the next command must wait until the sentinels have been asked. */
  #isInDoubt = true;
  #asking: Promise<void> | null = null;
  #askedAtMs = 0;
  #subscription: Connection | null = null;

  constructor({ settings, addresses }: Options, { masterName, username, password }: Sentinels) {
    this.#settings = settings;
    this.#ofSentinels = { ...settings, username, password, database: 0 };
    this.#masterName = masterName;
    this.#addresses = [...addresses];
  }

  send(command: Command, call: Call): Promise<Reply> {
    const send = (): Promise<Reply> =>
      this.#master!.send([command], call).catch((error: unknown) => {
        this.#isInDoubt ||= isOfServer(error) && !call.isCancelled;
        throw error;
      });
    if (this.#isInDoubt) return this.#findMaster().then(send);
    if (this.#subscription?.isClosed && Date.now() - this.#askedAtMs >= ASK_AGAIN_MS) void this.#findMaster();
    return send();
  }

  /** If no sentinel answers, the last master stays. */
  #findMaster(): Promise<void> {
    return (this.#asking ??= askInTurn(this.#addresses, (address) => this.#ask(address))
      .catch((error: unknown) => (this.#master === null ? Promise.reject(error) : undefined))
      .finally(() => {
        this.#asking = null;
        this.#askedAtMs = Date.now();
        this.#isInDoubt = this.#master === null;
      }));
  }

  #ask(address: Address): Promise<void> {
    const connection = new Connection(address, this.#ofSentinels);
    const name = this.#masterName;
    connection.onMessage = (message) => {
      const [switched, , , host, port] = String((message as Reply[])[2]).split(" ");
      if (switched === name) this.#use({ host: host!, port: Number(port) });
    };
    return connection
      .send([
        ["sentinel", "get-master-addr-by-name", name],
        ["sentinel", "sentinels", name],
        ["subscribe", "+switch-master"],
      ])
      .then(([master, others]) => {
        if (checked(master) === null) throw new Error(`redis: the sentinels know no master named ${name}`);
        const [host, port] = master as string[];
        this.#use({ host: host!, port: Number(port) });
        if (Array.isArray(others)) for (const fields of others) this.#addSentinel(fields as string[]);
        this.#subscription?.close();
        this.#subscription = connection;
      })
      .catch((error: unknown) => {
        connection.close();
        throw error;
      });
  }

  #addSentinel(fields: readonly string[]): void {
    const valueOf = (name: string): string => fields[fields.indexOf(name) + 1]!;
    const address = { host: valueOf("ip"), port: Number(valueOf("port")) };
    if (!this.#addresses.some((known) => isSame(known, address))) this.#addresses.push(address);
  }

  #use(address: Address): void {
    if (this.#master !== null && isSame(this.#master.address, address)) return;
    this.#master?.close();
    this.#master = new Pool(address, this.#settings);
  }
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}
