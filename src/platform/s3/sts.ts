import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { exchange } from "../net/http-exchange.ts";
import { textBody } from "./body.ts";
import { connectionError, parseError, TransientError } from "./errors.ts";
import type { WebIdentity } from "./location.ts";
import { parseKeys, readBody, readToken, type TemporaryKeys } from "./temporary-keys.ts";
import { valuesOf } from "./xml.ts";

/** Exchanges a web identity token for temporary keys at the Security Token Service. Rejects with `KvorumError`. */
export async function assumeRole(
  url: URL,
  identity: WebIdentity,
  signal: AbortSignal,
): Promise<TemporaryKeys> {
  const token = readToken("AWS_WEB_IDENTITY_TOKEN_FILE", identity.tokenFile);
  const form = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: identity.roleArn,
    RoleSessionName: identity.sessionName,
    WebIdentityToken: token,
  });
  const body = await textBody(form.toString());
  const headers = { ...body.headers, "content-type": "application/x-www-form-urlencoded" };
  try {
    const response = await exchange(
      url,
      { method: "POST", headers, signal, timeout: limits.stsIdleMsMax },
      body,
    );
    const xml = await readBody(response);
    if (response.statusCode === 200) return keysIn(xml, url);
    const { text, isTransient } = parseError(response.statusCode!, xml, advice);
    // The message is logged, and a server may quote the token.
    const message = `${url.origin} refuses the role ${identity.roleArn}: ${text.replaceAll(token, "[token]")}`;
    throw isTransient ? new TransientError("ERR", message) : new KvorumError("ERR", message);
  } catch (error) {
    throw connectionError(url, error);
  }
}

function keysIn(xml: string, url: URL): TemporaryKeys {
  const keys = parseKeys((name) => valuesOf(xml, name)[0], "SessionToken");
  if (keys !== undefined) return keys;
  throw new KvorumError(
    "ERR",
    `${url.origin} returned no valid credentials: set AWS_ENDPOINT_URL_STS to an STS server`,
  );
}

const advice: Readonly<Record<string, string>> = {
  AccessDenied: "check AWS_ROLE_ARN and the role's trust policy",
  ExpiredTokenException: "check that the token in AWS_WEB_IDENTITY_TOKEN_FILE is rotated",
  InvalidIdentityToken: "check the token's audience and the account's OIDC provider",
};
