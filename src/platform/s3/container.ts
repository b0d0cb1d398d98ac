import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { exchange } from "../net/http-exchange.ts";
import { connectionError, TransientError } from "./errors.ts";
import type { ContainerIdentity } from "./location.ts";
import { parseKeys, readBody, readToken, type TemporaryKeys } from "./temporary-keys.ts";

/** Requests temporary keys from the agent of ECS or EKS Pod Identity. Rejects with `KvorumError`. */
export async function requestContainerKeys(
  url: URL,
  identity: ContainerIdentity,
  signal: AbortSignal,
): Promise<TemporaryKeys> {
  const token = tokenOf(identity);
  const headers = token === "" ? {} : { authorization: token };
  try {
    // The global HTTP agent may use a proxy, which must receive neither the token nor the keys.
    const options = { headers, signal, timeout: limits.stsIdleMsMax, agent: false };
    const response = await exchange(url, options, undefined);
    const [status, body] = [response.statusCode!, await readBody(response)];
    const keys = status === 200 ? keysIn(body) : undefined;
    if (keys !== undefined) return keys;
    // The message is logged, so it omits the path and the body, which may contain secrets.
    const message = `${url.origin} returned no valid credentials (status ${status}): check the ECS task role or the EKS Pod Identity association`;
    throw status >= 500 || status === 429
      ? new TransientError("ERR", message)
      : new KvorumError("ERR", message);
  } catch (error) {
    throw connectionError(url, error);
  }
}

function tokenOf({ token, tokenFile }: ContainerIdentity): string {
  const variable = `AWS_CONTAINER_AUTHORIZATION_TOKEN${tokenFile === "" ? "" : "_FILE"}`;
  const value = tokenFile === "" ? token : readToken(variable, tokenFile);
  if (/^[ -~]*$/.test(value)) return value;
  throw new KvorumError("ERR", `${variable}: the token must be one line of ASCII characters`);
}

function keysIn(json: string): TemporaryKeys | undefined {
  try {
    const fields = JSON.parse(json) as Record<string, unknown>;
    return parseKeys((name) => fields[name], "Token");
  } catch {
    return undefined;
  }
}
