import type { Rights } from "./rights.ts";

/** By what a call was let in, so that it can be checked again when users change. */
export class Pass {
  /** The method, such as /etcdserverpb.KV/Put. */
  path = "";
  token = "";
  /** What the user may do; undefined: everything. */
  rights: Rights | undefined;
  /** The count of changes of users at the last check. */
  checkedAt = -1;
}
