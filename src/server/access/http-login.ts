import type { IncomingMessage } from "node:http";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { denialOf } from "../../engine/state/users/user.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import type { Stream } from "../../platform/net/net.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import type { ServerContext } from "../context.ts";

/** The credentials of HTTP Basic authentication. */
export interface Login {
  readonly user: string;
  readonly password: Buffer;
}

export function loginOf({ headers }: IncomingMessage): Login | undefined {
  const [, encoded] = /^Basic +([\w+/=]+)$/i.exec(headers.authorization ?? "") ?? [];
  if (encoded === undefined) return undefined;
  // Decode as latin1, which is how user names are stored.
  const text = Buffer.from(encoded, "base64").toString("latin1");
  const [name = "", ...rest] = text.split(":");
  return { user: name === "" ? defaultUser : name, password: Buffer.from(rest.join(":"), "latin1") };
}

/** Whether a request is allowed, unauthenticated ("unknown") or lacks permission. */
export type Access = "allowed" | "unknown" | "forbidden";

/** The header that asks the client for Basic credentials. */
export const loginChallenge = { "www-authenticate": 'Basic realm="kvorum", charset="UTF-8"' } as const;

/**
 * Resolves with the user who sent a request, based on Basic authentication or the client certificate, or with
 * undefined if it is unauthenticated. Rejects with KvorumError if the member cannot tell yet.
 */
export async function senderOf(
  { access }: ServerContext,
  request: IncomingMessage,
  stream: Stream,
): Promise<string | undefined> {
  const login = loginOf(request);
  if (login !== undefined)
    return (await access.checkLogin("http", stream, login.user, login.password)) ? login.user : undefined;
  if (access.userWithoutLogin(stream.certifiedName) === undefined) await access.early.untilUsersKnown();
  return access.userWithoutLogin(stream.certifiedName);
}

/** Whether the sender of a request may read the node's metrics, which requires permission for INFO. */
export async function accessOf(
  server: ServerContext,
  request: IncomingMessage,
  stream: Stream,
): Promise<Access> {
  return permissionOf(server, await senderOf(server, request, stream));
}

/** Like `accessOf`, for a result of `senderOf`. */
export function permissionOf({ access }: ServerContext, name: string | undefined): Access {
  if (name === undefined) return "unknown";
  const user = access.users.get(name);
  return user !== undefined && denialOf(user, info, request, 0) === undefined ? "allowed" : "forbidden";
}

const info = commandNamed("info")!;
const request = encodeArguments([Buffer.from("INFO")]);
