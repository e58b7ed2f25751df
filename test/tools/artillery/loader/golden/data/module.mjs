import { readFile } from "node:fs/promises";
import { shout } from "./lib/words.cjs";

const prices = await readFile(new URL("prices.csv", import.meta.url), "utf8");

export async function logIn(context) {
  const response = await fetch(`${context.vars.target}/login`, { method: "POST", body: "me", headers: FETCH_HEADERS });
  context.vars.token = shout((await response.json()).token);
}

export async function authorise(request, context) {
  await new Promise((resolve) => setTimeout(resolve, 5));
  request.headers = { authorization: `Bearer ${context.vars.token}`, "x-size": prices.length };
}

export async function remember(request, response, context) {
  context.vars.owner = JSON.parse(response.body).owner;
}

export async function close(context) {
  context.vars.last = `${context.vars.token} closed`;
}

const FETCH_HEADERS = { "accept-encoding": "gzip", "accept-language": "en", "user-agent": "hook" };
