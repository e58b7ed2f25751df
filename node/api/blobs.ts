// Defines the routes that upload a file of a plan, and those that say what an agent has already.

import type { Readable } from "node:stream";
import type { FastifyInstance } from "fastify";
import type { Agent } from "../agent/agent.ts";
import type { Draft } from "../agent/files/blob-store.ts";
import { usageError } from "../common/errors.ts";
import { orElse } from "../common/or-else.ts";
import { LIMITS } from "../plan/defaults.ts";
import type { BlobRef } from "../plan/types.ts";

/** An upload that pauses for this long is aborted, because the memory reserved for it may be needed by runs. */
const MAX_PAUSE_MS = 30_000;

const PARAMS = {
  type: "object",
  properties: { sha256: { type: "string", pattern: "^[0-9a-f]{64}$", description: "The SHA-256 of the body" } },
} as const;

const FILES = {
  type: "object",
  required: ["files"],
  properties: {
    files: {
      type: "array",
      maxItems: LIMITS.files,
      items: {
        type: "object",
        required: ["sha256", "sizeBytes"],
        properties: { sha256: PARAMS.properties.sha256, sizeBytes: { type: "integer" } },
      },
    },
  },
} as const;

export function holdingRoutes(server: FastifyInstance, agent: () => Agent): void {
  server.post<{ Body: { files: BlobRef[] } }>(
    "/api/v1/blobs/missing",
    {
      schema: { summary: "List the files that must be uploaded, and keep the others for ten minutes", body: FILES },
      // The server passes every body on as text. The schema refuses one that is no JSON.
      preValidation: async (request) => void (request.body = orElse(() => JSON.parse(String(request.body)), null)),
    },
    async ({ body: { files } }) => {
      const { store } = await agent().support();
      return { missing: files.filter((file) => !store.renew(file)).map(({ sha256 }) => sha256) };
    },
  );
  server.get<{ Params: { program: string } }>(
    "/api/v1/programs/:program",
    { schema: { summary: "List what is installed beside this agent's `jmeter` or `python`" } },
    async ({ params: { program } }) => {
      const installed = await (await agent().support()).installed(program);
      if (installed !== null) return { installed };
      throw usageError(`this agent has no program ${JSON.stringify(program)}`, "start it with the flag of that name");
    },
  );
}

/**
 * Registers the upload route, whose body goes straight into the agent's store. `server` must be a separate Fastify scope,
 * because this removes its body parsers.
 */
export function blobRoutes(server: FastifyInstance, agent: () => Agent): void {
  server.removeAllContentTypeParsers();
  server.addContentTypeParser("*", (_request, _body, done) => done(null));
  server.put<{ Params: { sha256: string } }>(
    "/api/v1/blobs/:sha256",
    { schema: { summary: "Upload a file that a plan lists under `files`, before the plan", params: PARAMS } },
    async ({ params: { sha256 }, headers, raw }, reply) => {
      if (headers["content-length"] === undefined) {
        const hint = "send the file with a Content-Length, as `curl -T FILE` does";
        return reply.code(411).send({ error: "the upload does not state its size", code: "USAGE", hint });
      }
      const file = { sha256, sizeBytes: Number(headers["content-length"]) };
      const support = await agent().support();
      const draft = support.store.draft(file);
      if (!(await receive(raw, draft))) {
        const hint = "name the file by the SHA-256 of its bytes, which `sha256sum FILE` prints";
        throw usageError(`the body does not have the SHA-256 ${sha256}`, hint);
      }
      await support.share(file);
      return reply.code(201).send(file);
    },
  );
}

/** Streams the body into `draft`, an unfinished file in the store. Resolves to true if the hash is as expected. */
export async function receive(body: Readable, draft: Draft): Promise<boolean> {
  const paused = setTimeout(() => body.destroy(), MAX_PAUSE_MS);
  try {
    for await (const chunk of body) {
      draft.append(chunk);
      paused.refresh();
    }
    return draft.finish();
  } finally {
    clearTimeout(paused);
    draft.discard();
  }
}
