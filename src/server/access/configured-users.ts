import { createHash } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { aclFileRows } from "../../engine/state/stored-settings.ts";
import { withoutUnenforced } from "../../engine/state/users/rule-checks.ts";
import { UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultUser, roleMark } from "../../engine/state/users/users.ts";
import { replaceTextFile, syncTextFile } from "../../log/replace-file.ts";
import type { Timer } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { type CallArgument, catchUp } from "../../replica/caller.ts";
import { type HeldClient, WaitList } from "../../replica/hold.ts";
import { type ConfiguredUser, loadAclFile, readAclFile } from "../../settings/acl-file.ts";
import type { ServerContext } from "../context.ts";
import { errorOfReply } from "./user-store.ts";

/** How long clients wait at startup for the configured users to be stored. */
const holdMsMax = 5_000;
const retryMs = 1_000;
/** Makes KVORUM LOADUSERS unconditional. */
const anyFingerprint = "*";

/** A change of one user: its name, and its new rules or "" to delete it. */
type Change = readonly [name: string, rules: string];

/**
 * Stores the users of `aclfile`, or of the `user` lines in a redis.conf, in the cluster, and implements ACL LOAD
 * and ACL SAVE.
 *
 * The cluster records a fingerprint of the users that it loaded last, and of those that each member has. At
 * startup, a member loads its users only if the cluster has never loaded any, or if its own have changed. A
 * restart therefore does not undo ACL SETUSER, and a member with an outdated file cannot restore a revoked password.
 *
 * A crash must not make the file look edited. So a file is synced before its fingerprint is recorded, and ACL SAVE
 * records the fingerprints of both the old and the new file before it replaces one with the other.
 */
export class ConfiguredUsers {
  /** Whether clients have to wait, because this member has not yet decided whether to load its users. */
  isStarting: boolean;
  readonly #server: ServerContext;
  /** The users of the startup configuration, until they have been stored or skipped. */
  #pending: readonly ConfiguredUser[] | undefined;
  /** The configured user `default`, unless the cluster has loaded this member's users. */
  #ownDefault: readonly ConfiguredUser[] | undefined;
  /** The scrypt hashes of a load that has not succeeded yet, so that a retry does not compute them again. */
  readonly #unstoredHashes = new Map<string, string>();
  readonly #held: WaitList;
  #holdTimer: Timer | undefined;
  /** The monotonic time of the next attempt to store the pending users; Infinity during an attempt. */
  #attemptAtMs = Number.NEGATIVE_INFINITY;
  #loggedError = "";
  #isClosed = false;
  /** Settles when the latest load or save has ended. They run one at a time. */
  #lastWork: Promise<unknown> = Promise.resolve();

  constructor(server: ServerContext) {
    this.#server = server;
    this.#held = new WaitList(server.clock, "configuredUsers");
    this.#pending = server.settings.initial.users;
    this.isStarting = this.#pending !== undefined;
    const own = this.#pending?.find(({ name }) => name === defaultUser);
    this.#ownDefault = own && [own];
  }

