import { ReplyError } from "../../protocol/reply.ts";
import { isUnsupported } from "../cluster-keys.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import type { ImportReport } from "../report.ts";
import {
  type Accounts,
  hasRequirepass,
  noAccounts,
  requirepass,
  rolesIn,
  shown,
  usersIn,
} from "./accounts.ts";

/** Reads the users of all nodes of a source. Reports users that cannot be read, or that differ between nodes. */
export async function accountsOfRedis(source: RedisSource, report: ImportReport): Promise<Accounts> {
  const [, major, minor] = /^redis_version:(\d+)\.(\d+)/m.exec(source.info) ?? [];
  if (Number(major) < 6) return noAccounts;
  // Redis 6.0 has no channel permissions: each user may use all channels.
  const implied = major === "6" && minor === "0" ? ["allchannels"] : [];
  const users = new Map<string, readonly string[]>();
  const conflicts = new Set<string>();
  for (const reply of await source.callNodes(["ACL", "LIST"])) {
    if (reply instanceof ReplyError) {
      if (!(source.isKvorum && isUnsupported(reply)))
        report.skip(`the users: allow ACL LIST in the source, or use --no-users (${reply.message})`);
      return noAccounts;
    }
    for (const [name, listed] of usersIn(reply)) {
      const rules = [...listed, ...implied];
      if (users.has(name) && users.get(name)!.toSorted().join(" ") !== rules.toSorted().join(" "))
        conflicts.add(name);
      users.set(name, rules);
    }
  }
  for (const name of conflicts) {
    report.addNamed("user", "users that differ between the nodes of the source", shown(name));
    users.delete(name);
  }
  if (
    source.isKvorum &&
    users.get("default")?.includes("nopass") &&
    hasRequirepass(await source.call(0, requirepass))
  )
    report.notes.push(
      "user default: the source's requirepass is a setting of its nodes, and is not copied; set requirepass on each node of the cluster that does not have it yet",
    );
  const roles = source.isKvorum ? await source.call(0, ["ETCD", "ROLES"]) : [];
  // Ignore an error from ETCD ROLES: users whose roles are missing are reported during the transfer.
  return { users, roles: rolesIn(roles instanceof ReplyError ? [] : roles), hasPasswords: true };
}
