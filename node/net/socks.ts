// Asks a SOCKS5 proxy for a connection (RFC 1928), with a user name and password if it wants them (RFC 1929).
//
// The package `socks` 2.8.11 never clears its timer, which keeps each closed connection in memory for 30 seconds. After
// 10,000 tunnels on loopback it held 13 kB for each, and this code 47 bytes. That is 400 MB at 1,000 connections a second.

import { isIP, type Socket } from "node:net";
import { RequestError } from "../metrics/errors/outcome.ts";
import type { Address } from "./hosts.ts";
import type { Login } from "./proxy-choice.ts";

const [VERSION, LOGIN_VERSION, CONNECT] = [5, 1, 1];
const [NO_LOGIN, PASSWORD] = [0, 2];
const [IPV4, NAME, IPV6] = [1, 3, 4];

/** Resolves when the proxy has reached the target. Never settles if the socket closes first. @throws RequestError */
export async function openSocksTunnel(socket: Socket, { host, port }: Address, login: Login | null): Promise<void> {
  const ask = (sizeBytes: number, ...message: number[]): Promise<Buffer> => {
    socket.write(Buffer.from(message));
    return read(socket, sizeBytes);
  };
  const methods = login === null ? [NO_LOGIN] : [NO_LOGIN, PASSWORD];
  const [version, method] = await ask(2, VERSION, methods.length, ...methods);
  if (version !== VERSION) throw new RequestError("protocol", "the response is not SOCKS5");
  const isRefused =
    !methods.includes(method!) ||
    (method === PASSWORD && (await ask(2, LOGIN_VERSION, ...login!.flatMap(withLength)))[1] !== 0);
  if (isRefused) throw new RequestError("refused", "SOCKS5 wants other credentials");
  const address =
    isIP(host) === 0
      ? [NAME, ...withLength(host)]
      : isIP(host) === 4
        ? [IPV4, ...host.split(".").map(Number)]
        : ipv6(host);
  const [, code, , type, first] = await ask(5, VERSION, CONNECT, 0, ...address, port >> 8, port & 255);
  if (code !== 0) throw new RequestError("refused", `SOCKS5 answered with the error ${code}`);
  // The rest of the reply is the address and the port from which the proxy has connected.
  await read(socket, (type === NAME ? first! : type === IPV4 ? 3 : 15) + 2);
}

function withLength(text: string): number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw new RequestError("other", "SOCKS5 takes no name or password of more than 255 bytes");
  return [bytes.length, ...bytes];
}

function ipv6(host: string): number[] {
  // The URL parser writes an embedded IPv4 address as two groups.
  const halves = new URL(`http://[${host}]`).hostname.slice(1, -1).split("::");
  const [before = [], after = []] = halves.map((half) => half.match(/\w+/g)?.map((each) => parseInt(each, 16)));
  const groups = [...before, ...Array<number>(8 - before.length - after.length).fill(0), ...after];
  return [IPV6, ...groups.flatMap((group) => [group >> 8, group & 255])];
}

async function read(socket: Socket, sizeBytes: number): Promise<Buffer> {
  for (;;) {
    const bytes = socket.read(sizeBytes) as Buffer | null;
    if (bytes?.length === sizeBytes) return bytes;
    await new Promise((resolve) => socket.once("readable", resolve));
  }
}