  /**
   * The users that this member enforces although they are not stored: all configured ones until the cluster has
   * loaded any, and `default` while the cluster has no rules for it. Otherwise a node that relies on them for
   * authentication would be open to everyone.
   */
  get provisional(): readonly ConfiguredUser[] | undefined {
    if ((this.#pending ?? this.#ownDefault) === undefined || this.#isRecovering) return undefined;
    if (this.#row(aclFileRows.fingerprint) === "") return this.#pending;
    return this.#server.replica.store.users.find(defaultUser) === undefined ? this.#ownDefault : undefined;
  }

  /** Whether a client has to wait for the configured users. If so, its request is held. */
  holds(client: HeldClient): boolean {
    if (!this.isStarting || this.#isRecovering) return false;
    this.#held.add(client);
    this.tick();
    return true;
  }

  /** Tries to store the users of the startup configuration. The server calls this periodically. */
  tick(): void {
    const { clock, parts } = this.#server;
    if (this.#pending === undefined || this.#isRecovering || clock.monotonicMs() < this.#attemptAtMs) return;
    this.#attemptAtMs = Number.POSITIVE_INFINITY;
    this.#holdTimer ??= clock.after(holdMsMax, () => this.#release());
    this.#inTurn(() => this.#storeAtStartup()).then(
      () => this.#release(),
      ({ message }: Error) => {
        this.#attemptAtMs = clock.monotonicMs() + retryMs;
        if (message !== this.#loggedError && !this.#isClosed)
          parts.logger.error(`the configured users are not stored in the cluster yet; retrying: ${message}`);
        this.#loggedError = message;
      },
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#attemptAtMs = Number.POSITIVE_INFINITY;
    this.#release();
  }

  /** ACL LOAD: replaces all users with those of the file, or changes nothing. Rejects with the error reply. */
  load(): Promise<void> {
    const { aclFile, requirepass } = this.#server.settings;
    return this.#inTurn(async () => {
      const { users, problems } = loadAclFile(aclFile, requirepass);
      if (problems.length > 0)
        throw new KvorumError("ERR", asReplyText(`${problems.slice(0, 10).join(". ")}. No user was changed`));
      await this.#server.access.store.update(() =>
        this.#replace(
          users,
          this.#storedUsers().map(([name]) => name),
          anyFingerprint,
        ),
      );
    });
  }

  /** ACL SAVE: writes all users to this node's file. Rejects with the error reply. */
  save(): Promise<void> {
    const { aclFile: path } = this.#server.settings;
    return this.#inTurn(async () => {
      await this.#server.access.store.refresh();
      const lines = this.#storedUsers().map(([name, rules]) => `user ${name} ${withoutUnenforced(rules)}\n`);
      const bytes = Buffer.from(lines.join(""), "latin1");
      const text = bytes.toString();
      const { users, problems } = readAclFile({ path, text }, this.#server.settings.requirepass);
      let problem = problems[0];
      if (!Buffer.from(text).equals(bytes)) problem = "a name or pattern is not valid UTF-8";
      if (bytes.length > limits.aclFileBytesMax)
        problem = `it would have more than ${limits.aclFileBytesMax} bytes`;
      try {
        if (problem !== undefined) throw new Error(`the file could not be loaded again: ${problem}`);
        await replaceTextFile(this.#server.parts.disk, path, text, {
          beforeRename: () => this.#beginSave(users),
        });
      } catch (error) {
        throw new KvorumError("ERR", asReplyText(`The users were not saved: ${(error as Error).message}`));
      }
      await this.#store(users, [], anyFingerprint);
    });
  }

