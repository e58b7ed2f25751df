// A minimal HTTP server inside the load thread. Requests for precompiling go to it so that they never reach a real target.

import { type AddressInfo, createServer, type Socket } from "node:net";

const BODY = '{"id":1,"name":"nobody"}';
const HEAD = "HTTP/1.1 200 OK\r\nserver: loadswarm\r\ncontent-type: application/json\r\nconnection: keep-alive\r\n";
/** Connections alternate between fixed-length and chunked responses, so that both parser paths are compiled. */
const RESPONSES = [
  `${HEAD}content-length: ${BODY.length}\r\n\r\n${BODY}`,
  `${HEAD}transfer-encoding: chunked\r\n\r\n${BODY.length.toString(16)}\r\n${BODY}\r\n0\r\n\r\n`,
];
/** This string ends a request line and rarely occurs elsewhere, so the server uses it to detect requests. */
const REQUEST = " HTTP/1.1\r\n";

export interface StubServer {
  readonly origin: string;
  /** Stops the server and closes all of its connections. */
  close(): void;
}

/** Starts the stub server, which responds to requests without parsing them. Returns null if it cannot listen. */
export async function startStubServer(): Promise<StubServer | null> {
  const sockets = new Set<Socket>();
  let nth = 0;
  const server = createServer((socket) => {
    const response = RESPONSES[nth++ % RESPONSES.length]!;
    sockets.add(socket);
    socket.on("data", (bytes: Buffer) => {
      for (let at = bytes.indexOf(REQUEST); at >= 0; at = bytes.indexOf(REQUEST, at + REQUEST.length))
        socket.write(response);
    });
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  const listens = await new Promise<boolean>((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(0, "127.0.0.1", () => resolve(true));
  });
  if (!listens) return null;
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}
