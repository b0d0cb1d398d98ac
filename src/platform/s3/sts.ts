import type { IncomingMessage } from "node:http";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemFiles } from "../disk/files.ts";
import { textBody } from "./body.ts";
import { connectionError, parseError, TransientError } from "./errors.ts";
import { exchange } from "./exchange.ts";
import type { S3Keys, WebIdentity } from "./location.ts";
import { valuesOf } from "./xml.ts";

export interface TemporaryKeys extends S3Keys {
  readonly expiresAtMs: number;
}

/**
 * Exchanges a web identity token for temporary keys at the Security Token Service. Reads the token file each
 * time, because Kubernetes rotates it. Rejects with `KvorumError`.
 */
export async function assumeRole(
  url: URL,
  identity: WebIdentity,
  signal: AbortSignal,
): Promise<TemporaryKeys> {
  const token = readToken(identity.tokenFile);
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
    const xml = await readBody(response, url);
    if (response.statusCode === 200) return keysIn(xml, url);
    const { text, isTransient } = parseError(response.statusCode!, xml, advice);
    // The message is logged, and a server may quote the token.
    const message = `${url.origin} refuses the role ${identity.roleArn}: ${text.replaceAll(token, "[token]")}`;
    throw isTransient ? new TransientError("ERR", message) : new KvorumError("ERR", message);
  } catch (error) {
    throw connectionError(url, error);
  }
}

function readToken(path: string): string {
  try {
    const token = systemFiles.readText(path, limits.stsMessageBytesMax).trim();
    if (token === "") throw new Error(`${path} is empty`);
    return token;
  } catch (error) {
    // The file may be in the middle of a rotation.
    throw new TransientError("ERR", `AWS_WEB_IDENTITY_TOKEN_FILE: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

async function readBody(response: IncomingMessage, url: URL): Promise<string> {
  let xml = "";
  for await (const chunk of response.setEncoding("utf8")) {
    xml += chunk;
    if (xml.length > limits.stsMessageBytesMax) throw invalidResponse(url);
  }
  return xml;
}

function keysIn(xml: string, url: URL): TemporaryKeys {
  const field = (name: string): string => {
    const value = valuesOf(xml, name)[0]?.trim();
    if (!value) throw invalidResponse(url);
    return value;
  };
  const expiresAtMs = Date.parse(field("Expiration"));
  if (Number.isNaN(expiresAtMs)) throw invalidResponse(url);
  return {
    keyId: field("AccessKeyId"),
    secret: field("SecretAccessKey"),
    sessionToken: field("SessionToken"),
    expiresAtMs,
  };
}

function invalidResponse(url: URL): KvorumError {
  return new KvorumError(
    "ERR",
    `${url.origin} returned no valid credentials: set AWS_ENDPOINT_URL_STS to an STS server`,
  );
}

const advice: Readonly<Record<string, string>> = {
  AccessDenied: "check AWS_ROLE_ARN and the role's trust policy",
  ExpiredTokenException: "check that the token in AWS_WEB_IDENTITY_TOKEN_FILE is rotated",
  InvalidIdentityToken: "check the token's audience and the account's OIDC provider",
};
