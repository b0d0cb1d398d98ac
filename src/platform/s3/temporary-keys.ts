import type { IncomingMessage } from "node:http";
import { limits } from "../../base/limits.ts";
import { systemFiles } from "../disk/files.ts";
import { TransientError } from "./errors.ts";
import type { S3Keys } from "./location.ts";

export interface TemporaryKeys extends S3Keys {
  readonly expiresAtMs: number;
}

/** Reads the token file that `variable` names. Call it for each request, because Kubernetes rotates the file. */
export function readToken(variable: string, path: string): string {
  try {
    const token = systemFiles.readText(path, limits.stsMessageBytesMax).trim();
    if (token === "") throw new Error(`${path} is empty`);
    return token;
  } catch (error) {
    // The file may be in the middle of a rotation.
    throw new TransientError("ERR", `${variable}: ${(error as Error).message}`, { cause: error });
  }
}

/** Reads the response of a credentials service. Resolves with "" if it is too large to be valid. */
export async function readBody(response: IncomingMessage): Promise<string> {
  let body = "";
  for await (const chunk of response.setEncoding("utf8")) {
    body += chunk;
    if (body.length > limits.stsMessageBytesMax) return "";
  }
  return body;
}

/** Returns the keys in the fields of a response, or undefined if a field is missing or invalid. */
export function parseKeys(fieldOf: (name: string) => unknown, tokenField: string): TemporaryKeys | undefined {
  const [keyId, secret, sessionToken, expiration] = [
    "AccessKeyId",
    "SecretAccessKey",
    tokenField,
    "Expiration",
  ]
    .map(fieldOf)
    .map((value) => (typeof value === "string" ? value.trim() : ""));
  const expiresAtMs = Date.parse(expiration!);
  if (!keyId || !secret || !sessionToken || Number.isNaN(expiresAtMs)) return undefined;
  return { keyId, secret, sessionToken, expiresAtMs };
}
