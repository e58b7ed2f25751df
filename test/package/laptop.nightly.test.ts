// Runs laptop/main.ts, which the workflow of pull requests runs on macOS and Windows.

import { it } from "node:test";
import { npmRun } from "../support/cli.ts";

it("the installed package sends the same alone, with --agents and with --to", () => npmRun("laptop"));
