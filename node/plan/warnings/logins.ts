// Warns if a plan's broker connections would not each get a login of their own.

import { isInLogin } from "../schedule/identities.ts";
import { plannedVus } from "../schedule/vu-ids.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import type { Plan } from "../types.ts";

export function* sharedLogins(plan: Plan): Generator<Problem> {
  for (const [name, table] of Object.entries(plan.data)) {
    const users = plan.scenarios.filter((scenario) => isInLogin(scenario, table));
    if (users.length === 0) continue;
    const at = { path: ["data", name], atKey: true };
    if (table.order === "unique") {
      const message = "gives every iteration a new row, but a connection logs in only once; use order: per-vu";
      yield { ...at, message };
      continue;
    }
    const rows = table.rowCount ?? table.rows.length;
    const vus = Math.max(...users.map(({ executor }) => plannedVus(executor)));
    if (rows > 0 && vus > rows)
      yield { ...at, message: `has ${rows} rows for the logins of ${vus} VUs, so some VUs log in alike` };
  }
}
