// Forces the swarm key's cipher to use its JavaScript implementation. Import this file before @libp2p/pnet.
//
// With WebAssembly, xsalsa20 1.2.0 keeps all streams of a process in one memory that is capped at 64 MiB and never
// freed. When one stream grows that memory, every other stream grows it again. At the cap it throws an uncaught error,
// so an agent would crash after one large chunk or about 5,000 connections, which need no key. In JavaScript the
// streams share nothing, at less than half the speed.

import { createRequire } from "node:module";

const require = createRequire(import.meta.resolve("@libp2p/pnet"));
const scope = globalThis as { WebAssembly?: unknown };
const { WebAssembly } = scope;
scope.WebAssembly = undefined;
try {
  // The xsalsa20 module checks for WebAssembly only once, when it is loaded.
  require("xsalsa20");
} finally {
  scope.WebAssembly = WebAssembly;
}