  /** Records the fingerprint of the users that are about to be saved, next to that of the current file. */
  async #beginSave(users: readonly ConfiguredUser[]): Promise<void> {
    const { access, parts, settings } = this.#server;
    const own = this.#fingerprintsOf(parts.nodeId);
    // A member without a fingerprint loads no file at startup.
    if (own.length === 0) return;
    const current = await access.passwords.find(digestOf(loadAclFile(settings.aclFile, "").users), own);
    await this.#recordOwn(current ?? own[0]!, await access.passwords.hash(digestOf(users)));
  }

  /** Loads or skips the pending users, and decides again if another member has loaded its own meanwhile. */
  async #storeAtStartup(): Promise<void> {
    while (this.#pending !== undefined) {
      await this.#catchUp();
      if (!this.#server.access.store.isCopy) await this.#loadIfChanged(this.#pending);
      else {
        // Only members of shard 0 load their users. A new in-memory shard waits for its first copy of them.
        if (this.#row(aclFileRows.fingerprint) === "") await this.#server.access.store.refresh();
        this.#pending = undefined;
      }
    }
  }

  async #loadIfChanged(users: readonly ConfiguredUser[]): Promise<void> {
    const { access, parts, replica } = this.#server;
    const loaded = this.#row(aclFileRows.fingerprint);
    const own = this.#fingerprintsOf(parts.nodeId);
    // Several members may share one file.
    const saving = (replica.status?.configuration.members ?? []).flatMap(({ id }) =>
      this.#fingerprintsOf(id).slice(1),
    );
    const matches = async (fingerprints: readonly string[]): Promise<boolean> =>
      (await access.passwords.find(digestOf(users), fingerprints)) !== undefined;
    const isLoaded = loaded !== "" && (await matches([loaded]));
    const isUnchanged = await matches(own.slice(0, 1));
    if (!isLoaded && !isUnchanged && (await matches(saving))) {
      // Complete an interrupted ACL SAVE. The cluster's users are at least as new as the file.
      await this.#store(users, [], loaded);
      return;
    }
    if (loaded === "" || (!isLoaded && !isUnchanged && own.length > 0)) {
      await this.#replace(users, this.#row(aclFileRows.names).split(" "), loaded);
      return;
    }
    if (!isUnchanged || own.length > 1) await this.#recordOwn(await access.passwords.hash(digestOf(users)));
    this.#pending = undefined;
    this.#unstoredHashes.clear();
    if (isLoaded) this.#ownDefault = undefined;
    else
      parts.logger.error(
        "the users in this node's configuration are not in effect, because the cluster has loaded others from another member; update this node's file, or execute ACL LOAD on it",
      );
  }

  /** Stores `users`, and deletes those of `replaced` that are not among them. */
  async #replace(
    users: readonly ConfiguredUser[],
    replaced: readonly string[],
    expected: string,
  ): Promise<void> {
    const { replica, settings, parts } = this.#server;
    const names = new Set(users.map(({ name }) => name));
    // Without its stored rules, `default` uses `requirepass`. If there is none, it would need no password.
    const deleted = replaced.filter(
      (name) =>
        !names.has(name) &&
        replica.store.users.find(name) !== undefined &&
        (name !== defaultUser || settings.requirepass !== ""),
    );
    const changes = deleted.map((name): Change => [name, ""]);
    for (const user of users) {
      const mayBeOutdated = user.name === defaultUser && expected !== anyFingerprint;
      const kept = mayBeOutdated ? await this.#withCurrentPassword(user) : undefined;
      changes.push([user.name, kept ?? (await this.#withSlowHashes(user))]);
    }
    if (!(await this.#store(users, changes, expected))) return;
    const others = deleted.length === 0 ? "" : `, and deleted ${deleted.join(", ")}`;
    parts.logger.info(
      `loaded ${users.length} configured ${users.length === 1 ? "user" : "users"} into the cluster${others}`,
    );
  }

  /** Applies the changes with one log entry. Resolves with false if the cluster's fingerprint is no longer `expected`. */
  async #store(
    users: readonly ConfiguredUser[],
    changes: readonly Change[],
    expected: string,
  ): Promise<boolean> {
    const { access, parts } = this.#server;
    // The fingerprint is a slow hash, because the digest would allow guessing the passwords quickly.
    const fingerprint = await access.passwords.hash(digestOf(users));
    const names = users.map(({ name }) => name).join(" ");
    const args = ["KVORUM", "LOADUSERS", expected, fingerprint, parts.nodeId, names, ...changes.flat()];
    await this.#syncFile();
    if ((await this.#call(args)) === 0) return false;
    this.#pending = undefined;
    this.#ownDefault = undefined;
    this.#unstoredHashes.clear();
    access.enforce();
    return true;
  }

  async #recordOwn(...fingerprints: readonly string[]): Promise<void> {
    const { parts, clock } = this.#server;
    const row = aclFileRows.ofMember(parts.nodeId);
    await this.#syncFile();
    await this.#call([
      "KVORUM",
      "SETTINGS",
      "ALWAYS",
      Math.floor(clock.wallMs()),
      row,
      fingerprints.join(" "),
    ]);
  }

  #fingerprintsOf(member: string): string[] {
    return this.#row(aclFileRows.ofMember(member)).match(/\S+/g) ?? [];
  }

  async #syncFile(): Promise<void> {
    const { parts, settings } = this.#server;
    if (settings.aclFile !== "") await syncTextFile(parts.disk, settings.aclFile);
  }

  /**
   * If the configured passwords of "default" have all been replaced, returns its rules with the stored passwords. An edit
   * of another line would otherwise bring them back.
   */
  async #withCurrentPassword({ rules, plainPasswords }: ConfiguredUser): Promise<string | undefined> {
    const { access, parts, replica } = this.#server;
    const stored = UserRules.from(replica.store.users.find(defaultUser) ?? "").passwords;
    const user = UserRules.from(rules);
    if (stored.size === 0 || user.passwords.size === 0) return undefined;
    const isAmong = async (hash: string, hashes: readonly string[]): Promise<boolean> => {
      const text = new Map(plainPasswords).get(hash);
      if (text === undefined || hashes.includes(hash)) return hashes.includes(hash);
      return (await access.passwords.find(Buffer.from(text, "latin1"), hashes)) !== undefined;
    };
    const earlier = [...access.requirepass.history.recent().keys()];
    for (const hash of user.passwords)
      if ((await isAmong(hash, [...stored])) || !(await isAmong(hash, earlier))) return undefined;
    parts.logger.error(
      "the configured user default has a password that was replaced, so it keeps the current one; update the configuration, or execute ACL LOAD",
    );
    user.passwords.clear();
    for (const hash of stored) user.passwords.add(hash);
    return user.text;
  }

  /** Returns a user's rules with scrypt hashes for its plain-text passwords. Unchanged passwords keep their hashes. */
  async #withSlowHashes({ name, rules, plainPasswords }: ConfiguredUser): Promise<string> {
    const { access, replica } = this.#server;
    const stored = UserRules.from(replica.store.users.find(name) ?? "").passwords;
    const user = UserRules.from(rules);
    for (const [sha256, text] of plainPasswords) {
      if (this.#isClosed || !user.passwords.delete(sha256)) continue;
      const password = Buffer.from(text, "latin1");
      const key = `${name} ${sha256}`;
      const hash =
        this.#unstoredHashes.get(key) ??
        (await access.passwords.find(password, stored)) ??
        (await access.passwords.hash(password));
      this.#unstoredHashes.set(key, hash);
      user.passwords.add(hash);
    }
    return user.text;
  }

  /** The stored users without etcd's roles. `default` is among them only if it has been changed. */
  #storedUsers(): Change[] {
    return this.#server.replica.store.users.all().filter(([name]) => !name.startsWith(roleMark));
  }

  async #catchUp(): Promise<void> {
    const error = await catchUp(this.#server.replica);
    if (error !== "") throw errorOfReply(new ReplyError(error));
  }

  async #call(args: readonly CallArgument[]): Promise<Reply> {
    if (this.#isClosed) throw new KvorumError("ERR", "the node is shutting down");
    const reply = await this.#server.access.store.write(args);
    if (reply instanceof ReplyError) throw errorOfReply(reply);
    return reply;
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.#lastWork.then(work);
    this.#lastWork = result.catch(() => {});
    return result;
  }

  #release(): void {
    this.isStarting = false;
    this.#holdTimer?.cancel();
    this.#held.release();
  }

  get #isRecovering(): boolean {
    return !this.#server.replica.availability.hasData;
  }

  #row(name: string): string {
    return this.#server.replica.store.settings.get(name)?.value ?? "";
  }
}

/** Returns a digest of users that does not depend on comments, line ends or the order of lines. */
function digestOf(users: readonly ConfiguredUser[]): Buffer {
  const text = users.map(({ name, rules }) => `${name} ${rules}\n`).join("");
  return createHash("sha256").update(text, "latin1").digest();
}

/** Converts text to the form of a reply, which holds its UTF-8 bytes as latin1. */
function asReplyText(text: string): string {
  return Buffer.from(text).toString("latin1");
}
