// Lists the HTTP clients together with a server for each, for behaviour that all of them must share.

import { createServer } from "node:http";
import { createSecureServer, createServer as createHttp2Server } from "node:http2";
import { createServer as createTlsServer } from "node:https";

const http1 = {
  plain: (listener) => createServer({ keepAliveTimeout: 0 }, listener),
  secure: (options, listener) => createTlsServer(options, listener),
};
const http2 = {
  plain: (listener) => createHttp2Server(listener),
  secure: (options, listener) => createSecureServer(options, listener),
};

export const CLIENTS = [
  { name: "HTTP/1.1", http: {}, ...http1 },
  { name: "HTTP/2", http: { version: 2 }, ...http2 },
  { name: "undici", http: { client: "undici" }, ...http1 },
] as const;
