import { parseOrThrow } from "../../../loader/files/plan-file.ts";

function read(input, context) {
  context.needScripts();
  const [users, target] = input.text().trim().split(" ");
  const document = { name: "ping", target, ping: Number(users) };
  return { loaded: parseOrThrow(JSON.stringify(document), input.name, null), document };
}

export const sources = [
  {
    kind: "ping",
    noun: () => "a ping file",
    options: [],
    recognises: (input) => input.name.endsWith(".ping"),
    module: async () => ({ read }),
  },
];
