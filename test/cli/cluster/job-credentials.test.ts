// Tests that `job` refuses what is certainly a credential, and nothing else.

import assert from "node:assert/strict";
import { test } from "node:test";
import { certainInSetting, certainInText, hasCredentialInCode } from "../../../node/cli/cluster/certain-credentials.ts";
import { checkNoCredentials, filesWithCredentials } from "../../../node/cli/cluster/job-credentials.ts";

const TOKEN = "4f9a1c77e2b04d5f";

test("a file is kept out of the ConfigMap only if it certainly has a credential", () => {
  for (const [path, text, isRefused] of [
    ["a.yaml", 'capture:\n  token: { json: $.access_token }\nauth:\n  bearer: "{{ token }}"\n', false],
    ["a.js", "get('http://shop.test/a?token='+__ENV.TOKEN+'&x=1')", false],
    ["a.js", "get('/', {credentials:'same-origin', auth: 'digest'})", false],
    ["a.js", "const passwordResetPage = 'reset-password', password = '#password', token = 'access_token';", false],
    ["a.py", '{"Authorization": "Bearer {}".format(t)}; f"http://shop.test/me?token={self.access_token}"', false],
    ["a.js", "new RegExp('token=([a-z0-9]+)')", false],
    ["en.json", '{"password": "Password"}', false],
    [".env", "AUTH=basic\nPASSWORD_MIN=8\n", false],
    ["a.yaml", `auth: { bearer: ${TOKEN} }\n`, true],
    ["a.yaml", "json: { user: ann, password: sunshine }\n", true],
    ["tokens.txt", `${TOKEN}\n`, true],
    ["a.js", `post('/login', 'grant_type=client_credentials&client_secret=${TOKEN}')`, true],
    ["a.js", `get('/', {headers: {"Authorization": "Bearer ${TOKEN}"}})`, true],
    ["a.ts", `const API_TOKEN: string = '${TOKEN}';`, true],
    ["a.js", `const password = __ENV.PW_ADMIN || '${TOKEN}';`, true],
    ["a.py", `os.environ.get("TOKEN", "${TOKEN}")`, true],
    ["a.js", "post('/login', {user:'admin',password:'Mksunshine'})", true],
    ["users.csv", "user,password\nann,password\n", true],
    ...["client.p12", "client.PFX", "trust.jks", "a.keystore"].map((path) => [path, "0", true]),
    ["a.js", "// The login is in client.p12", false],
    ["key.pem", `-----BEGIN PRIVATE KEY-----\n${"M".repeat(20)}`, true],
    ["key.pem", "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED", true],
    ["a.js", "text.startsWith('-----BEGIN PRIVATE KEY-----')", false],
  ]) {
    const found = filesWithCredentials(new Map([[path, Buffer.from(text)]]), { plan: {}, blobs: new Map() });
    assert.deepEqual(found, isRefused ? [path] : [], text);
  }
});

test("an argument or a patch is refused only if it certainly has a credential", () => {
  const withEnv = (variable) => ({ patch: { spec: { containers: [{ name: "publish", env: [variable] }] } } });
  for (const [job, isRefused] of [
    [{ args: ["--env=AUTH=1", "--env=AUTH=basic", "--env=PASSWORD_MIN=8"] }, false],
    [{ patch: { spec: { tolerations: [{ key: "karpenter.k8s.aws/instance-family" }] } } }, false],
    [withEnv({ name: "TOKEN", valueFrom: { secretKeyRef: { name: "shop", key: "oauth2-client-secret" } } }), false],
    [withEnv({ name: "TOKEN", value: TOKEN }), true],
    [{ args: ["--env=DB_PASSWORD=admin"] }, true],
    [{ args: ["--env=AUTH=ann:pw"] }, true],
    [{ args: [`--env=AUTH=${TOKEN}`] }, true],
  ]) {
    const check = () => checkNoCredentials({ name: "a", namespace: "b", args: [], ...job }, []);
    if (isRefused) assert.throws(check, { code: "USAGE" }, JSON.stringify(job));
    else check();
  }
});

test("a value is more readily a credential in a setting than in a text", () => {
  for (const [name, value, inSetting, inText] of [
    ["token", "sunshine", true, false],
    ["token", "sunshine42", true, true],
    ["token", "a1b2c3d4", true, true],
    ["auth", "https://login.test/?token=a1b2c3d4", true, true],
    ["token", "ab12", true, false],
    ["token", "sunshine 42", true, false],
    ["token", "yes", false, false],
    ["token", "999", false, false],
    ["auth", "sunshine42", true, false],
    ["auth", TOKEN, true, true],
    ["password", "rain", true, true],
    ["password", "fog", true, false],
    ["password", "string", true, false],
    ["password", "two words", true, false],
    ["password", "{pw}", true, false],
    ["db", "postgres://app:app@db/shop", true, false],
    ["db", "postgres://app:hunter2@db/shop", true, true],
  ]) {
    const found = [certainInSetting, certainInText].map((rule) => rule(name, value).length > 0);
    assert.deepEqual(found, [inSetting, inText], `${name}=${value}`);
  }
});

test("a login in a URL and a JSON Web Token are found outside of strings too", () => {
  const comments = ["# postgres://app:hunter2@db/shop", "# eyJhbGciOiJub25lIn0.e30.c2ln", "# eyJwYWdlIjoyMzR9"];
  assert.deepEqual(comments.map(hasCredentialInCode), [true, true, false]);
});
