// Defines the routes that validate and start a URL, a plan or a script that is uploaded together with its files.

import { createReadStream } from "node:fs";
import { join } from "node:path";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { Agent } from "../../agent/agent.ts";
import { type LoadedUpload, MAX_UPLOAD_BYTES, type Validation } from "../../common/console-api.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Upload, UploadLoader } from "../../loader/upload/load-upload.ts";
import { userOf } from "../access/user.ts";
import { receive } from "../blobs.ts";
import { idempotencyKeyOf, KEY_HEADERS } from "../idempotency.ts";
import { publishedBody } from "../runs.ts";
import { scriptRefusalOf } from "./status.ts";

/** Registers the upload routes. `server` must be a separate Fastify scope, because this removes its body parsers. */
export function uploadRoutes(server: FastifyInstance, agent: () => Agent): void {
  server.removeAllContentTypeParsers();
  server.addContentTypeParser("*", (_request, _body, done) => done(null));
  let loading: Promise<UploadLoader> | undefined;
  const loader = () =>
    (loading ??= import("../../loader/upload/load-upload.ts").then(({ UploadLoader }) => new UploadLoader()));

  const validate = "Check a URL, or a plan or script with its files, and describe its load";
  server.post("/api/v1/validate", { schema: { summary: validate } }, async (request, reply): Promise<Validation> => {
    const upload = await uploadOf(request, reply, agent());
    const { document: _document, blobs: _blobs, ...validation } = await (await loader()).load(upload);
    return validation;
  });

  const start = "Start a run from a URL, or from a plan or script with its files";
  server.post("/api/v1/start", { schema: { summary: start, headers: KEY_HEADERS } }, async (request, reply) => {
    if (agent().asksOperators)
      throw new LoadswarmError(
        "KEY_MISSING",
        "this agent only runs plans that an operator has signed, and an upload has no signature",
        "publish with an operator's key: loadswarm run PLAN --to URL --operator-key FILE",
      );
    const upload = await uploadOf(request, reply, agent());
    const loaded = await (await loader()).load(upload, (valid, folder) => storeFiles(agent(), valid, folder));
    if (!loaded.ok) return reply.code(422).send({ error: "the run was not started", faults: loaded.faults });
    const published = await agent().commands.publish(
      loaded.document!,
      idempotencyKeyOf(request),
      null,
      [],
      userOf(request),
    );
    if (published.ok) return reply.code(201).send(publishedBody(agent(), published));
    // Drop the line and column numbers: they refer to the plan as generated from the upload, not to the user's file.
    const faults = published.faults.map(({ message }) => ({ message }));
    return reply.code(422).send({ error: "the run was not started", faults });
  });
}

async function uploadOf({ headers, raw }: FastifyRequest, reply: FastifyReply, agent: Agent): Promise<Upload> {
  const { "content-type": contentType = "", "content-length": length } = headers;
  if (!/^multipart\/form-data\b/i.test(contentType) || length === undefined) {
    const hint = "send it as `curl -F source=plan.yaml -F file=@plan.yaml` does";
    throw usageError("the body must be multipart/form-data with a Content-Length", hint);
  }
  if (Number(length) > MAX_UPLOAD_BYTES) {
    const message = `the upload is larger than ${MAX_UPLOAD_BYTES / 2 ** 20} MiB`;
    throw new LoadswarmError("PLAN_TOO_LARGE", message, "use `loadswarm run --to`, which takes larger files");
  }
  const gone = new AbortController();
  reply.raw.once("close", () => gone.abort());
  const { programs } = (await agent.support()).scripts;
  const zones = [...new Set(agent.members().map(({ zone }) => zone))];
  return { body: raw, contentType, signal: gone.signal, scriptRefusal: await scriptRefusalOf(agent), programs, zones };
}

async function storeFiles(agent: Agent, { blobs = [] }: LoadedUpload, folder: string): Promise<void> {
  const support = await agent.support();
  for (const file of blobs) {
    const draft = support.store.draft(file);
    await receive(createReadStream(join(folder, file.sha256)), draft);
    await support.share(file);
  }
}
