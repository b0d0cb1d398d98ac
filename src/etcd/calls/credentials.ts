import type { KeyPermissions } from "./permissions.ts";

/** The credentials and permissions of a call, kept so that it can be checked again when users change. */
export class CallCredentials {
  /** The method, such as /etcdserverpb.KV/Put. */
  path = "";
  token = "";
  /** The user's permissions; undefined means unrestricted. */
  rights: KeyPermissions | undefined;
  /** The value of the users' change counter at the last check. */
  checkedAt = -1;
}
