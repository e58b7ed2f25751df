// `loadswarm target` runs the demo target until the process receives a signal.

import { parseAddress, redisFromEnv, type RedisOptions } from "../../../examples/target/options.ts";
import { RedisAuthError } from "../../../examples/target/redis.ts";
import { startTarget } from "../../../examples/target/target.ts";
import { EXIT, LoadswarmError, invalidConfig, usageError } from "../../common/errors.ts";
import type { Invocation } from "../invocation.ts";

export async function command({ values, io }: Invocation<"target">): Promise<number> {
  const address = parseAddress(values.listen);
  if (address === null) {
    throw usageError(`--listen: "${values.listen}" is not HOST:PORT`, "For example: --listen 127.0.0.1:8080");
  }
  const redis = redisOf(io.env);
  const interrupted = Promise.withResolvers<void>();
  const undo = io.onInterrupt(() => interrupted.resolve());
  const target = await startTarget({
    ...address,
    latencyMs: values.latency,
    jitterMs: values.jitter,
    errorRate: values["error-rate"],
    sinkPort: values["sink-port"],
    grpcPort: values["grpc-port"],
    redis,
  }).catch((error: NodeJS.ErrnoException) => {
    undo();
    if (error instanceof RedisAuthError) {
      const hint = "Set REDIS_PASSWORD to the server's password, or unset it if the server has none.";
      throw invalidConfig(error.message, hint, error);
    }
    if (error.code !== "EADDRINUSE" && error.code !== "EADDRNOTAVAIL" && error.code !== "EACCES") throw error;
    const hint = "Choose another address with --listen, --sink-port or --grpc-port. Port 0 picks a free port.";
    throw new LoadswarmError("ADDRESS_IN_USE", `the target cannot listen: ${error.message}`, hint, error);
  });
  io.stdout.write(`target listening on ${target.url}\n`);
  if (target.sinkPort !== null) io.stdout.write(`tcp and udp sink on port ${target.sinkPort}\n`);
  if (target.grpcPort !== null) io.stdout.write(`grpc on port ${target.grpcPort}\n`);
  if (target.warning !== null) io.stderr.write(`warning: ${target.warning}\n`);
  await interrupted.promise;
  undo();
  await target.close();
  return EXIT.pass;
}

function redisOf(env: Parameters<typeof redisFromEnv>[0]): RedisOptions | null {
  try {
    return redisFromEnv(env);
  } catch (cause) {
    const hint = "For example: REDIS_PORT=6380 REDIS_SSL=true";
    throw invalidConfig((cause as Error).message, hint, cause);
  }
}
