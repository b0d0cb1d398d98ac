import type { KeyPermissions } from "./permissions.ts";

/** The credentials and permissions of a call, kept so that it can be checked again when users change. */
export class CallCredentials {
  /** The gRPC method path, such as /etcdserverpb.KV/Put. */
  path = "";
  token = "";
  /** The authenticated user; undefined if there is none. */
  user: string | undefined = undefined;
  /** The user's permissions; undefined means unrestricted. */
  permissions: KeyPermissions | undefined;
  /** The value of `AccessControl.users` when the permissions were last checked. */
  checkedUsers: unknown;
}
