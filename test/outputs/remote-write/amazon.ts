// Points Amazon's SDK at a service on loopback, and writes the replies of its token service.

import { awsIdentity } from "../../../node/outputs/remote-write/aws-identity.ts";
import { temporaryFolder } from "../../support/cli.ts";

export const HOME = temporaryFolder();

/** The SDK reads `process.env`, so this replaces its variables there. All its addresses lead to `origin`. */
export function identityAt(origin, variables, role) {
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) delete process.env[name];
  Object.assign(process.env, { HOME, AWS_ENDPOINT_URL: origin, AWS_EC2_METADATA_SERVICE_ENDPOINT: origin }, variables);
  return awsIdentity(new URL("/write", origin), process.env, role);
}

export function stsReply(action, id) {
  return `<${action}Response><${action}Result><Credentials><AccessKeyId>${id.replaceAll(">", "&gt;")}</AccessKeyId>
    <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
    </Credentials></${action}Result></${action}Response>`;
}
