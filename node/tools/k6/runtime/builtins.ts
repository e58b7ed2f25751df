// The table that builds each built-in module for a VU. Every VU has its own objects, because scripts patch them.

import { createRequire } from "node:module";
import { isPackageKey } from "../../../engine/javascript/package-bundle.ts";
import { httpModule } from "./http/module.ts";
import type { BuiltInModule } from "./modules.ts";
import { dataModule, sharedArray } from "./modules/data.ts";
import { executionModule } from "./modules/execution.ts";
import { addGlobals, openablePath, webCryptoOf } from "./modules/globals.ts";
import { k6Module } from "./modules/k6.ts";
import { metricsModule } from "./modules/metrics.ts";
import { addNodeGlobals, packageModule } from "./modules/packages.ts";
import { secretsModule } from "./modules/secrets.ts";
import { timersModule } from "./modules/timers.ts";
import { CAPTURES } from "./program/turns.ts";
import { captureContext } from "./vu/metric-context.ts";
import type { Builtins, Vu } from "./vu/vu.ts";

const require = createRequire(import.meta.url);

/** The modules that few scripts import are loaded on first use. */
const MODULES: Readonly<Record<BuiltInModule, (vu: Vu) => object>> = {
  k6: k6Module,
  "k6/crypto": () => ({ ...(require("./crypto/hashes.ts") as typeof import("./crypto/hashes.ts")).CRYPTO_MODULE }),
  "k6/crypto/x509": () => ({ ...(require("./crypto/x509.ts") as typeof import("./crypto/x509.ts")).X509_MODULE }),
  "k6/data": dataModule,
  "k6/encoding": () => ({ ...(require("./encoding.ts") as typeof import("./encoding.ts")).ENCODING_MODULE }),
  "k6/execution": executionModule,
  "k6/experimental/csv"(vu) {
    const { createCsvModule } = require("./experimental/csv.ts") as typeof import("./experimental/csv.ts");
    return createCsvModule((name, build) => sharedArray(vu.script, name, build));
  },
  "k6/experimental/fs"(vu) {
    const { createFsModule } = require("./experimental/fs.ts") as typeof import("./experimental/fs.ts");
    return createFsModule((path) => vu.script.source.readFile(openablePath(vu, path)));
  },
  "k6/experimental/streams": (vu) =>
    (require("./experimental/streams.ts") as typeof import("./experimental/streams.ts")).createStreamsModule(vu.loop),
  "k6/experimental/webcrypto": (vu) => ({ crypto: webCryptoOf(vu) }),
  "k6/experimental/websockets": (vu) => vu.require("k6/websockets")["default"] as object,
  "k6/html"() {
    const { parseHTML } = require("./html/selection.ts") as typeof import("./html/selection.ts");
    return { parseHTML: (html: string) => parseHTML(html) };
  },
  "k6/http": httpModule,
  "k6/metrics": metricsModule,
  "k6/net/grpc": (vu) => (require("./grpc/module.ts") as typeof import("./grpc/module.ts")).grpcModule(vu),
  "k6/secrets": secretsModule,
  "k6/timers": timersModule,
  "k6/websockets": (vu) => (require("./ws/websockets.ts") as typeof import("./ws/websockets.ts")).websocketsModule(vu),
  "k6/ws": (vu) => (require("./ws/ws.ts") as typeof import("./ws/ws.ts")).wsModule(vu),
  "k6/x/faker": (vu) => (require("./modules/faker.ts") as typeof import("./modules/faker.ts")).fakerModule(vu),
  "k6/x/sse": (vu) => (require("./modules/sse.ts") as typeof import("./modules/sse.ts")).sseModule(vu),
  "loadswarm/script": (vu) => (require("./modules/script.ts") as typeof import("./modules/script.ts")).scriptModule(vu),
};

export const BUILTINS: Builtins = {
  addGlobals(vu) {
    addGlobals(vu);
    if (vu.script.packages !== null) addNodeGlobals(vu);
    if (vu.script.options.keepsMetricContext) CAPTURES.set(vu, () => captureContext(vu));
  },
  moduleOf(specifier, vu) {
    if (isPackageKey(specifier)) return packageModule(specifier, vu);
    if (!Object.hasOwn(MODULES, specifier)) throw new Error(`The module "${specifier}" is not available.`);
    const exports = MODULES[specifier as BuiltInModule](vu);
    return { default: exports, ...exports };
  },
};
