import { defaultUser } from "../../engine/state/users/users.ts";
import type { Login } from "./http-login.ts";

/**
 * Returns the token with which a user logs in at the REST port. It encodes the name and the password, so every member
 * can check it without stored state, and it is valid exactly as long as that password.
 */
export function restTokenOf({ user, password }: Login): string {
  return `kvorum.${Buffer.from(user, "latin1").toString("base64url")}.${password.toString("base64url")}`;
}

/** Decodes a token, given with one character per byte. Any other text is the password of the default user. */
export function loginOfToken(token: string): Login {
  const [, user, password] = /^kvorum\.([\w-]+)\.([\w-]*)$/.exec(token) ?? [];
  return user === undefined
    ? { user: defaultUser, password: Buffer.from(token, "latin1") }
    : {
        user: Buffer.from(user, "base64url").toString("latin1"),
        password: Buffer.from(password!, "base64url"),
      };
}
