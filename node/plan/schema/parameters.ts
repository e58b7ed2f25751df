// Defines the schema of the query parameters, credentials and cookies of a request.

import { LIMITS } from "../defaults.ts";
import {
  choice,
  dictionary,
  exactlyOne,
  flag,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  orMap,
  readMatch,
  readScalar,
  struct,
} from "../syntax/schema-kit.ts";
import { TOKEN } from "./expect.ts";
import { operand, scalarJson } from "./matcher.ts";
import { readHeaderValue, readScalarTemplate, readTemplate } from "./step.ts";

const VALUE = operand(readScalar, scalarJson, "The value, as a template.");
const VALUES = list("The values of a parameter that is repeated.", VALUE, 1, 1_000);

export const QUERY = dictionary(
  "Parameters that are percent-encoded and added to the URL. The values are templates, and a list repeats the name.",
  readTemplate(LIMITS.nameLength),
  orList("A value or a list of values.", VALUE, VALUES),
  { min: 1, max: 100 },
);

const FIELD = leaf(
  readScalarTemplate,
  scalarJson,
  "The field value, as a template. Variable values are percent-encoded.",
);
const FIELDS = list("The values of a field that is repeated.", FIELD, 1, 1_000);

export const FORM = dictionary(
  "Form fields, sent as `application/x-www-form-urlencoded`. Names and values are templates, and a list repeats the name.",
  readTemplate(LIMITS.nameLength),
  orList("A value or a list of values.", FIELD, FIELDS),
  { min: 1, max: 100 },
);

const ACCOUNT = {
  username: leaf(readScalarTemplate, scalarJson, "The user name, as a template."),
  password: leaf(readScalarTemplate, scalarJson, "The password, as a template."),
};
const CREDENTIALS = struct(
  "Exactly one of basic, bearer, digest.",
  {
    basic: optional(struct("Basic authentication (RFC 7617).", ACCOUNT)),
    bearer: optional(leaf(readHeaderValue, scalarJson, "The bearer token, as a template.")),
    digest: optional(struct("Digest authentication (RFC 7616), for HTTP requests only.", ACCOUNT)),
  },
  exactlyOne(["basic", "bearer", "digest"]),
);
const NONE = oneOf(["none"], "The request is sent without the `auth` of `defaults`.");

export const AUTH = choice(
  "Sets the header `authorization`: `{ bearer: TOKEN }`, `{ basic: { username, password } }`, the same with " +
    "`digest`, or `none`. The values are templates.",
  [CREDENTIALS, NONE],
  (input) => (input === "none" ? NONE : CREDENTIALS),
);

const COOKIE_VALUE = leaf(readScalarTemplate, scalarJson, "The value of the cookie, as a template.");
const COOKIE = struct("A cookie that is sent only below a path.", {
  value: COOKIE_VALUE,
  path: leaf(readMatch(/^\/[!-:<-z]{0,1000}$/, "a path such as /api"), { type: "string" }, "The path of the cookie."),
});

export const COOKIES = dictionary(
  "Cookies to put into the VU's jar before the request, each as a template or as `{ value, path }`.",
  readMatch(TOKEN, "the name of a cookie"),
  orMap("A value, or `{ value, path }`.", COOKIE_VALUE, COOKIE),
  { min: 1, max: 50 },
);

export const USES_DEFAULTS = flag(
  "If false, the step gets no `headers`, `query` or `auth` from `defaults`. Default: `true`.",
);
