// Tells the load engine how to run gRPC calls.

import { createRequire } from "node:module";
import { valid } from "../../plan/syntax/read-result.ts";
import { callOptionsOf, settingsOf } from "../http-options.ts";
import type { Row } from "../row.ts";

const require = createRequire(import.meta.url);

export const ROW: Row<"grpc"> = {
  hasHttpUrl: true,
  usesCookies: false,
  compile(step, { scenario, protos }) {
    const expectedCodes = step.checks.find((check) => check.kind === "status")?.grpc;
    const http = callOptionsOf(settingsOf(scenario, true));
    const { message } = step;
    if (protos!.isReflected(step.grpc)) {
      const settings = { ...message?.settings, reflectedFor: protos };
      return {
        settingsOf: () => ({ http, expectedCodes, message: { awaitsReply: true, settings } }),
        preload: () => void require("./reflected-call.ts"),
      };
    }
    const rpc = valid(protos!.find(step.grpc));
    return {
      settingsOf: () => ({ rpc, http, expectedCodes, ...(message === undefined ? {} : { message }) }),
      preload() {
        rpc.request.prepare();
        rpc.response.prepare();
      },
    };
  },
  loadDriver(host) {
    const { GrpcDriver } = require("./driver.ts") as typeof import("./driver.ts");
    return new GrpcDriver(host.driverOf("http").clientOf({ version: 2 }));
  },
  toStub: null,
};
