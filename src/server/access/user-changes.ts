import { KvorumError } from "../../base/errors.ts";
import { applyChecked } from "../../engine/state/users/rule-checks.ts";
import { noSuchPassword, UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { ServerContext } from "../context.ts";
import type { Passwords } from "./passwords.ts";
import { errorOfReply, UserConflict } from "./user-store.ts";

/** Creates or changes a user as ACL SETUSER does. Call it within `UserStore.update`. Rejects with KvorumError. */
export async function changeUser(
  server: ServerContext,
  name: string,
  rules: readonly string[],
): Promise<void> {
  const { access, replica } = server;
  // The caller's checks, and the first rules of "default", depend on whether the user exists.
  const condition = replica.store.users.find(name) === undefined ? "NX" : "XX";
  const hashed = await withHashes(server, name, rules);
  const reply = await access.store.write(["KVORUM", "USER", name, condition, ...hashed]);
  if (reply === null) throw new UserConflict();
  if (reply instanceof ReplyError) throw errorOfReply(reply);
}

/** Deletes users, and resolves with how many existed. Call it within `UserStore.update`. Rejects with KvorumError. */
export async function removeUsers({ access }: ServerContext, names: readonly string[]): Promise<number> {
  const reply = await access.store.write(["KVORUM", "DROPUSER", ...names]);
  if (reply instanceof ReplyError) throw errorOfReply(reply);
  return Number(reply);
}

/** Returns the rules to log, which have hashes in place of passwords. Rejects if a rule is invalid. */
async function withHashes(server: ServerContext, name: string, rules: readonly string[]): Promise<string[]> {
  const { access, settings } = server;
  const { passwords } = access;
  // The change would be applied to the stored rules, which are not the ones in effect on this node.
  if (access.configured.provisional?.some((user) => user.name === name))
    throw new KvorumError(
      "ERR",
      "this user is configured on this node but not stored in the cluster; load it first",
    );
  const trial = UserRules.from(
    access.users.get(name)?.rules.text ?? server.replica.store.users.find(name) ?? "",
  );
  const changed: string[] = [];
  // The first change to "default" copies its password from `requirepass`.
  if (name === defaultUser && !access.isDefaultChanged && access.requirepass.isRequired)
    changed.push(
      "resetpass",
      `#${access.requirepass.hash ?? (await passwords.hash(Buffer.from(settings.requirepass)))}`,
    );
  for (const rule of changed) trial.apply(rule);
  for (const rule of rules)
    for (const hashed of await hashRule(passwords, rule, trial.passwords)) {
      const problem = applyChecked(trial, hashed);
      if (problem) throw wrongRule(rule, problem);
      changed.push(hashed);
    }
  const isImplicitlyOpen =
    trial.isOn && trial.needsNoPassword && !rules.some((rule) => /^nopass$/i.test(rule));
  if (
    name === defaultUser &&
    !access.isDefaultChanged &&
    isImplicitlyOpen &&
    access.requirepass.inherited.storedHash
  )
    throw new KvorumError(
      "ERR",
      "this change would remove the requirepass of another member: add a password or nopass to the rules",
    );
  return changed;
}

/** Translates `>password` and `<password` for a user that has `hashes`. Other rules stay unchanged. */
async function hashRule(passwords: Passwords, rule: string, hashes: Iterable<string>): Promise<string[]> {
  const password = Buffer.from(rule.slice(1), "latin1");
  if (rule.startsWith(">"))
    return [`#${(await passwords.find(password, hashes)) ?? (await passwords.hash(password))}`];
  if (!rule.startsWith("<")) return [rule];
  // Concurrent commands can add the same password with different salts, so remove every hash that matches.
  const removals: string[] = [];
  for (const hash of hashes) if (await passwords.find(password, [hash])) removals.push(`!${hash}`);
  if (removals.length === 0) throw wrongRule(rule, noSuchPassword);
  return removals;
}

function wrongRule(rule: string, problem: string): KvorumError {
  return new KvorumError("ERR", `Error in ACL SETUSER modifier '${rule.split("\0", 1)[0]}': ${problem}`);
}
