// Defines the routes of the console form that starts a locustfile. Only the agent of `loadswarm locust` has them.

import type { FastifyInstance } from "fastify";
import * as v from "valibot";
import { usageError } from "../../common/errors.ts";
import type { LocustFormHandler } from "../../common/locust-form.ts";
import { idempotencyKeyOf, KEY_HEADERS } from "../idempotency.ts";

const FILLED = v.pipe(
  v.string(),
  v.parseJson(),
  v.strictObject({
    fields: v.strictObject({ vus: v.string(), "spawn-rate": v.string(), target: v.string(), duration: v.string() }),
    classes: v.array(v.string()),
    options: v.record(v.string(), v.unknown()),
  }),
);

export function locustfileRoutes(server: FastifyInstance, handler: LocustFormHandler): void {
  server.get("/api/v1/locustfile", { schema: { hide: true } }, async () => handler.form);
  const runsByKey = new Map<string, Promise<string>>();
  server.post("/api/v1/locustfile", { schema: { hide: true, headers: KEY_HEADERS } }, async (request, reply) => {
    const filled = v.safeParse(FILLED, request.body);
    if (!filled.success) throw usageError("the body is not the console's form", "reload the page");
    const key = idempotencyKeyOf(request);
    if (key === null) return reply.code(201).send({ run: await handler.start(filled.output) });
    // Combine the idempotency key with the form's values. The console reuses its key until a run starts, even if the
    // user has edited the form in between.
    const attempt = JSON.stringify([key, filled.output]);
    const starting = runsByKey.getOrInsertComputed(attempt, () => handler.start(filled.output));
    starting.catch(() => runsByKey.delete(attempt));
    return reply.code(201).send({ run: await starting });
  });
}
