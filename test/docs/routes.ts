// Describes the routes of the HTTP API from the OpenAPI document that it serves.

import { serveApi } from "../../node/api/server.ts";
import "../../node/tools/table.ts";
import { code, listOf, sentence, table } from "./markdown.ts";

export async function routeTable(): Promise<string> {
  const config = {
    guard: { allow: [] },
    apiAccess: { tokenFile: null, tls: null, hosts: [] },
    logLevel: "silent",
    name: "",
    node: "",
  };
  const { server } = await serveApi({ host: "127.0.0.1", port: 0 }, () => null, config);
  const { paths } = server.swagger();
  await server.close();
  const rows = Object.keys(paths)
    .toSorted()
    .flatMap((path) => Object.entries(paths[path]).map(([method, route]) => rowOf(method, path, route)));
  // Routes with the same purpose share a row.
  const purposes = [...Map.groupBy(rows, ([, purpose]) => purpose)];
  return table(
    ["Route", "Purpose"],
    purposes.map(([purpose, all]) => [all.map(([route]) => route).join(", "), purpose]),
  );
}

function rowOf(method: string, path: string, { summary, parameters = [], responses }): string[] {
  const query = parameters
    .filter((parameter) => parameter.in === "query")
    .map(({ name, schema }) => code(schema.enum ? `${name}=${schema.enum.join("|")}` : name));
  const [status] = Object.keys(responses);
  const texts = [summary, query.length > 0 && `takes ${listOf(query)}`, Number(status) > 200 && `returns ${status}`];
  return [code(`${method.toUpperCase()} ${path}`), texts.filter(Boolean).map(sentence).join(" ")];
}
