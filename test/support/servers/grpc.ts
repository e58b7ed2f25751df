// Starts the official gRPC server for Python on loopback. grpc-server.py says what it serves.
// Needs: grpc

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { descriptorOf } from "../../../node/loader/files/proto-descriptor.ts";
import { readProtos } from "../../../node/loader/files/proto-files.ts";

/** The tests use Debian's Python, which has python3-grpcio, even if another Python comes first in the PATH. */
const PYTHON = "/usr/bin/python3";
/** Debian has no package of the reflection service, so pip installs grpcio-reflection here. */
const REFLECTION = join(homedir(), ".cache/loadswarm-grpc");
const SUPPORT = dirname(import.meta.dirname);

export const TEST_PROTO = join(SUPPORT, "protos/test.proto");

const isMissing =
  spawnSync(PYTHON, ["-c", "import grpc, google.protobuf"]).status !== 0 ||
  spawnSync("protoc", ["--version"]).status !== 0 ||
  !existsSync(join(REFLECTION, "grpc_reflection"));
export const skip =
  isMissing &&
  process.env["CI"] === undefined &&
  "gRPC for Python, its reflection or protoc is missing (see .ci/install)";

/** Returns the `protos` of a published plan that calls these methods of `test.Test`. */
export function protosFor(...methods: string[]) {
  const disk = { read: (file) => readFileSync(file, "utf8"), find: (file) => (existsSync(file) ? file : null) };
  const names = methods.map((method) => `test.Test/${method}`);
  return descriptorOf(readProtos([TEST_PROTO], SUPPORT, disk), names);
}

/** With `tls`, the certificate is also the authority for the certificates that clients must present. */
export async function startGrpc(options: { reflection?: "v1" | "v1alpha"; tls?: { key: string; cert: string } } = {}) {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-grpc-"));
  const descriptors = join(folder, "test.protoset");
  execFileSync("protoc", ["--include_imports", `-o${descriptors}`, `-I${dirname(TEST_PROTO)}`, "test.proto"]);
  const child = spawn(PYTHON, [join(SUPPORT, "grpc-server.py"), JSON.stringify({ ...options, descriptors })], {
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...process.env, PYTHONPATH: REFLECTION, GRPC_VERBOSITY: "NONE" },
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const address = `127.0.0.1:${Number((await lines.next()).value)}`;
  return {
    address,
    origin: `${options.tls === undefined ? "http" : "https"}://${address}`,
    protoset: descriptors,
    /** Resolves to counts such as `calls` and `received`. The metadata `tenant` and a blank go before each name. */
    async counts(): Promise<Record<string, number>> {
      child.stdin.write("\n");
      return JSON.parse((await lines.next()).value);
    },
    kill: () => void child.kill("SIGKILL"),
    [Symbol.dispose]() {
      child.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
