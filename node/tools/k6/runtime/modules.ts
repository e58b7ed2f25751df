// The table of the modules that a k6 script can import. The compiler refuses other `k6/` specifiers.
//
// The compiler reads this table too, so a row loads its code only when a VU needs it.

import { createRequire } from "node:module";
import type { Vu } from "./vu/vu.ts";

const require = createRequire(import.meta.url);

/** Builds the exports for one VU. Every VU has its own objects, because scripts patch them. */
type Maker = (vu: Vu) => object;

export interface BuiltInModule {
  /** An extension that needs only what users have is this script file in `../extensions`. Other modules have `load`. */
  readonly file?: string;
  readonly load?: () => Maker;
  /** Most scripts import it, so a thread loads it while it waits for its run. */
  readonly isCommon?: true;
  /** These exports block, and must return the result of `suspend`. A call of one that is not listed fails at run time. */
  readonly blocks?: readonly string[];
  /** These exports block if their callback does. Their second argument is the callback, or an object of callbacks. */
  readonly calls?: readonly string[];
}

const MODULES: Readonly<Record<string, BuiltInModule>> = {
  k6: {
    load: () => (require("./modules/k6.ts") as typeof import("./modules/k6.ts")).k6Module,
    isCommon: true,
    blocks: ["sleep"],
    calls: ["check", "group"],
  },
  "k6/browser": { load: () => (require("./browser/module.ts") as typeof import("./browser/module.ts")).browserModule },
  "k6/crypto": {
    load: () => () => ({ ...(require("./crypto/hashes.ts") as typeof import("./crypto/hashes.ts")).CRYPTO_MODULE }),
  },
  "k6/crypto/x509": {
    load: () => () => ({ ...(require("./crypto/x509.ts") as typeof import("./crypto/x509.ts")).X509_MODULE }),
  },
  "k6/data": { load: () => data().dataModule, isCommon: true, calls: ["SharedArray"] },
  "k6/encoding": {
    load: () => () => ({ ...(require("./encoding.ts") as typeof import("./encoding.ts")).ENCODING_MODULE }),
  },
  "k6/execution": {
    load: () => (require("./modules/execution.ts") as typeof import("./modules/execution.ts")).executionModule,
    isCommon: true,
  },
  "k6/experimental/csv": {
    load() {
      const { createCsvModule } = require("./experimental/csv.ts") as typeof import("./experimental/csv.ts");
      return (vu) => createCsvModule((name, build) => data().sharedArray(vu, name, build));
    },
  },
  "k6/experimental/fs": {
    load() {
      const { createFsModule } = require("./experimental/fs.ts") as typeof import("./experimental/fs.ts");
      return (vu) =>
        createFsModule(
          (path) => vu.script.source.readFile(path),
          () => vu.isInit,
        );
    },
  },
  "k6/experimental/redis": { file: "redis.ts" },
  "k6/experimental/streams": {
    load: () => (vu) =>
      (require("./experimental/streams.ts") as typeof import("./experimental/streams.ts")).createStreamsModule(vu.loop),
  },
  "k6/experimental/webcrypto": { load: () => (vu) => ({ crypto: globals().webCryptoOf(vu) }) },
  "k6/experimental/websockets": { load: () => (vu) => vu.require("k6/websockets")["default"] as object },
  "k6/html": {
    load() {
      const { parseHTML } = require("./html/selection.ts") as typeof import("./html/selection.ts");
      return () => ({ parseHTML: (html: string) => parseHTML(html) });
    },
  },
  "k6/http": {
    load: () => (require("./http/module.ts") as typeof import("./http/module.ts")).httpModule,
    isCommon: true,
    blocks: ["batch", "del", "get", "head", "options", "patch", "post", "put", "query", "request"],
  },
  "k6/metrics": {
    load: () => (require("./modules/metrics.ts") as typeof import("./modules/metrics.ts")).metricsModule,
    isCommon: true,
  },
  "k6/net/grpc": { load: () => (require("./grpc/module.ts") as typeof import("./grpc/module.ts")).grpcModule },
  "k6/secrets": {
    load: () => (require("./modules/secrets.ts") as typeof import("./modules/secrets.ts")).secretsModule,
  },
  "k6/timers": { load: () => (require("./modules/timers.ts") as typeof import("./modules/timers.ts")).timersModule },
  "k6/websockets": {
    load: () => (require("./ws/websockets.ts") as typeof import("./ws/websockets.ts")).websocketsModule,
  },
  "k6/ws": { load: () => (require("./ws/ws.ts") as typeof import("./ws/ws.ts")).wsModule, blocks: ["connect"] },
  "k6/x/faker": { load: () => (require("./modules/faker.ts") as typeof import("./modules/faker.ts")).fakerModule },
  "k6/x/mqtt": { file: "mqtt.ts" },
  "k6/x/redis": { file: "redis.ts" },
  "k6/x/sql": { file: "sql.ts" },
  "k6/x/sql/driver/mysql": { file: "sql-driver-mysql.ts" },
  "k6/x/sql/driver/postgres": { file: "sql-driver-postgres.ts" },
  "k6/x/sse": {
    load: () => (require("./modules/sse.ts") as typeof import("./modules/sse.ts")).sseModule,
    blocks: ["open"],
  },
  "k6/x/tcp": { file: "tcp.ts" },
  "loadswarm/script": {
    load: () => (require("./modules/script.ts") as typeof import("./modules/script.ts")).scriptModule,
    blocks: ["blockOn"],
    calls: ["measure"],
  },
};

const data = () => require("./modules/data.ts") as typeof import("./modules/data.ts");
const globals = () => require("./modules/globals.ts") as typeof import("./modules/globals.ts");

/** The modules that a VU provides. Those that are script files are compiled with the script instead. */
export const BUILT_IN_MODULES: readonly string[] = Object.keys(MODULES).filter((name) => MODULES[name]!.load);

/** Returns an empty row for a module that is not built in. */
export function builtInModule(specifier: string): BuiltInModule {
  return Object.hasOwn(MODULES, specifier) ? MODULES[specifier]! : {};
}

/** Returns why a k6 module is unavailable, if it is. Importing it is allowed as long as no running scenario uses it. */
export function absenceOf(specifier: string): "browser" | "extension" | undefined {
  if (BUILT_IN_MODULES.includes(specifier)) return undefined;
  if (/^k6\/(experimental|x)\/browser$/.test(specifier)) return "browser";
  return specifier.startsWith("k6/x/") ? "extension" : undefined;
}
